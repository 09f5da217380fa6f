package cluster

import (
	"slices"

	"github.com/weftsync/weft/cluster/internal/replog"
)

// ID is a Redis stream id, with the fields MS and Seq and the methods Compare, After and String.
//
// Deprecated: Nothing in this package takes or returns one.
type ID = replog.ID

// ParseID reads the result of an ID's String.
//
// Deprecated: See [ID].
func ParseID(s string) (ID, error) { return replog.ParseID(s) }

// gossipKeys returns GossipKeys, preceded by the deprecated GossipKey if that is set.
func (c Config) gossipKeys() []string {
	if c.GossipKey == "" {
		return c.GossipKeys
	}
	others := slices.DeleteFunc(slices.Clone(c.GossipKeys), func(key string) bool { return key == c.GossipKey })
	return append([]string{c.GossipKey}, others...)
}
