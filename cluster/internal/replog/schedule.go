package replog

import (
	"math"
	"time"

	"github.com/weftsync/weft/internal/flow"
)

// Between checkpoints the log is the record. A checkpoint may write whole slabs for a few bytes of
// log, so one is taken only when the log has grown enough to justify the cost, or has become long
// or old.
const (
	// savePerLog is how many bytes checkpoints may write for each byte of log.
	savePerLog = 4
	// savePerSecond is an extra allowance of bytes per second and partition, so that small logs are
	// eventually trimmed. It is below the rate of slow editing, at one edit per room every few
	// seconds.
	savePerSecond = 32
	// oldLog is the age at which a log is trimmed regardless of cost.
	oldLog = time.Hour
	// longLogDivisor divides the log's limit to give the size at which it is trimmed regardless of cost. A
	// long log is slow to replay, and a full one blocks the sessions.
	longLogDivisor = 4
	// However little a save writes, it costs Redis as much as several appends. So a log that is
	// still growing, with at least busyEntries entries, is left alone for up to busyIntervals save
	// intervals or until it has busyLog bytes. That adds little to a replay.
	busyEntries   = 16
	busyIntervals = 3
	busyLog       = 32 << 10
	// The approximate bytes that a save writes in addition to slabs, per room and per session.
	perSave         = 512
	perSavedSession = 32
	// A failed save is retried after minSaveBackoff, or the save interval if that is shorter.
	// The delay then doubles up to maxSaveBackoff.
	minSaveBackoff = time.Second
	maxSaveBackoff = 30 * time.Second
)

// saveQuota returns how many bytes checkpoints may write, given the log's size, age and limit.
func saveQuota(log int, age time.Duration, bound int) int {
	if log >= bound/longLogDivisor || age >= oldLog {
		return math.MaxInt
	}
	return savePerLog*log + int(savePerSecond*age.Seconds())
}

// saveBackoff returns the delay before retrying a save. failures must be at least 1.
func saveBackoff(interval time.Duration, failures int) time.Duration {
	return flow.Backoff{First: min(interval, minSaveBackoff), Max: maxSaveBackoff}.Delay(failures)
}

// SaveSchedule decides when an owner saves which rooms.
type SaveSchedule struct {
	Interval time.Duration // between checks whether a save is due
	// Unsaved estimates the bytes in a room's changed slabs. It may stop counting above limit.
	Unsaved func(r *RoomReplica, limit int) int
	// Idle reports whether a room is saved whatever it costs: it could then be evicted, or archived.
	Idle func(room string) bool

	retryAt       time.Time // earliest time for the next save
	failures      int       // consecutive failed saves
	postponedTrim Postponed // a trim that awaited rooms hold up
	paused        bool      // the partition takes no entries until that trim can be made
}

// SaveRequest is the situation in which an owner considers a save.
type SaveRequest struct {
	Log       *Backlog // what has not been trimmed
	Blocked   bool     // no save can start now, as while one is running
	Immediate bool     // regardless of cost
	// Rewrite means that rooms must be written to change their format version, or to evict them. The save then waits neither
	// for new entries nor for a pause in them.
	Rewrite bool
}

// SavePlan is a decision about a save.
type SavePlan struct {
	// Due means that a save starts now.
	Due bool
	// Rooms are those to save. A save of no rooms only trims the log.
	Rooms []string
}

// Plan decides whether to start a save, and of which rooms: all changed rooms if the log justifies
// the cost, and otherwise the idle ones.
func (s *SaveSchedule) Plan(rep *Replica, r SaveRequest, now time.Time) SavePlan {
	restore := rep.Restoring()
	awaited := len(rep.Awaited) > 0
	if awaited && (restore || r.Immediate || r.Log.mustTrim(now)) {
		s.postponedTrim.Begin(rep, now)
	}
	if r.Blocked || (awaited && s.paused) { // a save that cannot trim would only end the pause
		return SavePlan{}
	}
	if s.backingOff(now) || !rep.MaySave() {
		return SavePlan{}
	}
	if !restore && !r.Rewrite && rep.Settled().Position == r.Log.trimmedUpto { // there is nothing to trim
		return SavePlan{}
	}
	changed := rep.Changed()
	if r.Immediate || restore {
		return SavePlan{Due: true, Rooms: changed}
	}
	quota := r.Log.quota(now)
	if !r.Rewrite && r.Log.busy(now, s.Interval) {
		quota = 0
	}
	cost := perSave
	var idle []string
	for _, name := range changed {
		if cost <= quota {
			cost += s.Cost(rep.Rooms[name], quota-cost)
		}
		if s.Idle(name) {
			idle = append(idle, name)
		}
	}
	if cost > quota {
		return SavePlan{Due: len(idle) > 0, Rooms: idle}
	}
	return SavePlan{Due: true, Rooms: changed}
}

// Cost estimates how many bytes saving a room would write. It stops counting above limit.
func (s *SaveSchedule) Cost(r *RoomReplica, limit int) int {
	return perSave + perSavedSession*len(r.EdgeOf) + s.Unsaved(r, limit)
}

// backingOff reports whether it is too early to retry a failed save.
func (s *SaveSchedule) backingOff(now time.Time) bool { return now.Before(s.retryAt) }

// Failed records a failed save and returns the delay before the next.
func (s *SaveSchedule) Failed(now time.Time) time.Duration {
	s.failures++
	wait := saveBackoff(s.Interval, s.failures)
	s.retryAt = now.Add(wait)
	return wait
}

// Succeeded records a save that did not fail, and whether it trimmed the log.
func (s *SaveSchedule) Succeeded(trimmed bool) {
	s.failures = 0
	if trimmed {
		s.postponedTrim = Postponed{}
	}
}

// Resume ends the current backoff.
func (s *SaveSchedule) Resume() { s.retryAt = time.Time{} }

// TrimAction is what an owner must do about a trim that awaited rooms have held up.
type TrimAction int

// The actions.
const (
	CarryOn      TrimAction = iota // there is no such trim, or it can wait
	SaveNow                        // no room is awaited any more
	PauseEntries                   // the trim is overdue, so take no entries until the rooms have caught up
)

// ResumePostponed follows up on a trim that awaited rooms have held up. It never pauses during a save, which may
// wait for a callback that needs a later entry.
func (s *SaveSchedule) ResumePostponed(rep *Replica, saving bool, now time.Time) TrimAction {
	s.paused = false
	switch {
	case s.postponedTrim.since.IsZero() || saving || s.backingOff(now):
		return CarryOn
	case len(rep.Awaited) == 0:
		s.postponedTrim = Postponed{}
		return SaveNow
	case s.postponedTrim.Overdue(rep, now):
		s.paused = true
		return PauseEntries
	}
	return CarryOn
}
