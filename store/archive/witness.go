package archive

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/weftsync/weft/internal/writebehind"
	"github.com/weftsync/weft/room"
)

// witness is a write of a head. A store that goes back in time loses its latest writes, so one that has
// the latest has them all. The holder remembers that write, in memory and in Redis, and looks for it
// after every load. That takes no write, and no memory for each room.
type witness struct {
	Room  string `json:"room"`  // the encoded id
	Saved int64  `json:"saved"` // of the head; zero if there is no witness
}

// missedBy reports whether a room's head, which may be nil, is from before the write.
func (w witness) missedBy(h *head) bool { return w.Saved != 0 && (h == nil || h.Saved < w.Saved) }

func latestOf(a, b witness) witness {
	if b.Saved >= a.Saved {
		return b
	}
	return a
}

// checkWithin bounds how long a load waits for the witness, which is another room's head.
const checkWithin = 2 * time.Second

// checkEvery is the time between two looks for the witness. A head may be large, so they become rare
// when nothing is written.
func (h *hold) checkEvery() time.Duration {
	h.mu.Lock()
	defer h.mu.Unlock()
	return min(time.Since(room.FromClock(h.latest.Saved))/8, time.Minute)
}

// check confirms the marker and looks for the witness. The latest write then becomes the next witness.
func (h *hold) check(ctx context.Context) error {
	h.mu.Lock()
	w, next := h.witness, h.latest
	h.mu.Unlock()
	shared, err := sharedWitness(ctx, h.claim)
	if err != nil {
		return err
	}
	w = latestOf(w, shared)
	confirmed := make(chan error, 1)
	go func() { confirmed <- h.confirm(ctx) }()
	missed, unread := h.misses(ctx, w)
	err = <-confirmed
	if m, _ := h.state(); err == nil && missed && w.Saved > m.WentBack {
		err = h.confirmPast(ctx, w)
	}
	if err != nil || unread != nil {
		return errors.Join(err, unread)
	}
	h.mu.Lock()
	h.witness = latestOf(h.witness, latestOf(w, next))
	w = h.witness
	h.mu.Unlock()
	if c := h.claim.Cluster; c != nil && w != shared {
		text, _ := json.Marshal(w) // a string and a number cannot fail
		return c.SetWitness(ctx, string(text))
	}
	return nil
}

// sharedWitness returns the witness that a cluster has in Redis. A single node has none.
func sharedWitness(ctx context.Context, c writebehind.Claim) (w witness, err error) {
	if c.Cluster == nil {
		return w, nil
	}
	text, err := c.Cluster.Witness(ctx)
	_ = json.Unmarshal([]byte(text), &w) // an empty text is no witness
	return w, err
}

// misses reports whether the store lacks a write. A damaged head tells nothing.
func (h *hold) misses(ctx context.Context, w witness) (bool, error) {
	id, err := digits.DecodeString(w.Room)
	if m, _ := h.state(); err != nil || w.Saved <= m.WentBack {
		return false, nil //nolint:nilerr // there is nothing to look for
	}
	now, err := h.archive.readHead(ctx, string(id))
	if errors.Is(err, room.ErrBadSnapshot) {
		return false, nil
	}
	return err == nil && w.missedBy(now), err
}

// Fetch is [Archive.Fetch] for a room that is about to be served. If the store may have lost later
// states of it, the room takes its next timestamp from the clock, and asks the pages that saw more.
func (h *hold) Fetch(ctx context.Context, id string, afford func(bytes int) error) (*Room, error) {
	began := room.Clock(time.Now()) // earlier than the time with which the caller may resume the room too
	r, err := h.archive.Fetch(ctx, id, afford)
	if err != nil {
		return nil, err
	}
	checking, cancel := context.WithTimeout(ctx, checkWithin)
	defer cancel()
	unsure := h.check(checking) != nil
	m, lost := h.state()
	switch {
	case lost != nil:
		return nil, lost
	case !unsure && (m.WentBack == 0 || r != nil && r.saved > m.WentBack):
		return r, nil
	case r == nil:
		r = &Room{Snapshot: new(room.Snapshot)}
	}
	r.Snapshot = r.Snapshot.Resume(max(began, m.WentBack))
	return r, nil
}

// Rollbacks says whether the store has gone back in time. It does no I/O.
func (h *hold) Rollbacks() (r writebehind.Rollbacks) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if r.Count = h.rollbacks; h.marker.WentBack != 0 {
		r.Last = room.FromClock(h.marker.WentBack)
	}
	return r
}

// Writer returns the function that writes a room. Calls of it must come one at a time.
func (h *hold) Writer(id string) func(context.Context, Update) error {
	w := h.archive.Writer(id)
	w.hold = h
	var wentBack int64 // when it read the head that it remembers
	return func(ctx context.Context, u Update) error {
		if m, _ := h.state(); m.WentBack != wentBack {
			w.head, wentBack = nil, m.WentBack
		}
		h.mu.Lock()
		if h.witness.Room == encodeID(id) { // the writer looks for the witness before it replaces that head
			w.saved = max(w.saved, h.witness.Saved)
		}
		h.mu.Unlock()
		if err := w.Write(ctx, u); err != nil {
			return err
		}
		last := w.last()
		h.mu.Lock()
		h.latest = latestOf(h.latest, last)
		covered := h.witness.Saved >= last.Saved
		h.mu.Unlock()
		if covered || !u.Final && !u.leaving {
			return nil
		}
		return h.check(ctx) // once the copy has gone, only the witness shows that this write is missing
	}
}
