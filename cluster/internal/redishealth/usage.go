package redishealth

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/text/shorttext"
)

// Usage estimates what some of a server's memory holds, in bytes.
type Usage struct {
	Reclaimable int64 // what cooling can free: rooms without sessions, and logs
	Webhooks    int64 // undelivered events
}

// measuredUsage is a server's latest [Usage].
type measuredUsage struct {
	Usage
	pinned int64 // the used bytes that were not reclaimable; later growth counts as reclaimable until it is measured
	at     time.Time
}

// maxUsageAge is how long a [Usage] serves while nothing waits for it.
const maxUsageAge = 10 * time.Second

// MeasureUsage calls measure for each server whose memory needs a decision, until ctx ends. A server that
// has more memory free than used, and refuses no claim, costs nothing.
func (h *Headroom) MeasureUsage(ctx context.Context, measure func(context.Context, *Server) (Usage, error)) {
	for flow.Sleep(ctx, pollInterval, nil) {
		h.mu.Lock()
		servers := slices.Collect(maps.Values(h.servers))
		h.mu.Unlock()
		for _, s := range servers {
			s.mu.Lock()
			usedBefore, isDue := s.used, s.needsUsageLocked()
			s.mu.Unlock()
			if !isDue {
				continue
			}
			usage, err := measure(ctx, s)
			if err != nil { // the lease and the appends report an outage
				continue
			}
			s.measured.Store(&measuredUsage{Usage: usage, pinned: usedBefore - usage.Reclaimable, at: time.Now()})
			h.PollSoon()
		}
	}
}

// updateUsageLocked follows a poll. measured is a measurement that had ended before that poll began, or nil. An earlier poll
// would count the rooms that have left Redis since as pinned.
func (s *Server) updateUsageLocked(measured *measuredUsage) {
	pinnedAtMost := s.used
	if measured != nil {
		s.usage = *measured
		pinnedAtMost -= measured.Reclaimable
	}
	s.usage.pinned = max(0, min(s.usage.pinned, pinnedAtMost))
}

func (s *Server) needsUsageLocked() bool {
	switch {
	case s.max == 0:
		return false
	case s.claims.refusedAt.After(s.usage.at):
		return true
	case s.used-s.usage.pinned > s.freeLocked(): // it may be short
		return true
	}
	return s.used > s.freeLocked() && time.Since(s.usage.at) > maxUsageAge
}

// freeLocked returns the bytes that are left until Redis is full.
func (s *Server) freeLocked() int64 { return fullAt(s.max) - s.used }

// Short reports whether idle rooms should leave Redis: a request on some node waits for their space, or they take more
// than Redis has free. So a few rooms stay in a Redis that other data fills, where cooling them would gain little.
func (s *Server) Short() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	wanted := max(s.claims.wanted(), s.h.wantedAnywhere.Load())
	if s.full.Load() || wanted > 0 && s.scarceLocked(s.claims.total()+wanted) {
		return true
	}
	reclaimable := min(s.usage.Reclaimable, s.used-s.usage.pinned) // rooms may have left since they were measured
	return s.max > 0 && reclaimable > s.freeLocked()
}

// fitsAfterCoolingLocked reports whether Redis would not be scarce with more bytes, once all idle rooms have left it.
func (s *Server) fitsAfterCoolingLocked(more int64) bool {
	return s.max == 0 || s.usage.pinned+more <= scarceAt(s.max)
}

// StaysScarce reports whether Redis is full, or is scarce and cooling cannot change that. Only then are undelivered events
// dropped to make space, so that a bulk job costs no other room its events.
func (s *Server) StaysScarce() bool {
	if !s.Scarce(0) {
		return false
	}
	canCool := s.h.CanCool()
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.full.Load() || !canCool || !s.fitsAfterCoolingLocked(0)
}

// FilledByWebhooks returns a message, with advice, for each server that has more memory used than free, if undelivered
// events take a notable part of it.
func (h *Headroom) FilledByWebhooks() []string {
	const notablePart = 8
	return h.each(func(s *Server) string {
		if s.max == 0 || s.used <= s.freeLocked() || s.usage.Webhooks <= s.max/notablePart {
			return ""
		}
		return fmt.Sprintf("is filling with undelivered webhooks, which take %s of its %s: repair the endpoint that `weft webhooks list` shows as failing, or remove it",
			shorttext.Bytes(s.usage.Webhooks), shorttext.Bytes(s.max))
	})
}
