package room

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/flow"
)

// Storage persists rooms. Its methods are safe for concurrent use; calls for the same room are
// serialized. A [Manager] keeps its rooms in it. A cluster keeps them in Redis, and writes them behind
// to a Storage if it has one.
type Storage interface {
	// Load returns a room's snapshot, or nil and no error if there is none. A
	// snapshot that cannot be read is an error: the room must not start empty.
	Load(ctx context.Context, room string) (*Snapshot, error)
	// Save replaces the room's stored snapshot. If it returns nil, the snapshot survives a process
	// crash.
	Save(ctx context.Context, room string, s *Snapshot) error
}

// saver saves a room within the save interval after a change. Jitter makes the save slightly early,
// so that rooms that changed together are not saved together. A room that is large or slow to save
// waits longer, so that it does not spend most of its time saving. Failed saves are retried with
// backoff.
type saver struct {
	room *Room
	// busy is held during a save; it guards saved and recovered.
	busy      *flow.Semaphore
	saved     engine.Version
	recovered int64 // see [Progress]

	// guarded by room.mu
	timer  *time.Timer
	queued bool          // waiting for its turn to be saved
	saving bool          // the running save reschedules for any new changes
	took   time.Duration // duration of the last save
	next   time.Time     // time of the first change during the running save; zero if none
	// running is the last commit to have begun, and waiting the one that follows it. Both may be nil.
	running, waiting *commit
	// changes wait for an [Archive]. The list is only appended to, or replaced.
	changes     []Change
	changeBytes int64

	trouble atomic.Pointer[UnsavedRoom] // nil unless the last save failed; set with room.mu held
	oldest  atomic.Pointer[time.Time]   // time of the oldest unsaved change, or nil; set with room.mu held
}

// savingShare bounds the share of time a room spends saving: after a save, it waits this multiple of
// the save's duration.
const savingShare = 4

var saveAgain = flow.Backoff{First: time.Second, Longest: 30 * time.Second}

func (s *saver) init(r *Room) {
	s.room, s.saved = r, r.state.Version()
	s.busy = flow.NewSemaphore(1)
	if _, ok := r.config.Storage.(Archive); ok {
		r.state.KeepChanges()
	}
}

// changed schedules a save. The caller holds the room's lock.
func (s *saver) changed() {
	s.noteChange()
	if s.timer == nil && !s.saving && !s.queued && s.room.config.Storage != nil {
		s.timer = s.room.manager.after(s.interval(), s.due)
	}
}

// interval returns the delay between a change and its save. The caller holds the room's lock.
func (s *saver) interval() time.Duration {
	c := &s.room.config
	wait := max(c.SaveInterval-s.room.manager.early(c.SaveInterval/4), savingShare*s.took)
	return max(wait, saveTime(s.room.state.Document().Size()))
}

// noteChange records the time of the oldest unsaved change. The caller holds the room's lock.
func (s *saver) noteChange() {
	switch {
	case s.room.config.Storage == nil:
	case s.saving && s.next.IsZero():
		s.next = time.Now()
	case !s.saving && s.oldest.Load() == nil:
		now := time.Now()
		s.oldest.Store(&now)
	}
}

func (s *saver) due() {
	r := s.room
	r.mu.Lock()
	s.timer = nil
	closed := r.closed // if so, the closer saves it
	s.queued = !closed
	r.mu.Unlock()
	if closed {
		return
	}
	_ = s.save(r.manager.ctx, r.manager.savers) // errors are logged and retried
	r.mu.Lock()
	defer r.mu.Unlock()
	s.queued = false
	s.rearm()
}

// rearm schedules a save for changes made during the last one. The caller holds the room's lock.
func (s *saver) rearm() {
	if !s.hasLocked() && !s.room.closed {
		s.changed()
	}
}

// hasLocked reports whether the storage is up to date. The caller holds the room's lock.
func (s *saver) hasLocked() bool { return s.room.state.Version() == s.saved }

// save saves the room if it has changed since the last save. slots limits concurrent saves.
func (s *saver) save(ctx context.Context, slots *flow.Limit) error {
	r := s.room
	if r.config.Storage == nil {
		return nil
	}
	r.mu.Lock()
	has, size := s.hasLocked(), r.state.Document().Size()
	r.mu.Unlock()
	if has {
		return nil
	}
	job := saveJob(r.id, size)
	if err := slots.Acquire(ctx, job); err != nil {
		return err
	}
	defer slots.Release(job)
	if err := s.busy.Acquire(ctx); err != nil {
		return err
	}
	defer s.busy.Release()
	r.mu.Lock()
	if s.hasLocked() {
		r.mu.Unlock()
		return nil
	}
	s.saving = true
	r.mu.Unlock()

	ctx, cancel := context.WithTimeout(ctx, r.config.StorageTimeout)
	defer cancel()
	start := time.Now()
	version, err := s.write(ctx)
	s.finished(version, time.Since(start), err)
	return err
}

// write saves the room as it is now, and returns that version.
func (s *saver) write(ctx context.Context) (version engine.Version, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("storage panicked: %T", p)
		}
	}()
	r := s.room
	if to, ok := r.config.Storage.(Archive); ok {
		return s.archive(ctx, to)
	}
	r.mu.Lock()
	snapshot, version := r.state.Document().Snapshot(), r.state.Version()
	r.mu.Unlock()
	return version, r.config.Storage.Save(ctx, r.id, snapshot)
}

// finished records the result of a save before logging it, so Stats already reflects what the log
// says.
func (s *saver) finished(version engine.Version, took time.Duration, err error) {
	r, log := s.room, s.room.config.Logger
	r.manager.config.Journal.Saved(r.id, took, err)
	last := s.trouble.Load()
	if err == nil {
		s.succeeded(version, took)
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
		log.Error("the room was not saved; its changes are in memory only", "room", r.id, "error", err, "failures", now.Failures)
	}
}

func (s *saver) succeeded(version engine.Version, took time.Duration) {
	r := s.room
	r.mu.Lock()
	defer r.mu.Unlock()
	s.saving, s.took = false, took
	s.saved = version
	s.dropChanges(version.Timestamp)
	s.trouble.Store(nil)
	s.oldest.Store(nil)
	if next := s.next; !next.IsZero() && !s.hasLocked() {
		s.oldest.Store(&next)
	}
	s.next = time.Time{}
	r.manager.saved(r, took)
	s.rearm()
}

func (s *saver) failed(now *UnsavedRoom, took time.Duration) (closed bool) {
	r := s.room
	r.mu.Lock()
	defer r.mu.Unlock()
	s.saving, s.took, s.next = false, took, time.Time{}
	s.trouble.Store(now)
	r.manager.stats.saveFailures.Add(1)
	if s.timer == nil && !r.closed {
		s.timer = r.manager.after(saveAgain.Delay(now.Failures), s.due)
	}
	return r.closed
}

// Flush saves the room now if it has changed. If it returns nil, every change acknowledged before
// the call is saved.
func (r *Room) Flush(ctx context.Context) error {
	if err := r.saver.save(ctx, r.manager.flushers); err != nil {
		return fmt.Errorf("save room %q: %w", r.id, err)
	}
	return nil
}

// savedLocked reports whether all changes are saved. The caller holds r.mu.
func (r *Room) savedLocked() bool {
	if r.config.Storage == nil {
		return true
	}
	if !r.saver.busy.TryAcquire() {
		return false // being saved
	}
	defer r.saver.busy.Release()
	return r.saver.hasLocked()
}
