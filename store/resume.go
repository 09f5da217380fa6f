package store

import (
	"context"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/room"
)

// A room's file may be older than what clients have seen: its process crashed, or it comes from a
// backup. A file is therefore trusted only if it is known to be the last one written; see
// [written]. Any other room resumes its timestamps from the clock; see [meta.Forgotten].

// clockMargin is how far a room skips when the clock is behind. It exceeds both the number of
// changes that a crash can lose and the time for which a write to the lock file stays in the
// system's cache: it is 6 million changes, or a minute in [meta.Clock] units.
const clockMargin = 6_000_000

// resumeAfter returns the timestamp from which to resume, given the highest one known to be used.
// It stays with the clock where it can, because a copy restored later has nothing else to go by.
func resumeAfter(used int64, now time.Time) int64 {
	if clock := meta.Clock(now); clock >= used {
		return clock
	}
	return used + clockMargin
}

// highestTimestamp returns the highest timestamp that a room has issued or is about to resume from.
func highestTimestamp(s *room.Snapshot) int64 {
	if list := s.Forgotten(); len(list) > 0 {
		return max(s.Timestamp(), list[len(list)-1].Before)
	}
	return s.Timestamp()
}

// resume returns s, which was read as text, marked so that its room issues no timestamp twice. last is the result of
// lastWritten from before the file was read.
//
// Where the room resumes is recorded for the next process, whose clock may be behind. If that write fails, the room
// opens anyway, and its saves report the disk's error.
func (f *File) resume(ctx context.Context, id string, s *room.Snapshot, text []byte, last written) *room.Snapshot {
	if last.Sum == xxhash.Sum64(text) {
		return s
	}
	used := max(highestTimestamp(s), last.Reached)
	clock := f.clock()
	ahead := clock <= used+1
	if ahead {
		// Advancing the folder's clock would affect all other rooms, so the timestamp is recorded in the room's own
		// file.
		clock = used + clockMargin
	}
	if s = s.Forget(clock); !ahead && !needsStoredName(id, text) {
		return s
	}
	if f.writes.Acquire(ctx, flow.Job{Key: id}) != nil {
		return s
	}
	defer f.writes.Release(flow.Job{Key: id})
	if f.lastWritten(id) == last && f.write(ctx, id, s) == nil {
		_ = f.syncFolder()
	}
	return s
}

// clock returns the current [meta.Clock] value, or the highest one so far if the clock was set
// back, and records it in the lock file.
func (f *File) clock() int64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	if now := meta.Clock(f.disk.now()); now > f.usage.Clock {
		f.usage.Clock = now
		_ = f.usage.write(f.lock) // see resume
	}
	return f.usage.Clock
}
