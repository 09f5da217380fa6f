package room

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/memory/budget"
	"github.com/weftsync/weft/internal/storage/writebehind"
)

// Storage persists rooms. Its methods are safe for concurrent use; calls for the same room are
// serialized. A [Manager] keeps its rooms in it. A cluster keeps them in Redis, and writes them behind
// to a Storage if it has one.
//
// A crash loses the changes since the last save, unless a log has them. So a room that is loaded from
// an application's storage skips its timestamps ahead to the clock, and pages resend what it lacks.
type Storage interface {
	// Load returns a room's snapshot, or nil and no error if there is none. A
	// snapshot that cannot be read is an error: the room must not start empty.
	Load(ctx context.Context, room string) (*Snapshot, error)
	// Save replaces the room's stored snapshot. If it returns nil, the snapshot survives a process
	// crash. After an error it is called again, unless the error wraps [ErrGone].
	Save(ctx context.Context, room string, s *Snapshot) error
}

// saver saves a room within the save interval after a change. Jitter makes the save slightly early,
// so that rooms that changed together are not saved together. A room that is large or slow to save
// waits longer, so that it does not spend most of its time saving. Failed saves are retried with
// backoff.
type saver struct {
	room     *Room
	busy     *flow.Semaphore // held during a save
	archived bool
	resumed  int64 // the timestamp at which the room was opened after a possible loss, or 0

	// guarded by room.mu
	behind    writebehind.Room[revision]
	timer     *time.Timer
	expedited bool          // the timer no longer waits for the save interval
	urgent    bool          // the changes since the last save began must not wait for the save interval
	queued    bool          // waiting for a save slot
	took      time.Duration // duration of the last save
	// running is the last commit to have begun, and waiting the one that follows it. Both may be nil.
	running, waiting *commit

	failure atomic.Pointer[UnsavedRoom] // nil unless the last save failed; set with room.mu held
	oldest  atomic.Pointer[time.Time]   // time of the oldest unsaved change, or nil; set with room.mu held
}

// revision counts the events that have changed a room since it was loaded.
type revision uint64

func (r revision) After(other revision) bool { return r > other }

// savingShare bounds the share of time a room spends saving: after a save, it waits this multiple of
// the save's duration.
const savingShare = 4

// maxSaveJitter bounds the jitter of a save.
const maxSaveJitter = 8 * time.Second

var saveBackoff = flow.Backoff{First: time.Second, Max: 30 * time.Second}

func (s *saver) init(r *Room) {
	s.room, s.behind.Changes.Node = r, &r.manager.stats.changeBytes
	s.behind.Changes.MemoryLimit = r.config.env.Memory.Limit()
	s.busy = flow.NewSemaphore(1)
	if d := engine.DocumentOf(r.state); d.SkipsAhead() {
		s.resumed = d.Timestamp()
	}
	if s.archived = r.config.storage.Archive != nil; s.archived || r.log != nil {
		r.state.KeepChanges()
	}
}

// changed records the last event's changes, and schedules a save. The caller holds the room's lock.
func (s *saver) changed(changes []Change) {
	if s.room.config.Storage == nil {
		return
	}
	for i := 0; s.archived && i < len(changes); i++ {
		s.behind.Changes.Add(changes[i])
	}
	s.behind.Changed(s.behind.Latest()+1, time.Now())
	s.schedule()
}

// schedule publishes the time of the oldest unsaved change, and starts the timer if that is needed. The
// caller holds the room's lock.
func (s *saver) schedule() {
	since, unsaved := s.behind.Since()
	if !unsaved {
		s.oldest.Store(nil)
		return
	}
	if was := s.oldest.Load(); was == nil || !was.Equal(since) {
		s.oldest.Store(new(since))
	}
	if s.timer == nil && !s.queued && !s.room.closed && s.behind.State() != writebehind.Writing {
		s.timer = s.room.manager.after(s.interval(), s.due)
		if s.urgent {
			s.expediteLocked()
		}
	}
	// Even a room that is slow to save is saved without delay now, since its history would get a gap.
	if s.behind.Changes.NeedsEarlyWrite() && s.timer != nil && !s.room.closed && s.behind.State() == writebehind.Waiting && s.timer.Stop() {
		s.expedited = true
		s.timer.Reset(0)
	}
}

// interval returns the delay between a change and its save. The caller holds the room's lock.
func (s *saver) interval() time.Duration {
	c := &s.room.config
	return max(c.SaveInterval-s.room.manager.jitter(min(c.SaveInterval/4, maxSaveJitter)), s.minDelay())
}

