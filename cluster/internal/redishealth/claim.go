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
	largest   int64 // of the refused claims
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

// isRefusing reports whether a request waits for space. A large one may do so while Redis is far from full.
func (c *claims) isRefusing() bool { return time.Since(c.refusedAt) < pollInterval }

func (c *claims) refuse(bytes int64) {
	c.refusedAt = time.Now()
	if bytes >= c.wanted() {
		c.largest, c.largestAt = bytes, c.refusedAt
	}
}

// wanted returns the largest claim that waits.
func (c *claims) wanted() int64 {
	if time.Since(c.largestAt) >= pollInterval {
		return 0
	}
	return c.largest
}

// Wanted returns the largest claim that waits on this node, if that needs more than a Redis has free when it stops being short.
// The other nodes have to learn of it, or their idle rooms would stay.
func (h *Headroom) Wanted() (bytes int64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, s := range h.servers {
		s.mu.Lock()
		if wanted := s.claims.wanted(); wanted > closed.bytes(s.max)-short.bytes(s.max) {
			bytes = max(bytes, wanted)
		}
		s.mu.Unlock()
	}
	return bytes
}

// Claim sets memory aside for a backend's request that appends some bytes, and makes an owner store others. It fails if
// that would leave too little for clients. The caller must call release once the request is answered. The memory for its
// checkpoint then stays claimed for saveTime.
func (s *Server) Claim(appended, stored int64, saveTime time.Duration) (release func(), ok bool) {
	bytes := copies*appended + stored
	nodes := int64(max(1, s.h.Nodes())) // the other nodes may admit as much at the same moment
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.exceedsLocked(closed, s.claims.total()+bytes) {
		s.claims.refuse(bytes)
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

// CouldHold reports whether [Server.Claim] would succeed in an empty Redis.
func (s *Server) CouldHold(appended, stored int64) bool {
	limit := s.MaxMemory()
	return limit == 0 || copies*appended+stored <= closed.bytes(limit)
}
