package owner

import (
	"time"

	"github.com/weftsync/weft/cluster/internal/replog"
)

// Trims, restores and handovers need a moment at which no room is awaited. If long messages keep
// overlapping, that moment never comes, and the partition has to stop taking entries to bring it
// about. That delays all its rooms, so it is the last resort.

// busyPatience is the least time for which a job waits before the partition pauses for it.
const busyPatience = time.Second

// postponed records when awaited rooms first held up a job. The zero value means they have not.
type postponed struct {
	since    time.Time
	position replog.ID
}

func (x *postponed) pending() bool { return !x.since.IsZero() }

func (x *postponed) begin(f *replog.Replica) {
	if !x.pending() {
		*x = postponed{time.Now(), f.Position}
	}
}

// overdue reports whether newer entries keep holding up the job. A load or a single slow message
// ends by itself, and a pause would only make other rooms wait for it.
func (x *postponed) overdue(f *replog.Replica) bool {
	return x.pending() && time.Since(x.since) >= busyPatience && f.CaughtUpTo(x.position)
}

// pursueTrim starts a postponed save once no room is awaited, and pauses the partition if it is
// overdue. It never pauses during a save, which may wait for a callback that needs a later entry.
func (p *partition) pursueTrim() {
	p.paused = false
	switch {
	case !p.lateTrim.pending() || p.saving != nil || p.schedule.BackingOff(time.Now()):
	case len(p.replica.Awaited) == 0:
		p.lateTrim = postponed{}
		p.save(true)
	default:
		p.paused = p.lateTrim.overdue(p.replica)
	}
}

// mayHandOver reports whether to act on a handover request. handOver does its own pausing.
func (p *partition) mayHandOver(to string) bool {
	switch {
	case p.restoring():
		return false
	case len(p.replica.Awaited) == 0 || p.stopped:
		return true
	}
	p.lateHandOver.begin(p.replica)
	return to != "" && p.lateHandOver.overdue(p.replica) // without a successor it must trim first
}
