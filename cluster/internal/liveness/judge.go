// Package liveness decides who is alive and who may own a partition. A [Clock] tracks a node's own
// lease, a [Judge] tracks the leases of the others, and [Judge.Claim] decides on claims. It does no
// I/O and is given the time, so production and the simulator in replog's tests run the same code.
package liveness

import (
	"slices"
	"strings"
	"time"
)

// TombstonePrefix marks the entry of a node that was declared dead in the set of leases.
const TombstonePrefix = "!"

// Reading is the state of the leases as a renewal saw it.
type Reading struct {
	// RolledBack means that Redis has lost this node's last renewal.
	RolledBack bool
	// Scores holds the tombstones and the end times of expired leases, or of every lease if All is
	// set.
	Scores map[string]float64
	Now    float64 // by Redis's clock, in ms
	All    bool
	At     time.Time
}

// Running lists the nodes that have had a lease and are not known to be dead. A node that is late with its lease is among them.
func (j *Judge) Running() []string {
	return j.notKnownDead(func(p *nodeStatus) bool { return p.everLeased })
}

// Tombstoned reports whether the reading has a node's tombstone.
func (s Reading) Tombstoned(incarnation string) bool {
	_, is := s.Scores[TombstonePrefix+incarnation]
	return is
}

// Judge is a node's view of the other nodes. A node without a lease no longer owns anything. A
// node that is proved dead, or has had no lease for a long time, is declared dead and its sessions
// are removed. If it was only paused, it finds out and starts a new incarnation.
//
// It is not safe for concurrent use.
type Judge struct {
	self       string
	ttl        time.Duration
	nodes      map[string]*nodeStatus // by incarnation
	graceUntil time.Time              // missing leases are ignored until then
	lastCheck  time.Time              // zero: none yet
}

type nodeStatus struct {
	watched       time.Time // when it was last watched
	inRedis       bool      // seen in Redis, not only in the gossip
	known         bool      // Redis had a lease for it, possibly expired
	everLeased    bool      // like known, but never reset
	missing       time.Time // when its lease went missing; zero if it has one
	expired       bool      // the lease has been missing long enough
	proved        bool      // proved dead
	provedAt      time.Time
	tombstoned    bool
	notifiedAt    time.Time // when it was last notified of its tombstone
	tombstoneLost bool      // tombstoned, but Redis has its lease and no tombstone
}

const (
	// unwatchedTTL is how long an unwatched node is remembered.
	unwatchedTTL = 10 * time.Minute
	// declareDeadAfter is how many TTLs a node may go without a lease before it is declared dead.
	// It is long enough for a node that paused or lost Redis to keep its sockets.
	declareDeadAfter = 3
	// checksPerTTL is the number of checks per TTL while a lease is missing. minMissingChecks is for
	// how many checks it must stay missing. That is longer than the renewal interval, because a
	// Redis that lost its last writes may lack a lease briefly.
	checksPerTTL     = 20
	minMissingChecks = 4
)

// NewJudge returns the judge of the incarnation self.
func NewJudge(self string, ttl time.Duration) *Judge {
	return &Judge{self: self, ttl: ttl, nodes: map[string]*nodeStatus{}}
}

// Watch tracks a node and reports whether it is new. inRedis means that it appears in Redis. Until it
// does, it is not declared dead.
func (j *Judge) Watch(incarnation string, inRedis bool, now time.Time) (added bool) {
	if incarnation == "" || incarnation == j.self {
		return false
	}
	p := j.nodes[incarnation]
	if added = p == nil; added {
		p = &nodeStatus{}
		j.nodes[incarnation] = p
	}
	p.watched = now
	p.inRedis = p.inRedis || inRedis
	return added
}

// MarkLeased records that a watched node has a lease in Redis.
func (j *Judge) MarkLeased(incarnation string) {
	if p := j.nodes[incarnation]; p != nil {
		p.everLeased = true
	}
}

// Prove records that a watched node is proved dead, and reports whether that was not known before.
func (j *Judge) Prove(incarnation string, now time.Time) bool {
	p := j.nodes[incarnation]
	if p == nil || p.proved {
		return false
	}
	p.proved, p.provedAt = true, now
	return !p.tombstoned
}

// Leased reports whether a node has ever been seen with a lease in Redis.
func (j *Judge) Leased(incarnation string) bool {
	p := j.nodes[incarnation]
	return p != nil && p.everLeased
}

// Dead reports whether a node cannot own anything: it is dead, or has no lease.
func (j *Judge) Dead(incarnation string) bool {
	p := j.nodes[incarnation]
	return p != nil && (p.proved || p.tombstoned || p.expired)
}

// deadSince returns when a dead node lost its lease or was proved dead, whichever came first.
func (j *Judge) deadSince(incarnation string, now time.Time) time.Time {
	p := j.nodes[incarnation]
	switch {
	case p != nil && !p.missing.IsZero() && (!p.proved || p.missing.Before(p.provedAt)):
		return p.missing
	case p != nil && p.proved:
		return p.provedAt
	}
	return now
}

// Living lists the other nodes that have a lease.
func (j *Judge) Living() []string {
	return j.notKnownDead(func(p *nodeStatus) bool { return p.known && p.missing.IsZero() })
}

