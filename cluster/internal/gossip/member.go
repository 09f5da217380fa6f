package gossip

import (
	"strings"

	"github.com/weftsync/weft/internal/driver"
)

// State is a node's role in owning partitions.
type State string

const (
	Joining  State = "joining"  // in the gossip, not ready to own
	Ready    State = "ready"    // owns what the ring assigns to it
	Draining State = "draining" // hands over what it owns
)

func (s State) valid() bool {
	return s == Joining || s == Ready || s == Draining
}

// Member is a running node as the gossip knows it.
type Member struct {
	Name        string // node name, which may survive restarts
	Incarnation string // name + "." + a suffix unique to this run
	State       State
	Peer        string // host:port of its death watch
	Sockets     int64  // approximate count; -1 if not reported
	Newest      int    // the newest version of shared formats that it reads
	About       About
	Requested   driver.NodeState // the inactive state it was put in, if any; State is then Draining
}

// About holds details that a node gossips, on which no ownership depends.
type About struct {
	Rooms      int64  `json:"rooms"` // in memory, approximate
	Partitions int    `json:"own"`
	Version    string `json:"build"`
	NoKeys     bool   `json:"nokeys,omitempty"` // it has never had a key to verify tokens with
	Scarce     bool   `json:"scarce,omitempty"` // it is short of memory
	Wanted     int64  `json:"wanted,omitempty"` // bytes in Redis for which a request waits
	Boot       int64  `json:"-"`                // µs since 1970
}

// shortVersion is the length in bytes to which a version is truncated if it does not fit next to a
// long name.
const shortVersion = 24

// DisplayState returns the node's state for display.
func (m Member) DisplayState() driver.NodeState {
	switch {
	case m.State == Ready:
		return driver.NodeActive
	case m.Requested == driver.NodeCordoned || m.Requested == driver.NodeDrained:
		return m.Requested
	}
	return driver.NodeDraining
}

// NewestOf maps each name to its member. A node that has just restarted may have two incarnations
// for a second, and the later one wins. The start time comes from the incarnation id, which Redis
// also has. Anything else in the gossip could be forged.
func NewestOf(members []Member) map[string]Member {
	newest := make(map[string]Member, len(members))
	for _, m := range members {
		have, ok := newest[m.Name]
		if !ok || have.Incarnation < m.Incarnation {
			newest[m.Name] = m
		}
	}
	return newest
}

// NameOf is the name of an incarnation's node.
func NameOf(incarnation string) string {
	name, _, _ := strings.CutLast(incarnation, ".")
	return name
}
