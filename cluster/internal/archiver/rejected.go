package archiver

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weftsync/weft/cluster/internal/nodeenv"
	"github.com/weftsync/weft/cluster/internal/redisx"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/storage/transient"
	"github.com/weftsync/weft/internal/storage/writebehind"
	"github.com/weftsync/weft/internal/text/shorttext"
	"github.com/weftsync/weft/room"
)

// An application's storage may reject one room while it accepts all others, as when a row breaks a constraint.
// Such a room keeps its changes in Redis, and the write is retried. Callers that wait for it, on any node, get the
// error immediately.

// recordFailure records the outcome of a write to an application's storage. err may be nil.
func (p *Partition) recordFailure(ctx context.Context, name string, r *tracked, err error) {
	if !p.UsesAppStorage() || ctx.Err() != nil {
		return
	}
	if errors.Is(err, errRetryWrite) {
		err = nil // the storage has answered
	}
	_, fromStorage := errors.AsType[storageError](err)
	if err != nil && !fromStorage {
		return
	}
	p.mu.Lock()
	last := r.failure
	r.failure = nil
	if err != nil {
		r.failure = &room.UnsavedRoom{Room: name, Err: err, Failures: 1, Since: time.Now()}
	}
	if err != nil && last != nil {
		r.failure.Failures, r.failure.Since = last.Failures+1, last.Since
	}
	p.mu.Unlock()
	if err == nil || transient.Is(err) {
		return
	}
	if last == nil { // the usual line is rate-limited, and could leave a room unnamed
		p.env.Log.Error("the storage rejects a room; its changes stay in Redis, and the save will be retried", "room", name, "error", err)
	}
	p.publish(ctx, name, err, rejectionTTL)
}

// storageError is an error of an application's storage, or of merging the storage's copy into a room, as opposed
// to one of Redis. A stopping node accepts no more requests, so such a merge fails there.
type storageError struct{ error }

func (e storageError) Unwrap() error { return e.error }

// rejectionTTL is longer than an erasure waits for its log to be trimmed, before it looks for a rejection.
const rejectionTTL = 30 * time.Second

// publish notifies all nodes that a room's write was rejected. If that fails, they wait until their own timeout.
func (p *Partition) publish(ctx context.Context, name string, err error, ttl time.Duration) {
	text := rand.Text() + " " + shorttext.OneLine(err) // the first word tells one rejection from the next
	_ = redisx.ForceWrite(ctx, p.env.Control, redisx.Write{"SET", p.env.Keys.Rejected(p.number, name), text, "PX", ttl.Milliseconds()}).Err()
}

// WatchRejections returns a function that reports why an application's storage has rejected a write of a room, if it
// has done so since this call.
func (a *Archiver) WatchRejections(ctx context.Context, id string) func() error {
	if !a.UsesAppStorage() {
		return func() error { return nil }
	}
	before := lastRejection(ctx, a.env, id)
	return func() error {
		now := lastRejection(ctx, a.env, id)
		_, why, _ := strings.Cut(now, " ")
		switch {
		case now == "" || now == before:
			return nil
		case why == room.ErrGone.Error():
			return room.ErrGone
		}
		return errors.New("the storage rejects it: " + why)
	}
}

func lastRejection(ctx context.Context, env *nodeenv.Env, id string) string {
	return env.Control.Get(ctx, env.Keys.Rejected(replog.PartitionOf(id), id)).Val()
}

// Unsaved lists this node's rooms whose last save to an application's storage has failed. a may be nil.
func (a *Archiver) Unsaved() (rooms []room.UnsavedRoom) {
	if !a.UsesAppStorage() {
		return nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for p := range a.partitions {
		p.mu.Lock()
		for _, r := range p.rooms {
			if r.failure != nil && r.unarchived() {
				rooms = append(rooms, *r.failure)
			}
		}
		p.mu.Unlock()
	}
	slices.SortFunc(rooms, func(a, b room.UnsavedRoom) int { return strings.Compare(a.Room, b.Room) })
	return rooms
}

// SaveChangedToAppStorage saves the changed rooms to an application's storage at once, and returns when only rooms are left whose
// last save has failed. A last node calls it while it still takes requests, since a save may need a request to
// merge the stored document into its room.
func (a *Archiver) SaveChangedToAppStorage(ctx context.Context) {
	const poll = 10 * time.Millisecond
	for a.UsesAppStorage() && a.expediteChanged() && flow.Sleep(ctx, poll, nil) {
	}
}

// ExpediteAll makes all partitions write their changes without waiting for the interval, for a node that is about to stop.
// It does nothing without an archive.
func (a *Archiver) ExpediteAll() {
	if a != nil {
		a.expediteChanged()
	}
}

// expediteChanged reports whether [Archiver.SaveChangedToAppStorage] has to wait.
func (a *Archiver) expediteChanged() (saving bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for p := range a.partitions {
		p.Expedite()
		p.mu.Lock()
		for _, r := range p.rooms {
			saving = saving || p.expedited && r.unarchived() && (r.failure == nil || r.State() == writebehind.Writing)
		}
		p.mu.Unlock()
	}
	return saving
}

// OnlyFailuresRemain reports whether a stop has nothing left to wait for in a partition, although [Partition.Expedite] is not done:
// each of its unarchived rooms is damaged in Redis or keeps being rejected by an application's storage, or that storage fails for
// rooms that only have to be compared. The error names the unarchived rooms.
func (p *Partition) OnlyFailuresRemain() (bool, error) {
	if p == nil {
		return false, nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	var errs []error
	failed := p.UsesAppStorage() && p.copyFailed
	for name, r := range p.rooms {
		if !r.unarchived() {
			continue
		}
		if r.corrupt {
			failed = true
			errs = append(errs, fmt.Errorf("the room %q is damaged in Redis, so its latest changes cannot be archived; see docs/recovery.md#a-room-is-damaged", name))
			continue
		}
		if r.failure == nil || !transient.KeepsRejecting(r.failure.Err, r.failure.Since) {
			return false, nil
		}
		failed = true
		if !errors.Is(r.failure.Err, room.ErrGone) { // the next owner erases it
			errs = append(errs, fmt.Errorf("save room %q, whose changes stay in Redis: %w", name, r.failure.Err))
		}
	}
	if p.copying > 0 && !p.copyFailed {
		return false, nil
	}
	return failed, errors.Join(errs...)
}
