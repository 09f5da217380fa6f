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

// Claim sets memory aside for a backend's request that appends some bytes, and makes an owner store others. It fails if
// that would leave too little for clients. The caller must call release once the request is answered. The memory for its
// checkpoint then stays claimed for saveTime.
func (s *Server) Claim(appended, stored int64, saveTime time.Duration) (release func(), ok bool) {
	bytes := copies*appended + stored
	nodes := int64(max(1, s.h.Nodes())) // the other nodes may admit as much at the same moment
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.exceedsLocked(closed, s.claims.total()+bytes) {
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

// CouldHold reports whether [Server.Claim] would succeed in an empty Redis.
func (s *Server) CouldHold(appended, stored int64) bool {
	limit := s.MaxMemory()
	return limit == 0 || copies*appended+stored <= closed.bytes(limit)
}
