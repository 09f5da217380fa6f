package owner

import (
	"cmp"
	"math"
	"slices"
	"time"

	"golang.org/x/time/rate"

	"github.com/weftsync/weft/cluster/internal/checkpoint"
	"github.com/weftsync/weft/cluster/internal/nodeenv"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/flow"
)

// saver checkpoints a partition's rooms and trims its log, one save at a time and off the partition's
// goroutine. The order is fixed: outputs, then checkpoints, then the trim, which happens only if every
// changed room was stored. The result comes back through done, and must be passed to finish.
type saver struct {
	*tenure
	replica       *replog.Replica
	log           *logState
	rooms         *residentRooms
	slots         *flow.Semaphore // shared by the node's savers
	barrier       func() barrier
	underPressure func() bool // see [admission.mustSave]

	schedule   replog.SaveSchedule
	checkTimer *time.Timer     // the next check whether a save is due
	done       chan saveResult // nil if no save is in progress
	trimTarget replog.ID       // the log is trimmed past this entry as soon as possible
	// rewriting is set while data in a later format version than the current one is being rewritten.
	rewriting  bool
	blockedLog rate.Sometimes // see blocksRewrite
}

// saveResult is the result of saving a partition.
type saveResult struct {
	*replog.Saving
	stored  map[string]any // storage state for the next save, by saved room
	trimmed bool
	failed  bool // for a reason other than losing ownership
	version int  // format version in which the log's base was written
}

// maxConcurrentSaves is how many rooms of a node are saved at the same time.
const maxConcurrentSaves = 8

func newSaver(t *tenure, rep *replog.Replica, log *logState, rooms *residentRooms, slots *flow.Semaphore, b func() barrier, underPressure func() bool) *saver {
	s := &saver{tenure: t, replica: rep, log: log, rooms: rooms, slots: slots, barrier: b, underPressure: underPressure}
	s.schedule = replog.SaveSchedule{Interval: t.config.SaveInterval, Unsaved: unsaved, Idle: func(name string) bool {
		return rooms.idle(name) || t.archive.NeedsCheckpoint(name)
	}}
	s.blockedLog.Interval = time.Minute
	s.checkTimer = time.NewTimer(s.untilCheck())
	return s
}

// unsaved estimates the bytes in a room's changed slabs. It stops counting above limit.
func unsaved(r *replog.RoomReplica, limit int) int {
	last, _ := r.Stored.(*checkpoint.Stored)
	return last.Unsaved(r.State.Document(), limit)
}

// untilCheck returns the delay until the next check. Partitions are staggered in groups.
func (s *saver) untilCheck() time.Duration {
	const groups = 8
	every := s.config.SaveInterval
	return flow.Next(every, time.Duration(s.number%groups)*every/groups)
}

// trimPast makes the next save trim the log past an entry.
func (s *saver) trimPast(id replog.ID) {
	s.trimTarget = id
	s.wake()
}

// mustTrim reports whether the log must be trimmed, whatever it costs.
func (s *saver) mustTrim() bool { return s.hasTrimTarget() || s.redisFull() }

func (s *saver) hasTrimTarget() bool { return s.trimTarget != (replog.ID{}) }

func (s *saver) busy() bool { return s.done != nil }

// start starts to save the changed rooms, if that is due or immediately is set. Otherwise it saves only
// idle rooms. It reports whether it started a save.
func (s *saver) start(immediately bool) bool {
	restore := s.replica.Restoring()
	plan := s.schedule.Plan(s.replica, replog.SaveRequest{
		Log: &s.log.Backlog, Immediate: immediately, Blocked: s.busy() || (s.phase() == stopped && !restore),
		Rewrite: s.rewriting || s.underPressure(), // the waiting load holds the base back
	}, time.Now())
	if !plan.Due {
		return false
	}
	changed := plan.Rooms
	if restore || s.redisFull() { // cheapest first, which frees space for the others
		costs := map[string]int{}
		for _, name := range changed {
			costs[name] = s.schedule.Cost(s.replica.Rooms[name], math.MaxInt)
		}
		slices.SortFunc(changed, func(a, b string) int { return cmp.Compare(costs[a], costs[b]) })
	}
	x := saveResult{Saving: s.replica.Save(changed), stored: map[string]any{}}
	sent := s.barrier()
	trim := s.log.trimmer(x.Saving, restore)
	done := make(chan saveResult, 1)
	s.done = done
	s.tasks.Go(func() {
		x.failed = sent(s.ctx) != nil || !s.store(&x, changed, trim)
		done <- x
	})
	return true
}

