package owner

import (
	"math"
	"time"

	"github.com/weftsync/weft/cluster/internal/checkpoint"
	"github.com/weftsync/weft/cluster/internal/redisx"
	"github.com/weftsync/weft/cluster/internal/replog"
)

// Between checkpoints the log is the record. A checkpoint may write whole pages for a few bytes of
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
	// longLog divides the log's limit to give the size at which it is trimmed regardless of cost. A
	// long log is slow to replay, and a full one blocks the sessions.
	longLog = 4
	// The approximate bytes that a save writes in addition to pages, per room and per session.
	perSave, perSavedSession = 512, 32
	// handOverLog is the log size above which a handover saves first, to shorten the successor's
	// replay.
	handOverLog = 128 << 10
	// A failed save is retried after firstSaveBackoff, or Config.SaveInterval if that is shorter.
	// The delay then doubles up to longestSaveBackoff.
	firstSaveBackoff, longestSaveBackoff = time.Second, 30 * time.Second
)

// saveBudget returns how many bytes checkpoints may write, given the log's size, age and limit.
func saveBudget(log int, age time.Duration, bound int) int {
	if log >= bound/longLog || age >= oldLog {
		return math.MaxInt
	}
	return savePerLog*log + int(savePerSecond*age.Seconds())
}

// mustTrim reports whether the log is so long or old that it is trimmed regardless of cost.
func (p *partition) mustTrim() bool {
	size := p.logBytes()
	return size > 0 && saveBudget(size, time.Since(p.log.since), p.config.MaxLogBytes) == math.MaxInt
}

// saveBackoff returns the delay before retrying a save. failures must be at least 1.
func saveBackoff(interval time.Duration, failures int) time.Duration {
	return min(min(interval, firstSaveBackoff)<<min(failures-1, 16), longestSaveBackoff)
}

// saveCost estimates how many bytes saving a room would write. It stops counting above enough.
func saveCost(r *replog.RoomReplica, enough int) int {
	last, _ := r.Stored.(*checkpoint.Stored)
	return perSave + perSavedSession*len(r.EdgeOf) + last.Unsaved(r.State.Document(), enough)
}

// logBytes returns the untrimmed size of the log, including large messages.
func (p *partition) logBytes() (n int) {
	for _, e := range p.log.entries {
		n += e.size + e.large
	}
	return n
}

// idle reports whether a room could be evicted once it is saved.
func (p *partition) idle(name string) bool {
	timeout := p.config.RoomIdleTimeout
	if p.config.Budget.Excess() > 0 {
		timeout = 0
	}
	return len(p.replica.Rooms[name].EdgeOf) == 0 && time.Since(p.lastUse[name]) > max(timeout, redisx.LastingAfter)
}
