package document

import (
	"testing"
	"time"

	"github.com/weftsync/weft/internal/engine/enginetest"
	"github.com/weftsync/weft/internal/engine/meta"
)

// When in doubt, a tombstone counts as young: the room has no write times, the clock is unknown or
// goes backwards, or the TTL changes.
func TestAgeIsNotGuessed(t *testing.T) {
	const ttl = time.Hour
	d := Open(parseSnapshot(t, `{"timestamp":7,"state":{},"timestamps":{}}`))
	now := meta.Clock(time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC))
	if d.ExpiredUpTo(0, ttl) != 0 || d.ExpiredUpTo(now, ttl) != 0 || d.ExpiredUpTo(now+meta.Ticks(ttl)-1, ttl) != 0 {
		t.Error("a new timestamp counts as old")
	}
	if got := d.ExpiredUpTo(now+meta.Ticks(ttl), ttl); got != 7 {
		t.Errorf("after the time, %d is old", got)
	}
	for i := range int64(1000) {
		d.noteWriteTime(now+i*i, time.Millisecond)
		d.timestamp++
	}
	if d.noteWriteTime(now-meta.Ticks(ttl), ttl); len(d.written) > maxWritten {
		t.Errorf("%d notes", len(d.written))
	}
	d.timestamp = now + meta.Ticks(100*ttl) // resumed from a clock that was ahead
	if got := d.Snapshot().Written(); got != nil {
		t.Errorf("%v", got)
	}
	d.noteWriteTime(now+meta.Ticks(50*ttl), ttl)
	parseSnapshot(t, enginetest.JSON(t, d.Snapshot()))
}

func TestResumeSkipsWhatMayHaveBeenIssued(t *testing.T) {
	plain := &Snapshot{timestamp: 500}
	for name, c := range map[string]struct {
		from      *Snapshot
		now, want int64
	}{
		"a clock that is ahead":            {plain, 900, 900},
		"a clock behind the timestamp":     {plain, 100, 500 + resumeMargin},
		"a clock behind a forgotten range": {plain.Forget(2000), 900, 2000 + resumeMargin},
	} {
		if got := Open(c.from.Resume(c.now)).Next(); got != c.want {
			t.Errorf("%s: the next timestamp is %d, want %d", name, got, c.want)
		}
	}
}