// minDelay returns the minimum delay of a save. The caller holds the room's lock.
func (s *saver) minDelay() time.Duration {
	return max(savingShare*s.took, saveTime(s.room.state.Document().Size()))
}

// expedite saves the room without waiting for the save interval.
func (s *saver) expedite() {
	s.room.mu.Lock()
	defer s.room.mu.Unlock()
	s.expediteLocked()
}

// retryNow repeats a failed save without waiting for its backoff.
func (s *saver) retryNow() {
	s.room.mu.Lock()
	defer s.room.mu.Unlock()
	if s.timer != nil && !s.room.closed && s.behind.State() == writebehind.Failed && s.timer.Stop() {
		s.timer.Reset(0)
	}
}

// expediteAfterLoss expedites the save of resent work, and of the first change after a loss. If a second crash lost
// those changes too, the room could not tell which client has the later copy. before is the timestamp before the last
// event. The caller holds the room's lock.
func (s *saver) expediteAfterLoss(before int64) {
	if !s.room.hasLastingLog() && (engine.Merged(s.room.state) || before > 0 && before == s.resumed) {
		s.urgent = true
		s.expediteLocked()
	}
}

func (s *saver) expediteLocked() {
	if s.timer != nil && !s.expedited && !s.room.closed && s.behind.State() == writebehind.Waiting && s.timer.Stop() {
		s.expedited = true
		s.timer.Reset(s.minDelay())
	}
}

func (s *saver) due() {
	r := s.room
	r.mu.Lock()
	s.timer, s.expedited = nil, false
	closed := r.closed // if so, the closer saves it
	s.queued = !closed
	r.mu.Unlock()
	if closed {
		return
	}
	_ = s.save(r.manager.ctx, r.manager.savers, false) // errors are logged and retried
	r.mu.Lock()
	defer r.mu.Unlock()
	s.queued = false
	s.schedule()
}

// upToDateLocked reports whether the storage is up to date. The caller holds the room's lock.
func (s *saver) upToDateLocked() bool {
	_, unsaved := s.behind.Since()
	return !unsaved
}

// save saves the room if it has changed since the last save. slots limits concurrent saves. If the room is leaving
// memory, an archive is called even without changes, and reads it back.
func (s *saver) save(ctx context.Context, slots *flow.Limit, leaving bool) error {
	r := s.room
	r.mu.Lock()
	d := engine.DocumentOf(r.state)
	has, size, changes := s.upToDateLocked() && !leaving, d.Size(), s.behind.Changes.Bytes()
	if leaving { // it reads the stored snapshot as text, and may have to parse it and apply the later changes
		size += d.Memory() + d.ResidentMemory()
	}
	r.mu.Unlock()
	if has {
		return nil
	}
	job := saveJob(r.id, size) // so a room that may wait for memory does not take the last slot
	if err := slots.Acquire(ctx, job); err != nil {
		return err
	}
	defer slots.Release(job)
	// A save must not wait, or the history might get a gap. It takes the snapshot's JSON, and the changes before and after compression.
	ask := budget.Ask{Class: budget.GoesAhead, For: budget.Work, Bytes: size + 2*changes}
	if leaving {
		ask.Class, ask.Bytes = budget.Yields, size
	}
	grant, err := r.config.env.Memory.Acquire(ctx, ask)
	if err != nil {
		return err
	}
	defer grant.Release()
	if err := s.busy.Acquire(ctx); err != nil {
		return err
	}
	defer s.busy.Release()
	r.mu.Lock()
	// A verified room may have left already, and its id be another Room's.
	needed := (leaving && s.behind.State() != writebehind.Verified || !s.upToDateLocked()) && s.behind.Begin()
	r.mu.Unlock()
	if !needed {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, r.config.StorageTimeout)
	defer cancel()
	start := time.Now()
	p, at, err := s.write(ctx, leaving)
	if err != nil && leaving && r.manager.serving.Err() != nil { // a shutdown does not depend on reading back
		r.mu.Lock()
		defer r.mu.Unlock()
		s.behind.Fail(time.Now(), saveBackoff)
		return err
	}
	if errors.Is(err, ErrGone) {
		return s.foundGone(p, at, err)
	}
	s.finished(p, at, time.Since(start), err)
	return err
}

