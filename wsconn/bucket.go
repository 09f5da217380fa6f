package wsconn

import (
	"math"
	"sync/atomic"
	"time"
)

// quota is a rate per second and the burst allowed after a pause. The zero value is unlimited.
type quota struct{ perSecond, burst int64 }

// newQuota returns a quota with a burst of burstSeconds at the given rate, but at least burst.
func newQuota(perSecond, burst int) quota {
	if perSecond == 0 {
		return quota{}
	}
	perSecond = min(perSecond, math.MaxInt/burstSeconds)
	return quota{int64(perSecond), int64(max(burst, burstSeconds*perSecond))}
}

// time returns how many nanoseconds it takes to earn n tokens, capped so that no setting overflows.
func (q quota) time(n int64) int64 {
	return int64(min(float64(n)/float64(q.perSecond)*float64(time.Second), math.MaxInt64/4))
}

// bucket is a token bucket. It behaves like a [golang.org/x/time/rate.Limiter] but takes 8 bytes
// instead of 80, and every connection needs three. It stores the time at which it will be full, in
// nanoseconds since server start, so the zero value is a full bucket.
type bucket struct{ full atomic.Int64 }

// take takes n tokens if they are available. now must be the current time or very recent: a shared
// bucket cannot go back in time.
func (b *bucket) take(n int64, q quota, now int64) bool {
	if q.perSecond == 0 {
		return true
	}
	if n > q.burst {
		return false
	}
	for {
		was := b.full.Load()
		next := max(was, now) + q.time(n)
		if next-now > q.time(q.burst) {
			return false
		}
		if b.full.CompareAndSwap(was, next) {
			return true
		}
	}
}

// isFull reports whether the bucket is equivalent to a new one.
func (b *bucket) isFull(now int64) bool { return b.full.Load() <= now }
