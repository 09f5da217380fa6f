package redishealth

import (
	"slices"
	"time"
)

// claims is the memory that a node has set aside for backends' requests, and that no poll shows yet.
type claims struct {
	running   int64          // for the requests that have no answer yet
	unsaved   []unsavedClaim // for the checkpoints of answered requests
	refusedAt time.Time
	largest   int64 // of the claims that wait for cooling
	largestAt time.Time
}

type unsavedClaim struct {
	bytes int64
	until time.Time
}

// unsavedPrecision merges the claims that end at nearly the same time, which bounds their number.
const unsavedPrecision = 100 * time.Millisecond

func (c *claims) total() int64 {
	c.unsaved = slices.DeleteFunc(c.unsaved, func(u unsavedClaim) bool { return time.Now().After(u.until) })
	total := c.running
	for _, u := range c.unsaved {
		total += u.bytes
	}
	return total
}

func (c *claims) addUnsaved(bytes int64, until time.Time) {
	if last := len(c.unsaved) - 1; last >= 0 && until.Before(c.unsaved[last].until) {
		c.unsaved[last].bytes += bytes
		return
	}
	c.unsaved = append(c.unsaved, unsavedClaim{bytes, until.Add(unsavedPrecision)})
}

// want records that a claim waits for cooling.
func (c *claims) want(bytes int64) {
	if bytes >= c.wanted() {
		c.largest, c.largestAt = bytes, time.Now()
	}
}

// wanted returns the largest claim that waits.
func (c *claims) wanted() int64 {
	if time.Since(c.largestAt) >= pollInterval {
		return 0
	}
	return c.largest
}

// Wanted returns the largest claim that waits on this node. The other nodes have to learn of it, or their idle rooms would stay.
func (h *Headroom) Wanted() (bytes int64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, s := range h.servers {
		s.mu.Lock()
		bytes = max(bytes, s.claims.wanted())
		s.mu.Unlock()
	}
	return bytes
}

// Claim sets memory aside for a backend's request that appends some bytes, and makes an owner store others. It fails if
// Redis would become scarce. The caller must call release once the request is answered. The memory for its
// checkpoint then stays claimed for saveTime.
func (s *Server) Claim(appended, stored int64, saveTime time.Duration) (release func(), ok bool) {
	bytes := copies*appended + stored
	nodes := int64(max(1, s.h.Nodes())) // the other nodes may admit as much at the same moment
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.scarceLocked(s.claims.total() + bytes) {
		s.claims.refusedAt = time.Now()
		return nil, false
	}
	s.claims.running += bytes * nodes
	return func() {
		s.h.PollSoon() // to see what the other nodes have admitted
		s.mu.Lock()
		defer s.mu.Unlock()
		s.claims.running -= bytes * nodes
		s.claims.addUnsaved((appended+stored)*nodes, time.Now().Add(saveTime))
	}, true
}

// RequestCooling makes idle rooms leave Redis for a claim that has failed, if the claim would fit without them. It reports
// whether the claim should wait for that. A waiting caller repeats the call several times a second.
func (s *Server) RequestCooling(appended, stored int64) (shouldWait bool) {
	bytes := copies*appended + stored
	canCool := s.h.CanCool()
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.fitsAfterCoolingLocked(bytes) {
		return false
	}
	s.claims.want(bytes) // even after the archive has failed, since only another attempt shows that it is back
	return canCool
}

// CouldHold reports whether [Server.Claim] would succeed in an empty Redis.
func (s *Server) CouldHold(appended, stored int64) bool {
	limit := s.MaxMemory()
	return limit == 0 || copies*appended+stored <= scarceAt(limit)
}
