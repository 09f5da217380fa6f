package lease

import (
	"time"

	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/engine/meta"
)

// recordClock records a reading of Redis's clock taken between began (relative to start) and now.
func (l *Lease) recordClock(clock time.Time, began time.Duration) {
	l.clock.Observe(clock, began, time.Since(l.start))
}

// Age returns how long ago an entry was appended to a log, by the clock of the Redis that holds the
// leases. Clocks within a Redis Cluster may differ. Log ids have millisecond precision, so Age
// assumes the middle of the millisecond.
func (l *Lease) Age(id replog.ID) time.Duration {
	return max(0, time.Duration(l.Now()-int64(id.MS)*1000-500)*time.Microsecond)
}

// Now returns the time on the Redis that holds the leases, in µs.
func (l *Lease) Now() int64 { return l.clock.RedisMicros(time.Since(l.start)) }

// RoomClock returns the later of this node's time and Redis's, as a [meta.Clock] value. A room's timestamps may have come
// from either clock.
func (l *Lease) RoomClock() int64 { return max(meta.Clock(time.Now()), l.Now()/10) }