// write saves the room as it is now, and returns what it saved.
func (s *saver) write(ctx context.Context, leaving bool) (p Progress, at revision, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = driver.LogPanic(s.room.config.Logger.With("room", s.room.id), "storage", p)
		}
	}()
	r := s.room
	for range 2 {
		r.mu.Lock()
		p = Progress{Snapshot: r.state.Document().Snapshot(), Changes: s.behind.Changes.All(), Recovered: s.behind.Recovered(), Leaving: leaving}
		at, s.urgent = s.behind.Latest(), false
		r.storeAuthorsLocked()
		position := r.log.Position()
		r.mu.Unlock()
		saved := r.log.Checkpoint(p.Snapshot, position)
		var ahead *Snapshot
		if to := r.config.storage.Archive; to != nil {
			ahead, err = r.manager.archive(ctx, to, r.id, p)
		} else if r.gone.Load() == nil {
			err = r.config.Storage.Save(ctx, r.id, p.Snapshot)
		}
		if ahead == nil {
			if err == nil || errors.Is(err, ErrGone) {
				saved()
			}
			return p, at, err
		}
		if err := r.recover(ahead); err != nil {
			return p, at, err
		}
	}
	return p, at, errors.New("someone else keeps writing the room to the archive")
}

// finished records the result of a save before logging it, so Stats already reflects what the log
// says.
func (s *saver) finished(p Progress, at revision, took time.Duration, err error) {
	r, log := s.room, s.room.config.Logger
	r.manager.config.env.Journal.Saved(r.id, took, err)
	last := s.failure.Load()
	if err == nil {
		s.succeeded(p, at, took)
		if last != nil {
			log.Info("the room was saved after earlier failures", "room", r.id, "failures", last.Failures)
		}
		return
	}
	now := &UnsavedRoom{Room: r.id, Err: err, Failures: 1, Since: time.Now()}
	if last != nil {
		now.Failures, now.Since = last.Failures+1, last.Since
	}
	closed := s.failed(now, took)
	if !closed || now.Failures&(now.Failures-1) == 0 { // retries are frequent at shutdown
		message := "the room was not saved; its changes are in memory only"
		if r.log != nil {
			message = "the room was not saved; its changes wait in memory and, unless that fails too, in the write-ahead log"
		}
		log.Error(message, "room", r.id, "error", err, "failures", now.Failures)
	}
}

func (s *saver) succeeded(p Progress, at revision, took time.Duration) {
	r := s.room
	r.mu.Lock()
	defer r.mu.Unlock()
	s.behind.Wrote(time.Now(), at, p.Snapshot.Timestamp(), p.Leaving)
	s.failure.Store(nil)
	if !p.Leaving {
		s.took = took
		r.manager.saved(r, took)
	}
	s.schedule()
}

func (s *saver) failed(now *UnsavedRoom, took time.Duration) (closed bool) {
	r := s.room
	r.mu.Lock()
	defer r.mu.Unlock()
	s.took = took
	wait := s.behind.Fail(time.Now(), saveBackoff)
	s.failure.Store(now)
	r.manager.stats.saveFailures.Add(1)
	if s.timer == nil && !r.closed {
		s.timer = r.manager.after(wait, s.due)
	} else if r.log != nil && !r.closed && s.behind.State() == writebehind.Failed && s.timer.Stop() {
		s.timer.Reset(wait) // the timer may have a minute to go
	}
	return r.closed
}

// Flush saves the room now if it has changed. If it returns nil, every change acknowledged before
// the call is saved.
func (r *Room) Flush(ctx context.Context) error {
	if err := r.saver.save(ctx, r.manager.flushers, false); err != nil {
		return fmt.Errorf("save room %q: %w", r.id, err)
	}
	return nil
}

// readBack follows Flush for a room that is about to leave memory, and may be the only good copy. An
// archive must return it as it is, since that may have gone back in time or lost an object.
func (r *Room) readBack(ctx context.Context) error {
	if !r.saver.archived {
		return nil
	}
	if err := r.saver.save(ctx, r.manager.flushers, true); err != nil {
		return fmt.Errorf("compare room %q with the archive: %w", r.id, err)
	}
	return nil
}

// mayLeaveLocked reports whether the room has not changed since readBack. The caller holds r.mu.
func (r *Room) mayLeaveLocked() bool {
	return r.savedLocked() && (!r.saver.archived || r.saver.behind.State() == writebehind.Verified)
}

// savedLocked reports whether all changes are saved. The caller holds r.mu.
func (r *Room) savedLocked() bool {
	return r.saver.upToDateLocked() && r.saver.behind.State() != writebehind.Writing
}
