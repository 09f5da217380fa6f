package owner

import (
	"time"

	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/flow"
)

// A log item can do worse than make the engine panic. It can kill the process, and then the next
// owner's, or hang the partition's goroutine. Both count as failed tries; see replog/broken.go.

// carefulAfter is how many owners in a row must die without surviving the log before the next one
// records each entry before applying it. That costs one extra Redis call per entry.
const carefulAfter = 2

// survived resets the death count once the owner has applied everything that was in the log at the
// claim.
func (p *partition) survived() {
	if p.deaths == 0 || p.stopped || p.replayed.After(p.replica.Settled().Position) {
		return
	}
	p.deaths, p.replica.Careful = 0, false
	p.tasks.Go(func() { partitionSource{p}.note("deaths", 0) })
}

// runSupervised runs the partition until it ends or is abandoned.
func (p *partition) runSupervised() {
	go p.run()
	p.supervise(p.finished, func() (*replog.Trying, int64) { return p.replica.Trying.Load(), p.reads.Load() })
}

// supervise waits for a goroutine that applies items to end. It returns false if the goroutine
// spends too long on one item. A goroutine cannot be killed, so it is abandoned with its replica
// and the partition is claimed again. trying returns the current item and the number of Redis calls
// so far.
func (p *partition) supervise(ended <-chan struct{}, trying func() (*replog.Trying, int64)) bool {
	look := time.NewTimer(flow.Next(time.Second, 0))
	defer look.Stop()
	var last *replog.Trying
	var reads int64
	for looks := 0; ; { // count ticks, not time: a long process pause is only one tick
		select {
		case <-ended:
			return true
		case <-look.C:
			look.Reset(flow.Next(time.Second, 0))
		}
		now, n := trying()
		if now == nil || now != last || n != reads { // waiting for Redis does not count
			last, reads, looks = now, n, 0
			continue
		}
		if looks++; looks >= p.config.Endless {
			p.leaveAlone(now)
			return false
		}
	}
}

// leaveAlone abandons a partition whose goroutine is stuck on an item.
func (p *partition) leaveAlone(x *replog.Trying) {
	p.config.Counts.Endless.Add(1)
	p.env.Log.Error("a message is keeping a CPU busy indefinitely; its partition continues without it, but this node should be restarted",
		"room", x.Room, "session", x.Session, "failures", x.Tries+1)
	partitionSource{p}.Note(x.At, x.Tries+1)
	p.cancel()
	p.all.readers.remove(p)
	p.all.ended(p)
}
