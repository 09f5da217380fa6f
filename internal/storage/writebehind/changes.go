package writebehind

import (
	"slices"
	"sync/atomic"

	"github.com/weftsync/weft/internal/engine/document"
)

// Bounds on the changes that wait for an archive, in bytes: of one room, and of a node. A room that
// exceeds one drops its changes, which may leave a gap in its history. Its document is written as usual.
const maxRoomBytes, maxNodeBytes = 32 << 20, 128 << 20

// Changes holds the changes of a room that its history lacks, in order.
type Changes struct {
	// Node counts the bytes that all rooms of the node hold. It must be set before the first change.
	Node *atomic.Int64
	// MemoryLimit is the node's, in bytes, or 0 if it has none. The changes of all rooms take at most half of it.
	MemoryLimit int64

	list  []document.Change // only appended to or replaced, so that a write can go on reading it
	bytes int64
}

// Add keeps a change. An erasure drops all before it.
func (b *Changes) Add(c document.Change) {
	w := document.MemoryOfChange(&c)
	full := b.bytes+w > maxRoomBytes || b.Node.Load()+w > b.share(2, maxNodeBytes)
	if full || c.Kind == document.ChangeErase {
		b.Clear()
	}
	if !full || c.Patches == nil {
		b.list, b.bytes = append(b.list, c), b.bytes+w
		b.Node.Add(w)
	}
}

// Bytes returns the memory of the changes.
func (b *Changes) Bytes() int { return int(b.bytes) }

// share returns the memory limit divided by a number, but at most a number of bytes.
func (b *Changes) share(divisor, limit int64) int64 {
	if b.MemoryLimit == 0 {
		return limit
	}
	return min(limit, b.MemoryLimit/divisor)
}

// minEarlyWriteBytes is the minimum size of changes for which a room is written early.
const minEarlyWriteBytes = 64 << 10

// NeedsEarlyWrite reports whether the room should be written early, to free memory long before changes are dropped. The share
// is small, because a write takes several times the memory of its changes.
func (b *Changes) NeedsEarlyWrite() bool {
	return b.bytes >= minEarlyWriteBytes && b.Node.Load() > b.share(16, maxNodeBytes/4)
}

// Split returns the changes up to a timestamp, and those after it. The caller must not modify them.
func (b *Changes) Split(timestamp int64) (upto, after []document.Change) {
	n := slices.IndexFunc(b.list, func(c document.Change) bool { return c.Timestamp > timestamp })
	if n < 0 {
		n = len(b.list)
	}
	return slices.Clip(b.list[:n]), slices.Clip(b.list[n:])
}

// All returns the changes. The caller must not modify them.
func (b *Changes) All() []document.Change { return slices.Clip(b.list) }

// DropUpto forgets the changes up to a timestamp.
func (b *Changes) DropUpto(timestamp int64) {
	upto, _ := b.Split(timestamp)
	b.drop(len(upto))
}

// Clear forgets all changes.
func (b *Changes) Clear() { b.drop(len(b.list)) }

func (b *Changes) drop(n int) {
	for i := range n {
		w := document.MemoryOfChange(&b.list[i])
		b.bytes -= w
		b.Node.Add(-w)
	}
	b.list = append([]document.Change(nil), b.list[n:]...)
}
