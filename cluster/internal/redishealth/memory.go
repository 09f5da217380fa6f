package redishealth

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weftsync/weft/cluster/internal/redisx"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/observe/journal"
	"github.com/weftsync/weft/internal/text/shorttext"
)

// Server is one Redis server. Before a write that needs memory, callers check whether it is full.
// Afterwards they report the outcome.
type Server struct {
	Address string // of a Redis Cluster master; otherwise empty
	// Putting and Fetching schedule large writes and reads.
	Putting, Fetching flow.Pieces

	h    *Headroom
	full atomic.Bool
	left atomic.Int64 // bytes that may be appended before the next poll
	// spent counts the bytes that this node has appended since the last poll.
	spent atomic.Int64

	// measured is a usage that waits for the next poll.
	measured atomic.Pointer[measuredUsage]

	overdraft overdraft
	refusals  refusals
	// refusedAt is the partition of the last write that Redis refused as full. It is nil once a probe has succeeded.
	refusedAt atomic.Pointer[int]

	mu        sync.Mutex
	used, max int64 // bytes, as of the last poll; 0: unknown
	claims    claims
	usage     measuredUsage
	warnedAt  time.Time // time of the last "full" warning
	warned    bool      // a warning was logged since it became full
	evicts    string    // what is wrong with its policy; see [redisx.Evicts]
}

func (s *Server) name() string {
	if s.Address == "" {
		return "Redis"
	}
	return "Redis at " + s.Address
}

// setPolicy records the server's maxmemory-policy, which can change at any time.
func (s *Server) setPolicy(policy string) {
	if policy == "" {
		return
	}
	s.mu.Lock()
	before := s.evicts
	s.evicts = redisx.Evicts(policy)
	now := s.evicts
	s.mu.Unlock()
	switch {
	case now != "" && before == "":
		s.h.Logger.Error(s.name() + " " + now)
		s.h.Journal.Note(journal.Entry{Kind: journal.Limited, Cause: "Redis may evict rooms"})
	case now == "" && before != "":
		s.h.Logger.Warn(s.name() + " no longer evicts keys; all rooms in memory are being written again")
		s.h.Restore()
	}
}

// Full reports whether appends must wait.
func (s *Server) Full() bool { return s.full.Load() }

// fullAt returns the use of memory at which appends stop in a Redis with a limit.
func fullAt(limit int64) int64 { return limit - reserveOf(limit) }

// scarceAt returns the use of memory beyond which a Redis with a limit keeps its space for clients' edits.
func scarceAt(limit int64) int64 { return limit - 2*reserveOf(limit) }

// copies is how often Redis holds appended data, which stays in the log until it is also in a checkpoint.
const copies = 2

// Scarce reports whether Redis would have no space, after more appended bytes, for data that edits do not need: new rooms,
// and events that nobody fetches.
func (s *Server) Scarce(more int64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.scarceLocked(copies * more)
}

func (s *Server) scarceLocked(more int64) bool {
	return s.full.Load() || s.max > 0 && s.used+copies*s.spent.Load()+more > scarceAt(s.max)
}

// MaxMemory returns maxmemory in bytes, or 0 if it is unlimited or unknown.
func (s *Server) MaxMemory() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.max
}

// Spend records bytes written. The more is written, the sooner the next poll.
func (s *Server) Spend(bytes int) {
	s.spent.Add(int64(bytes))
	if s.left.Add(-int64(bytes)) < 0 {
		flow.Wake(s.h.pollNow)
	}
}

// Appended records a successful append. While Redis is full that proves nothing, since urgent appends are forced through.
func (s *Server) Appended(bytes int) {
	s.Spend(bytes)
	if !s.Full() {
		s.refusals.note(time.Time{}, nil)
	}
}

// Refused records that Redis refused a write for a partition because it is full.
func (s *Server) Refused(partition int) {
	s.refusedAt.Store(&partition)
	s.left.Store(0)
	s.refusals.note(time.Now(), errFull)
	s.setFull(true)
	flow.Wake(s.h.pollNow)
}

// Failed records that an append failed for another reason.
func (s *Server) Failed(err error) { s.refusals.note(time.Now(), err) }

// warnInterval is the minimum interval between warnings that a Redis is full.
const warnInterval = 10 * time.Second

// setFull records whether the server is full.
func (s *Server) setFull(full bool) {
	if s.full.Swap(full) == full {
		return
	}
	if full {
		s.h.Journal.Note(journal.Entry{Kind: journal.Limited, Cause: "Redis is full"})
	}
	s.mu.Lock()
	switch {
	case full && time.Since(s.warnedAt) > warnInterval:
		s.warnedAt, s.warned = time.Now(), true
		defer s.h.Logger.Warn("Redis is full; sockets stay open, and nothing is acknowledged until it has space: " + s.advice())
	case !full && s.warned:
		s.warned = false
		defer s.h.Logger.Info("Redis has space again")
	}
	s.mu.Unlock() // before the deferred logging
}

// advice says what to do. The caller holds s.mu.
func (s *Server) advice() string {
	const advice = "raise its maxmemory, delete rooms, or remove other data from it"
	if s.max <= 0 {
		return advice
	}
	return fmt.Sprintf("it uses %s of %s: ", shorttext.Bytes(s.used), shorttext.Bytes(s.max)) + advice
}