// store writes the checkpoints in the given order and, if they cover all changed rooms, trims the
// log. It reports whether it succeeded.
func (s *saver) store(x *saveResult, order []string, trim func(version int) error) bool {
	for _, name := range order {
		if !s.storeRoom(x, name) {
			return false
		}
	}
	if !x.MayTrim(len(x.stored)) {
		return true
	}
	x.version = s.config.Written()
	err := trim(x.version)
	if !answered(err) && s.ctx.Err() == nil {
		s.env.Outages.Failed("a log cannot be trimmed", err)
	}
	x.trimmed = err == nil
	return x.trimmed
}

func (s *saver) storeRoom(x *saveResult, name string) bool {
	if s.slots.Acquire(s.ctx) != nil {
		return false
	}
	defer s.slots.Release()
	began := time.Now()
	c := x.Rooms[name]
	last, _ := c.Stored.(*checkpoint.Stored)
	slot := func() func() { // with large messages, so that appends never queue behind much
		if done, ok := s.env.Headroom.Of(s.ctx, s.number).Putting.Acquire(s.ctx, began, schema.LargeParts(c.Snapshot.Size())); ok {
			return done
		}
		return func() {} // the write fails too
	}
	var stored *checkpoint.Stored
	err := s.archive.Flush(s.ctx, name)
	if err == nil {
		stored, err = s.config.Store.Save(s.ctx, s.fenceOf(), name, &checkpoint.Checkpoint{
			Applied: c.Applied.String(), Snapshot: c.Snapshot, Sessions: c.Sessions, EdgeOf: c.EdgeOf,
			Sent: c.Sent.Encode(), Format: s.config.Written(), AcquireSlot: slot, EvenIfEmpty: s.archive != nil,
		}, last)
	}
	switch {
	case err == nil:
		nodeenv.Observe(s.config.Counts.Saving, time.Since(began))
		s.config.Counts.Saves.Add(1)
		s.config.Counts.SaveTime.Add(int64(time.Since(began)))
		s.env.Journal.Saved(name, time.Since(began), nil)
		x.stored[name] = stored
		s.archive.Stored(name, c)
		return true
	case checkpoint.IsFenced(err):
		if s.phase() != releasing {
			s.config.Counts.StaleSaves.Add(1)
		}
		s.fence()
	case checkpoint.IsRolledBack(err):
		s.refused(err)
	case s.ctx.Err() == nil:
		s.config.Counts.SaveFailures.Add(1)
		s.env.Journal.Saved(name, time.Since(began), err)
		s.env.Log.Warn("a room cannot be saved; its changes are in the log, and the save will be retried", "room", name, "error", err)
	}
	return false
}

// finish records the result of a save.
func (s *saver) finish(x saveResult) {
	s.done = nil
	if x.failed {
		s.checkTimer.Reset(s.schedule.Failed(time.Now()))
	} else {
		s.schedule.Succeeded(x.trimmed)
	}
	for name, stored := range x.stored {
		s.replica.Stored(x.Saving, name, stored)
		if s.replica.Restoring() {
			s.rooms.use(name, time.Now()) // Redis may lose this save too, and has no log entries to make up for it
		}
	}
	s.rooms.noteOldest()
	if s.rewriting && !x.failed {
		s.wake() // for the next rooms
	}
	if !x.trimmed {
		return
	}
	s.log.trimmed(x.Base.Position, x.version)
	if !s.trimTarget.After(x.Base.Position) {
		s.trimTarget = replog.ID{}
	} else {
		s.wake()
	}
	if s.replica.Trimmed(x.Saving) && s.log.last == "" {
		s.chain.Read(x.Base.Position.String())
	}
}

// await finishes the save in progress, if there is one.
func (s *saver) await() {
	if s.busy() {
		s.finish(<-s.done)
	}
}

// arrived resumes a restore or a rewrite that may have been waiting for a room.
func (s *saver) arrived() {
	if s.replica.Restoring() {
		s.start(true)
	}
	if s.rewriting && len(s.replica.Awaited) == 0 {
		s.wake()
	}
}

// resumePostponedTrim starts a postponed save if it can, and reports whether the partition must take no
// entries for now; see [replog.SaveSchedule.ResumePostponed].
func (s *saver) resumePostponedTrim() (pause bool) {
	action := s.schedule.ResumePostponed(s.replica, s.busy(), time.Now())
	if action == replog.SaveNow {
		s.start(true)
	}
	return action == replog.PauseEntries
}
