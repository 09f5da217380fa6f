package owner

import (
	"time"

	"github.com/weftsync/weft/cluster/internal/checkpoint"
	"github.com/weftsync/weft/cluster/internal/redisx"
	"github.com/weftsync/weft/cluster/internal/replog"
)

// handOverLog is the log size above which a handover saves first, to shorten the successor's
// replay.
const handOverLog = 128 << 10

// backlog describes the log to the [replog.SaveSchedule].
func (p *partition) backlog() replog.Backlog {
	return replog.Backlog{
		Begins: p.log.begins, Bytes: p.logBytes(), Entries: len(p.log.entries), Since: p.log.since, Until: p.log.until, Limit: p.config.MaxLogBytes,
	}
}

// unsaved estimates the bytes in a room's changed pages. It stops counting above enough.
func unsaved(r *replog.RoomReplica, enough int) int {
	last, _ := r.Stored.(*checkpoint.Stored)
	return last.Unsaved(r.State.Document(), enough)
}

// logBytes returns the untrimmed size of the log, including large messages.
func (p *partition) logBytes() (n int) {
	for _, e := range p.log.entries {
		n += e.size + e.large
	}
	return n
}

// idle reports whether a room could be evicted once it is saved.
func (p *partition) idle(name string) bool { return p.idleAt(name, time.Now()) }

// idleAt reports whether a room was already idle at the given time.
func (p *partition) idleAt(name string, at time.Time) bool {
	timeout := p.config.RoomIdleTimeout
	if p.config.Budget.Excess() > 0 {
		timeout = 0
	}
	return len(p.replica.Rooms[name].EdgeOf) == 0 && at.Sub(p.lastUse[name]) > max(timeout, redisx.LastingAfter)
}
