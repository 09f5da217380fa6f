package lease

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/storage/writebehind"
	"github.com/weftsync/weft/store/archive/internal/format"
	"github.com/weftsync/weft/store/archive/internal/objects"
)

// writeMark identifies a write of a head. A rollback loses a store's latest writes, so a store that has the latest
// write has all of them. The holder keeps that write as its high-water mark, in memory and for a cluster in Redis, and
// looks for it after every load. Detection thus needs no extra write and no memory per room.
type writeMark struct {
	Room  string     `json:"room"`          // the encoded id
	Saved int64      `json:"saved"`         // the head's Saved; zero means no write
	Tag   format.Tag `json:"tag,omitempty"` // the head's tag; release 0.4 leaves it out
}

// missingFrom reports whether a room's head, which may be nil, is older than the write.
func (mark writeMark) missingFrom(h *format.Head) bool {
	return mark.Saved != 0 && (h == nil || h.Saved < mark.Saved)
}

func latestOf(a, b writeMark) writeMark {
	if b.Saved >= a.Saved {
		return b
	}
	return a
}

// checkTimeout bounds how long a load waits for the rollback check, which reads another room's head.
const checkTimeout = 2 * time.Second

// checkInterval returns the time between periodic rollback checks. A check may read a large head, so the
// interval grows while nothing is written.
func (l *Lease) checkInterval() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return min(time.Since(meta.FromClock(l.latest.Saved))/8, time.Minute)
}

// checkRollback confirms the lease, and records a rollback if the store has lost the high-water mark. It then advances
// the mark to the latest write.
func (l *Lease) checkRollback(ctx context.Context) error {
	l.mu.Lock()
	mark, next := l.highWater, l.latest
	l.mu.Unlock()
	shared, err := sharedHighWater(ctx, l.config.Claim)
	if err != nil {
		return err
	}
	mark = latestOf(mark, shared)
	confirmed := make(chan error, 1)
	go func() { confirmed <- l.Confirm(ctx) }()
	missed, readErr := l.isWriteLost(ctx, mark)
	err = <-confirmed
	if rec, _ := l.State(); err == nil && missed && mark.Saved > rec.WentBack {
		err = l.confirm(ctx, mark)
	}
	if err != nil || readErr != nil {
		return errors.Join(err, readErr)
	}
	l.mu.Lock()
	l.highWater = latestOf(l.highWater, latestOf(mark, next))
	mark = l.highWater
	l.mu.Unlock()
	if c := l.config.Claim.Cluster; c != nil && mark != shared {
		text, _ := json.Marshal(mark) // encoding strings and a number cannot fail
		return c.SetWitness(ctx, string(text))
	}
	return nil
}

// sharedHighWater returns the high-water mark that a cluster keeps in Redis, or zero for a single node.
func sharedHighWater(ctx context.Context, c writebehind.Claim) (mark writeMark, err error) {
	if c.Cluster == nil {
		return mark, nil
	}
	text, err := c.Cluster.Witness(ctx)
	_ = json.Unmarshal([]byte(text), &mark) // an empty text leaves the mark zero
	return mark, err
}

// isWriteLost reports whether the store has lost a write. A damaged head is no evidence of a rollback.
func (l *Lease) isWriteLost(ctx context.Context, mark writeMark) (bool, error) {
	id, err := format.DecodeID(mark.Room)
	if rec, _ := l.State(); err != nil || mark.Saved <= rec.WentBack {
		return false, nil //nolint:nilerr // the mark is invalid, or a known rollback covers it
	}
	if l.knowsHead(mark, l.config.Store.PeekTag(ctx, format.HeadKey(id))) {
		return false, nil
	}
	now, err := l.config.Heads.ReadHead(ctx, id)
	if objects.IsDamage(err) {
		return false, nil
	}
	if now != nil {
		l.noteHead(writeMark{Room: mark.Room, Saved: now.Saved, Tag: now.Tag})
	}
	return err == nil && mark.missingFrom(now), err
}

// knowsHead reports whether tag belongs to a head that includes the write. Such a head need not be read.
func (l *Lease) knowsHead(mark writeMark, tag format.Tag) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return tag != "" && slices.ContainsFunc([]writeMark{mark, l.latest, l.rewrite}, func(head writeMark) bool {
		return head.Room == mark.Room && head.Tag == tag && head.Saved >= mark.Saved
	})
}

// noteHead remembers a head that was read or written, if the next check will look at its room.
func (l *Lease) noteHead(head writeMark) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if head.Room == l.highWater.Room {
		l.rewrite = head
	}
}

// CheckLoad checks for a rollback after a room was loaded. saved is the Saved of its head, or 0 without a head. The
// room counts as stale if it was saved before the time lastRollback, or if the check failed. CheckLoad returns an error
// only if the lease is lost.
func (l *Lease) CheckLoad(ctx context.Context, saved int64) (stale bool, lastRollback int64, err error) {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	unverified := l.checkRollback(ctx) != nil
	rec, lost := l.State()
	return unverified || rec.WentBack != 0 && saved <= rec.WentBack, rec.WentBack, lost
}

// Rollbacks returns the rollbacks that have been detected. It does no I/O.
func (l *Lease) Rollbacks() (r writebehind.Rollbacks) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if r.Count = l.rollbacks; l.record.WentBack != 0 {
		r.Last = meta.FromClock(l.record.WentBack)
	}
	return r
}

// Tracker includes the writes of one room in rollback detection. It is not safe for concurrent use.
type Tracker struct {
	lease        *Lease
	last         writeMark // the room's latest known write
	lastRollback int64     // the record's WentBack at the previous Begin
}

// Track returns a tracker for a room's writer.
func (l *Lease) Track(id string) *Tracker {
	return &Tracker{lease: l, last: writeMark{Room: format.EncodeID(id)}}
}

// Begin starts a write. It reports whether a rollback since the previous write has invalidated any cached head.
func (t *Tracker) Begin() (rolledBack bool) {
	l := t.lease
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.highWater.Room == t.last.Room { // the write will overwrite the evidence, so CheckHead must look for the mark
		t.last = latestOf(t.last, l.highWater)
	}
	rolledBack, t.lastRollback = l.record.WentBack != t.lastRollback, l.record.WentBack
	return rolledBack
}

// CheckHead records a rollback if the head that the writer has read, which may be nil, lacks a known write.
func (t *Tracker) CheckHead(ctx context.Context, h *format.Head) error {
	if !t.last.missingFrom(h) {
		return nil
	}
	return t.lease.confirm(ctx, t.last)
}

// Wrote remembers a head that the writer has stored.
func (t *Tracker) Wrote(h *format.Head) {
	t.last.Saved, t.last.Tag = h.Saved, h.Tag
	t.lease.noteHead(t.last)
}

// End finishes a successful write. If the node is about to evict the room, End advances the high-water mark at once,
// because afterwards only the mark can reveal that the write was lost.
func (t *Tracker) End(ctx context.Context, evicting bool) error {
	l := t.lease
	l.mu.Lock()
	l.latest = latestOf(l.latest, t.last)
	covered := l.highWater.Saved >= t.last.Saved
	l.mu.Unlock()
	if covered || !evicting {
		return nil
	}
	return l.checkRollback(ctx)
}
