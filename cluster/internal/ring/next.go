//go:build weftnext

package ring

import "github.com/weftsync/weft/cluster/internal/format"

func init() { replication[format.Newest] = 101 } // so that the ring changes, too
