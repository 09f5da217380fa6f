package room

import (
	"errors"
	"time"
)

// NodeInfo describes a node that serves rooms. For nodes other than the one queried, the numbers
// are a few seconds old.
type NodeInfo struct {
	ID         string    `json:"id"` // changes on every start
	Name       string    `json:"name"`
	State      NodeState `json:"state"`
	Sockets    int64     `json:"sockets"`
	Rooms      int64     `json:"rooms"`      // in memory
	Partitions int       `json:"partitions"` // owned, out of 271; 0 on a standalone node
	Version    string    `json:"version"`
	StartedAt  time.Time `json:"startedAt"`
}

// NodeState describes what work a node accepts.
type NodeState string

// The states of a node.
const (
	NodeActive   NodeState = "active"
	NodeCordoned NodeState = "cordoned" // accepts nothing new
	NodeDraining NodeState = "draining" // is handing off its work
	NodeDrained  NodeState = "drained"  // has no work left
)

// Errors returned by node control operations.
var (
	ErrNoNode    = errors.New("there is no such node")
	ErrTraced    = errors.New("too many rooms are being traced")
	ErrNotObeyed = errors.New("the node does not answer; it may still carry out the command")
)

// CanBeRequested reports whether a node can be asked to enter state s.
func (s NodeState) CanBeRequested() bool {
	return s == NodeActive || s == NodeCordoned || s == NodeDrained
}
