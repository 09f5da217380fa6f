package owner

import (
	"testing"
	"time"

	"github.com/weftsync/weft/cluster/internal/format"
	"github.com/weftsync/weft/cluster/internal/life/lifetest"
)

// offline returns an Ownership with no partitions and an unreachable Redis.
func offline(t *testing.T) *Ownership {
	t.Helper()
	l, _ := lifetest.Offline(t)
	return New(l, Config{SaveInterval: time.Second, Counts: new(Counts), Written: func() int { return format.Newest }})
}