// Expired lists the nodes that have had a lease and lost it, but are not known to be dead.
func (j *Judge) Expired() []string {
	return j.notKnownDead(func(p *nodeStatus) bool { return p.everLeased && p.expired })
}

// notKnownDead lists the nodes that match and are not known to be dead.
func (j *Judge) notKnownDead(matches func(*nodeStatus) bool) (list []string) {
	for id, p := range j.nodes {
		if matches(p) && !p.proved && !p.tombstoned {
			list = append(list, id)
		}
	}
	return list
}

// Tombstoned reports whether a node's sessions must be removed.
func (j *Judge) Tombstoned(incarnation string) bool {
	p := j.nodes[incarnation]
	return p != nil && p.tombstoned
}

// Suspects reports whether any node's liveness is unclear, and whether a node may have no lease in
// Redis at all, which only a full read can show.
func (j *Judge) Suspects() (any, absent bool) {
	for _, p := range j.nodes {
		if p.expired || p.proved || p.tombstoned {
			continue
		}
		any = any || !p.known || !p.missing.IsZero()
		absent = absent || !p.known
	}
	return any, absent
}

// inGracePeriod reports whether missing leases are currently inconclusive.
func (j *Judge) inGracePeriod(now time.Time) bool {
	return now.Before(j.graceUntil)
}

// Failed records that Redis could not be queried.
func (j *Judge) Failed(now time.Time) {
	j.graceUntil = now.Add(j.ttl)
}

// IsGap reports whether two readings are so far apart that this node or Redis must have been
// unavailable.
func (j *Judge) IsGap(from, to time.Time) bool { return to.Sub(from) > j.ttl/2 }

// Changes is what a reading has revealed.
type Changes struct {
	Changed    bool // the set of nodes that may own partitions
	Suspected  bool // the next reading should come sooner
	Tombstoned bool // another node has declared a node dead
}

// Read updates every node's state from a reading.
func (j *Judge) Read(s Reading, now time.Time) (c Changes) {
	for id := range s.Scores {
		if s.All && !strings.HasPrefix(id, TombstonePrefix) && j.Watch(id, true, now) {
			c.Suspected = true
		}
	}
	if s.RolledBack || !j.lastCheck.IsZero() && j.IsGap(j.lastCheck, s.At) {
		// Redis has lost this node's lease, or Redis or this node was unavailable. All leases may
		// be missing, so give live nodes time to renew.
		j.graceUntil = now.Add(j.ttl)
	}
	j.lastCheck = s.At
	blind := j.inGracePeriod(now)
	for id, p := range j.nodes {
		if now.Sub(p.watched) > unwatchedTTL {
			delete(j.nodes, id)
			continue
		}
		gone := s.Tombstoned(id)
		if gone && !p.tombstoned {
			p.tombstoned, c.Tombstoned = true, true
		}
		score, listed := s.Scores[id]
		if p.tombstoned {
			// If Redis has lost the tombstone, a paused node would not learn that its sessions were
			// removed.
			p.tombstoneLost = listed && !gone
			continue
		}
		leased := p.known
		if listed || s.All {
			p.known = listed
			leased = score > s.Now
		}
		if listed && !p.everLeased {
			p.everLeased, p.inRedis, c.Changed = true, true, true
		}
		was := p.expired
		switch {
		case leased:
			p.missing, p.expired = time.Time{}, false
		case blind || !p.known && !s.All:
		case p.missing.IsZero():
			p.missing, c.Suspected = now, true
		default:
			p.expired = now.Sub(p.missing) >= minMissingChecks*j.ttl/checksPerTTL
		}
		c.Changed = c.Changed || was != p.expired
	}
	c.Changed = c.Changed || c.Tombstoned
	return c
}

// Death is a node that needs a tombstone.
type Death struct {
	Incarnation string
	Proved      bool // even if it has a lease
}

// Deaths lists, in order, the nodes that are proved dead or have had no lease for a long time.
func (j *Judge) Deaths(now time.Time) (due []Death) {
	for id, p := range j.nodes {
		long := !p.missing.IsZero() && now.Sub(p.missing) > declareDeadAfter*j.ttl && !j.inGracePeriod(now)
		if !p.tombstoned && p.inRedis && (p.proved || long) || p.tombstoneLost {
			due = append(due, Death{id, p.proved || p.tombstoneLost})
		}
	}
	slices.SortFunc(due, func(a, b Death) int { return strings.Compare(a.Incarnation, b.Incarnation) })
	return due
}

// Declared records that a node's tombstone has been written. The decision is final.
func (j *Judge) Declared(incarnation string) {
	if p := j.nodes[incarnation]; p != nil {
		p.tombstoned, p.tombstoneLost = true, false
	}
}

// Notify returns the nodes to notify now that they were declared dead, each at most once per TTL.
func (j *Judge) Notify(now time.Time) (due []string) {
	for id, p := range j.nodes {
		if p.tombstoned && now.Sub(p.notifiedAt) > j.ttl {
			p.notifiedAt = now
			due = append(due, id)
		}
	}
	return due
}
