package lease

import (
	"context"
	"strings"
	"sync"
	"time"

	"github.com/weftsync/weft/cluster/internal/pace"
	"github.com/weftsync/weft/room/journal"
)

// Liveness is a node's view of the other nodes. A node without a lease no longer owns anything. A
// node that is proved dead, or has had no lease for a long time, is declared dead and its sessions
// are removed. If it was only paused, it finds out and starts a new incarnation.
type Liveness struct {
	Config

	looks     chan looked   // the latest reading, until it is judged
	suspected chan struct{} // signals that a node's liveness is in doubt

	mu         sync.Mutex
	pulses     map[string]*pulse // by incarnation
	blindUntil time.Time         // missing leases are ignored until then
	lastLook   time.Time         // zero: none yet
	unjudged   bool              // a full reading was replaced before it was judged
}

type pulse struct {
	watched    time.Time // when it was last watched
	named      bool      // seen in Redis, not only in the gossip
	known      bool      // Redis had a lease for it, possibly expired
	met        bool      // like known, but never reset
	missing    time.Time // when its lease went missing; zero if it has one
	expired    bool      // the lease has been missing long enough
	proved     bool      // proved dead
	provedAt   time.Time
	tombstoned bool
	notifiedAt time.Time // when it was last notified of its tombstone
	risen      bool      // tombstoned, but Redis has its lease and no tombstone
}

const (
	// forgetUnwatched is how long an unwatched node is remembered.
	forgetUnwatched = 10 * time.Minute
	// declareDeadAfter is how many TTLs a node may go without a lease before it is declared dead.
	// It is long enough for a node that paused or lost Redis to keep its sockets.
	declareDeadAfter = 3
	// looksPerLease is the number of checks per TTL while a lease is missing. missingLooks is for
	// how many checks it must stay missing. That is longer than the renewal interval, because a
	// Redis that lost its last writes may lack a lease briefly.
	looksPerLease = 20
	missingLooks  = 4
	// maxTombstones is how many recently dead nodes are remembered.
	maxTombstones = 200
)

func newLiveness(c Config) *Liveness {
	return &Liveness{Config: c, looks: make(chan looked, 1), suspected: make(chan struct{}, 1), pulses: map[string]*pulse{}}
}

// Watch tracks the liveness of a node that appears in Redis: in a lease, as an owner, or in a log.
func (l *Liveness) Watch(incarnation string) { l.watch(incarnation, true) }

// WatchGossiped is like Watch for a node known from the gossip. Such a node could be forged, so it
// is not declared dead until it appears in Redis. Redis keeps few tombstones, and forged ones would
// push out real ones.
func (l *Liveness) WatchGossiped(incarnation string) { l.watch(incarnation, false) }

func (l *Liveness) watch(incarnation string, named bool) {
	if incarnation == "" || incarnation == l.ID {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.pulses[incarnation]
	if p == nil {
		p = &pulse{}
		l.pulses[incarnation] = p
		l.suspect()
	}
	p.watched = time.Now()
	p.named = p.named || named
}

// Meet loads the nodes that have a lease, so that a node that has just joined the gossip knows
// which members to trust.
func (l *Liveness) Meet(ctx context.Context) error {
	ids, err := l.Control.ZRange(ctx, l.Keys.Leases(), 0, -1).Result()
	if err != nil {
		return err
	}
	for _, id := range ids {
		if id == l.ID || strings.HasPrefix(id, tombstone) {
			continue
		}
		l.Watch(id)
		l.mu.Lock()
		l.pulses[id].met = true
		l.mu.Unlock()
	}
	return nil
}

// Leased reports whether a node has ever been seen with a lease in Redis.
func (l *Liveness) Leased(incarnation string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.pulses[incarnation]
	return p != nil && p.met
}

// prove records that a node is proved dead.
func (l *Liveness) prove(incarnation string) {
	l.Watch(incarnation)
	l.mu.Lock()
	p := l.pulses[incarnation]
	known := p == nil || p.proved || p.tombstoned
	if p != nil && !p.proved {
		p.proved, p.provedAt = true, time.Now()
	}
	l.mu.Unlock()
	if !known {
		l.Counts.ProvedDead.Add(1)
		l.Logger.Warn("a node has died", "peer", incarnation)
	}
}

// Dead reports whether a node cannot own anything: it is dead, or has no lease.
func (l *Liveness) Dead(incarnation string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.pulses[incarnation]
	return p != nil && (p.proved || p.tombstoned || p.expired)
}

// DeadSince returns when a dead node lost its lease or was proved dead, whichever came first.
func (l *Liveness) DeadSince(incarnation string) time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.pulses[incarnation]
	switch {
	case p != nil && !p.missing.IsZero() && (!p.proved || p.missing.Before(p.provedAt)):
		return p.missing
	case p != nil && p.proved:
		return p.provedAt
	}
	return time.Now()
}

// Living lists the other nodes that have a lease.
func (l *Liveness) Living() (list []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for id, p := range l.pulses {
		if p.known && p.missing.IsZero() && !p.proved && !p.tombstoned {
			list = append(list, id)
		}
	}
	return list
}

// Tombstoned reports whether a node's sessions must be removed.
func (l *Liveness) Tombstoned(incarnation string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.pulses[incarnation]
	return p != nil && p.tombstoned
}

// suspects reports whether any node's liveness is in doubt, and whether a node may have no lease in
// Redis at all, which only a full read can show.
func (l *Liveness) suspects() (any, absent bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	absent = l.unjudged
	for _, p := range l.pulses {
		if p.expired || p.proved || p.tombstoned {
			continue
		}
		any = any || !p.known || !p.missing.IsZero()
		absent = absent || !p.known
	}
	return any, absent
}

