package pacing

import (
	"bytes"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/internal/wire/envelope"
)

// pendingAcks remembers the moves that a room never saw. A merged move has the id of its last part, and the room's ack of
// it stands for the earlier parts too. It is safe for concurrent use.
type pendingAcks struct {
	count  atomic.Int32 // of the ids in groups
	mu     sync.Mutex
	groups [][][]byte // the ids of each merged move, in order
}

// maxPendingAcks bounds the ids. That is three minutes of a moving cursor; after that, nothing is merged until acks arrive.
const maxPendingAcks = 4096

func (o *pendingAcks) isFull() bool { return o.count.Load() >= maxPendingAcks }

func (o *pendingAcks) add(ids [][]byte) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.groups = append(o.groups, ids)
	o.count.Add(int32(len(ids)))
}

// before returns the acks that must be sent ahead of a frame.
func (o *pendingAcks) before(f wire.Frame) (acks []wire.Frame) {
	if o.count.Load() == 0 || !f.Soft() {
		return nil
	}
	last, timestamp := envelope.PresenceAck(f.Text())
	if last == nil {
		return nil
	}
	for _, id := range o.take(last) {
		acks = append(acks, wire.Ack(id, timestamp).AsSoft())
	}
	return acks
}

// take returns the ids that precede last, if a merged move has that id.
func (o *pendingAcks) take(last []byte) [][]byte {
	o.mu.Lock()
	defer o.mu.Unlock()
	at := slices.IndexFunc(o.groups, func(ids [][]byte) bool { return bytes.Equal(ids[len(ids)-1], last) })
	if at < 0 {
		return nil
	}
	ids := o.groups[0]
	if at > 0 {
		ids = slices.Concat(o.groups[:at+1]...)
	}
	o.groups = slices.Delete(o.groups, 0, at+1)
	o.count.Add(-int32(len(ids)))
	return ids[:len(ids)-1]
}
