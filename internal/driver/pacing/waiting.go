package pacing

import (
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/internal/wire/envelope"
)

// Waiting holds the latest state of the other clients' cursors while a socket cannot be written to. The zero value is
// ready. It is not safe for concurrent use.
type Waiting struct {
	bySender map[string]*merged // by client id, as JSON
	size     int
}

// maxWaitingBytes bounds the bytes that one socket's merged moves may have. Further moves are queued like other frames.
const maxWaitingBytes = 64 << 10

// Add keeps f if it is a move. Otherwise it calls queue with the moves that must precede f, and then with f.
func (w *Waiting) Add(f wire.Frame, queue func(wire.Frame)) {
	sender, _ := envelope.Patch(wire.Head(f))
	switch {
	case sender == nil:
	case string(sender) == envelope.Room: // the room's own presence message supersedes all earlier moves
		w.Flush(queue)
	case w.keep(sender, f):
		return
	default:
		w.flushOf(string(sender), queue)
	}
	queue(f)
}

func (w *Waiting) keep(sender []byte, f wire.Frame) (kept bool) {
	moves := w.bySender[string(sender)]
	if !f.Soft() || moves == nil && w.size > maxWaitingBytes || moves != nil && moves.isFull() {
		return false
	}
	withMove(f.Text(), func(m *wire.Message) {
		if w.bySender == nil {
			w.bySender = map[string]*merged{}
		}
		if moves == nil {
			moves = new(merged)
			w.bySender[string(sender)] = moves
			w.size += len(sender)
		}
		w.size -= moves.size
		moves.add(&m.Presence)
		w.size += moves.size
		kept = true
	})
	return kept
}

// Flush calls queue with one move for each sender.
func (w *Waiting) Flush(queue func(wire.Frame)) {
	for sender := range w.bySender {
		w.flushOf(sender, queue)
	}
}

func (w *Waiting) flushOf(sender string, queue func(wire.Frame)) {
	if moves := w.bySender[sender]; moves != nil {
		delete(w.bySender, sender)
		w.size -= len(sender) + moves.size
		queue(wire.Broadcast([]byte(sender), nil, moves.list(), 0))
	}
}