// suspect brings the next check forward.
func (l *Liveness) suspect() {
	pace.Wake(l.suspected)
}

// Blind reports whether missing leases are currently inconclusive.
func (l *Liveness) Blind() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return time.Now().Before(l.blindUntil)
}

// blinded records that Redis could not be queried.
func (l *Liveness) blinded() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.blindUntil = time.Now().Add(l.TTL)
}

// seen queues a renewal's reading. If the previous reading has not been judged yet, the new one
// stands for both.
func (l *Liveness) seen(s looked) {
	l.mu.Lock()
	defer l.mu.Unlock()
	select {
	case old := <-l.looks:
		s.forgot = s.forgot || old.forgot || l.tooLong(old.at, s.at)
		l.unjudged = l.unjudged || old.all
	default:
	}
	if s.all {
		l.unjudged = false
	}
	l.looks <- s // cannot block: there is no other sender
}

// tooLong reports whether two readings are so far apart that this node or Redis must have been
// unavailable.
func (l *Liveness) tooLong(from, to time.Time) bool { return to.Sub(from) > l.TTL/2 }

// Run monitors the other nodes until ctx is done. deaths delivers incarnations that are proved
// dead.
func (l *Liveness) Run(ctx context.Context, deaths <-chan string) {
	for {
		changed := false
		select {
		case <-ctx.Done():
			return
		case dead := <-deaths:
			l.prove(dead)
			changed = true
		case s := <-l.looks:
			changed = l.judge(s, time.Now())
		}
		if changed {
			l.Owner.WakeUp()
		}
		l.declareDead(ctx)
		l.notifyDead()
	}
}

// notifyDead notifies nodes that were declared dead but are still running. A node that cannot reach
// Redis would otherwise keep its clients waiting while other nodes have their rooms.
func (l *Liveness) notifyDead() {
	var due []string
	l.mu.Lock()
	for id, p := range l.pulses {
		if p.tombstoned && time.Since(p.notifiedAt) > l.TTL {
			p.notifiedAt = time.Now()
			due = append(due, id)
		}
	}
	l.mu.Unlock()
	for _, id := range due {
		l.NotifyDead(id)
	}
}

// judge updates every node's state from a reading and reports whether anything changed.
func (l *Liveness) judge(s looked, now time.Time) (changed bool) {
	ttl := l.TTL
	for id := range s.scores {
		if !strings.HasPrefix(id, tombstone) && s.all {
			l.Watch(id)
		}
	}
	l.mu.Lock()
	if s.forgot || !l.lastLook.IsZero() && l.tooLong(l.lastLook, s.at) {
		// Redis has lost this node's lease, or Redis or this node was unavailable. All leases may
		// be missing, so give live nodes time to renew.
		l.blindUntil = now.Add(ttl)
	}
	l.lastLook = s.at
	blind := now.Before(l.blindUntil)
	missing, entombed := false, false
	for id, p := range l.pulses {
		if now.Sub(p.watched) > forgetUnwatched {
			delete(l.pulses, id)
			continue
		}
		_, gone := s.scores[tombstone+id]
		if gone && !p.tombstoned {
			p.tombstoned, entombed = true, true
		}
		score, listed := s.scores[id]
		if p.tombstoned {
			// If Redis has lost the tombstone, a paused node would not learn that its sessions were
			// removed.
			p.risen = listed && !gone
			continue
		}
		leased := p.known
		if listed || s.all {
			p.known = listed
			leased = score > s.now
		}
		if listed && !p.met {
			p.met, p.named, changed = true, true, true
		}
		was := p.expired
		switch {
		case leased:
			p.missing, p.expired = time.Time{}, false
		case blind || !p.known && !s.all:
		case p.missing.IsZero():
			p.missing, missing = now, true
		default:
			p.expired = now.Sub(p.missing) >= missingLooks*ttl/looksPerLease
		}
		changed = changed || was != p.expired
	}
	l.mu.Unlock()
	if missing {
		l.suspect()
	}
	if entombed {
		l.Owner.WakeAll()
	}
	return changed || entombed
}

// declareDead tombstones the nodes that are proved dead or have had no lease for a long time. The
// decision is final.
func (l *Liveness) declareDead(ctx context.Context) {
	due := map[string]bool{} // true if proved dead
	l.mu.Lock()
	now := time.Now()
	for id, p := range l.pulses {
		long := !p.missing.IsZero() && now.Sub(p.missing) > declareDeadAfter*l.TTL && !now.Before(l.blindUntil)
		if !p.tombstoned && p.named && (p.proved || long) || p.risen {
			due[id] = p.proved || p.risen
		}
	}
	l.mu.Unlock()
	for id, proved := range due {
		if tombstoned, err := l.writeTombstone(ctx, id, proved); err != nil || !tombstoned {
			continue // retried after the next reading, unless that shows the tombstone
		}
		l.Counts.DeclaredDead.Add(1)
		l.Logger.Warn("a node was declared dead; its sessions are being removed", "peer", id)
		l.Journal.Note(journal.Entry{Kind: journal.Node, Cause: "died", Subject: id})
		l.mu.Lock()
		if p := l.pulses[id]; p != nil {
			p.tombstoned, p.risen = true, false
		}
		l.mu.Unlock()
		l.Owner.WakeAll()
		l.Owner.WakeUp()
	}
}
