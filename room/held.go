package room

import (
	"bytes"
	"slices"
	"time"

	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room/protocol"
)

// While the disk is full, edits are held in their room, in the order of arrival. Their sockets are still read, so pings are
// answered, and a close is noticed. A session that leaves takes its messages along: none was acknowledged, so its client
// sends them again, and they must not overwrite what it has written since.

// maxHeldBytes bounds the held messages of all rooms.
const maxHeldBytes = 16 << 20

var closeDiskFull = protocol.Close{Code: wire.CodeTryLater, Reason: "the server's disk is full; reconnect later"}

type heldMessage struct {
	from *subscriber
	text []byte
}

// cost includes the queue's own memory.
func (h heldMessage) cost() int64 { return int64(len(h.text)) + 32 }

// mustHoldLocked reports whether a message has to wait for space, or behind messages that do.
func (r *Room) mustHoldLocked(from *subscriber, m *wire.Message) bool {
	return from.held > 0 || len(m.Document.Patches) > 0 && (len(r.held) > 0 || r.log.IsDiskFull())
}

// hold queues a message that has been checked. If too much is held, it closes the session.
func (s *localSession) hold(text []byte) {
	r, h := s.room, heldMessage{s.subscriber, bytes.Clone(text)}
	r.mu.Lock()
	tooMuch := false
	if s.hereLocked() {
		r.held = append(r.held, h)
		h.from.held++
		tooMuch = r.manager.heldBytes.Add(h.cost()) > maxHeldBytes
	}
	r.mu.Unlock()
	if tooMuch {
		s.Refuse(closeDiskFull)
	}
	r.releaseHeld() // the space may have returned meanwhile
}

// releaseHeld applies the held messages while the disk has space.
func (r *Room) releaseHeld() {
	for r.releaseOldest() {
	}
}

func (r *Room) releaseOldest() (released bool) {
	r.mu.Lock()
	defer r.unlock()
	if len(r.held) == 0 || r.log.IsDiskFull() {
		return false
	}
	h := r.held[0]
	r.held[0] = heldMessage{}
	r.held = r.held[1:]
	h.from.held--
	r.manager.heldBytes.Add(-h.cost())
	if m, err := wire.NewParser(r.config.Limits.Limits).Parse(h.text); err == nil { // it has been parsed before
		r.receiveLocked(h.from, m, time.Now())
	}
	return true
}

// dropHeldLocked forgets the messages of a session that leaves.
func (r *Room) dropHeldLocked(s *subscriber) {
	if s.held == 0 {
		return
	}
	s.held = 0
	r.held = slices.DeleteFunc(r.held, func(h heldMessage) bool {
		if h.from == s {
			r.manager.heldBytes.Add(-h.cost())
		}
		return h.from == s
	})
}
