package driver

import (
	"context"
	"errors"
	"time"

	"github.com/weftsync/weft/internal/observe/journal"
	"github.com/weftsync/weft/internal/observe/trace"
	"github.com/weftsync/weft/internal/wire"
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

// ListOptions selects up to Limit rooms (default 100) whose ids start with Prefix and sort after After.
type ListOptions struct {
	Prefix, After string
	Limit         int
	// Deleted includes the rooms that were deleted or erased.
	Deleted bool
}

// Node is what every host shows an operator.
type Node interface {
	// Events lists the journal entries that follow the id after, or the last day's entries if after is empty.
	Events(ctx context.Context, after string) ([]journal.Entry, error)
	// Trace returns a room's frames, without their content. after is the next value from an earlier call, or empty to
	// start tracing now. Trace must be called every few seconds. It may return [ErrTraced].
	Trace(ctx context.Context, room, after string) (frames []trace.Frame, next string, err error)
}

// Single is what only a single node can do.
type Single interface {
	State() NodeState
	SetState(s NodeState) error
	// Counts returns the number of sessions, and of rooms in memory.
	Counts() (sessions, rooms int64)
	// Unlisted names stored data that looks like a room but is not listed, such as a link.
	Unlisted(ctx context.Context) ([]string, error)
	CloseAll(ctx context.Context, c wire.Close) error
}

// Cluster is what only a cluster's node can do.
type Cluster interface {
	Nodes(ctx context.Context) ([]NodeInfo, error)
	SetNodeState(ctx context.Context, node string, s NodeState) (NodeInfo, error)
	// Owners returns the id of each partition's node, empty if there is none.
	Owners(ctx context.Context) ([]string, error)
	// SwapReceipt returns the text that all nodes share under name, and replaces it with text if it is expected.
	SwapReceipt(ctx context.Context, name, expected, text string) (found string, err error)
	// ExportIDsInRedis lists the rooms for a backup, without those that are only in the archive.
	ExportIDsInRedis(ctx context.Context, o ListOptions) (ids []string, more bool, err error)
	// Warm brings a page of cold rooms into Redis. Without an archive, its error and Cool's wrap [errors.ErrUnsupported].
	Warm(ctx context.Context, after string) (rooms int, next string, err error)
	// Cool lets rooms go cold again.
	Cool(ctx context.Context) error
	Leave(ctx context.Context, c wire.Close) error
}
