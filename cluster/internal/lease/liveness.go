package lease

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/weftsync/weft/cluster/internal/liveness"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/observe/journal"
)

// Liveness connects a [liveness.Judge] to Redis and to the rest of the node. It is safe for
// concurrent use.
type Liveness struct {
	Config

	readings  chan liveness.Reading // the latest reading, until it is judged
	suspected chan struct{}         // signals that a node's liveness is in doubt

	mu       sync.Mutex
	judge    *liveness.Judge
	unjudged bool // a full reading was replaced before it was judged
}

// maxTombstones is how many recently dead nodes are remembered.
const maxTombstones = 200

func newLiveness(c Config) *Liveness {
	return &Liveness{Config: c, readings: make(chan liveness.Reading, 1), suspected: make(chan struct{}, 1), judge: liveness.NewJudge(c.ID, c.TTL)}
}

// Watch tracks the liveness of a node that appears in Redis: in a lease, as an owner, or in a log.
func (l *Liveness) Watch(incarnation string) { l.watch(incarnation, true) }

// WatchGossiped is like Watch for a node known from the gossip. Such a node could be forged, so it
// is not declared dead until it appears in Redis. Redis keeps few tombstones, and forged ones would
// push out real ones.
func (l *Liveness) WatchGossiped(incarnation string) { l.watch(incarnation, false) }

func (l *Liveness) watch(incarnation string, named bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.judge.Watch(incarnation, named, time.Now()) {
		l.suspect()
	}
}

// LoadHolders loads the nodes that have a lease, so that a node that has just joined the gossip knows
// which members to trust.
func (l *Liveness) LoadHolders(ctx context.Context) error {
	ids, err := l.Holders(ctx)
	for _, id := range ids {
		l.Watch(id)
		l.mu.Lock()
		l.judge.MarkLeased(id)
		l.mu.Unlock()
	}
	return err
}

// Holders asks Redis which other nodes have a lease. [Liveness.Living] learns that only later.
func (l *Liveness) Holders(ctx context.Context) ([]string, error) {
	ids, err := l.Control.ZRange(ctx, l.Keys.Leases(), 0, -1).Result()
	return slices.DeleteFunc(ids, func(id string) bool { return id == l.ID || strings.HasPrefix(id, tombstone) }), err
}

// Leased reports whether a node has ever been seen with a lease in Redis.
func (l *Liveness) Leased(incarnation string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.judge.Leased(incarnation)
}

// prove records that a node is proved dead.
func (l *Liveness) prove(incarnation string) {
	l.Watch(incarnation)
	l.mu.Lock()
	news := l.judge.Prove(incarnation, time.Now())
	l.mu.Unlock()
	if news {
		l.Counts.ProvedDead.Add(1)
		l.Logger.Warn("a node has died", "peer", incarnation)
	}
}

// Dead reports whether a node cannot own anything: it is dead, or has no lease.
func (l *Liveness) Dead(incarnation string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.judge.Dead(incarnation)
}

// Claim decides whether to claim a partition; see [liveness.Judge.Claim].
func (l *Liveness) Claim(r liveness.Record, wanted bool) liveness.Claim {
	l.mu.Lock()
	defer l.mu.Unlock()
	c := l.judge.Claim(r, wanted, time.Now())
	if c.Suspected {
		l.suspect()
	}
	return c
}

// Living lists the other nodes that have a lease.
func (l *Liveness) Living() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.judge.Living()
}

// Running lists the other nodes that have had a lease and are not known to be dead.
func (l *Liveness) Running() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.judge.Running()
}

// Tombstoned reports whether a node's sessions must be removed.
func (l *Liveness) Tombstoned(incarnation string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.judge.Tombstoned(incarnation)
}

// suspects reports whether any node's liveness is in doubt, and whether a node may have no lease in
// Redis at all, which only a full read can show.
func (l *Liveness) suspects() (any, absent bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	any, absent = l.judge.Suspects()
	return any, absent || l.unjudged
}

// suspect brings the next check forward.
func (l *Liveness) suspect() {
	flow.Wake(l.suspected)
}

// recordReadFailure records that Redis could not be queried.
func (l *Liveness) recordReadFailure() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.judge.Failed(time.Now())
}

// seen queues a renewal's reading. If the previous reading has not been judged yet, the new one
// stands for both.
func (l *Liveness) seen(s liveness.Reading) {
	l.mu.Lock()
	defer l.mu.Unlock()
	select {
	case old := <-l.readings:
		s.RolledBack = s.RolledBack || old.RolledBack || l.judge.IsGap(old.At, s.At)
		l.unjudged = l.unjudged || old.All
	default:
	}
	if s.All {
		l.unjudged = false
	}
	l.readings <- s // cannot block: there is no other sender
}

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
		case s := <-l.readings:
			changed = l.read(s, time.Now())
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
	l.mu.Lock()
	due := l.judge.Notify(time.Now())
	l.mu.Unlock()
	for _, id := range due {
		l.NotifyDead(id)
	}
}

// read updates every node's state from a reading and reports whether anything changed.
func (l *Liveness) read(s liveness.Reading, now time.Time) (changed bool) {
	l.mu.Lock()
	before := l.judge.Expired()
	c := l.judge.Read(s, now)
	expired := l.judge.Expired()
	l.mu.Unlock()
	for _, id := range expired {
		if !slices.Contains(before, id) { // a node that hangs cannot report that itself
			l.Journal.Note(journal.Entry{Kind: journal.Node, Cause: "lease expired", Subject: id})
		}
	}
	if c.Suspected {
		l.suspect()
	}
	if c.Tombstoned {
		l.Owner.WakeAll()
	}
	return c.Changed
}

// declareDead tombstones the nodes that are proved dead or have had no lease for a long time. The
// decision is final.
func (l *Liveness) declareDead(ctx context.Context) {
	l.mu.Lock()
	due := l.judge.Deaths(time.Now())
	l.mu.Unlock()
	for _, death := range due {
		id := death.Incarnation
		if tombstoned, err := l.writeTombstone(ctx, id, death.Proved); err != nil || !tombstoned {
			continue // retried after the next reading, unless that shows the tombstone
		}
		l.Counts.DeclaredDead.Add(1)
		l.Logger.Warn("a node was declared dead; its sessions are being removed", "peer", id)
		l.Journal.Note(journal.Entry{Kind: journal.Node, Cause: "died", Subject: id})
		l.mu.Lock()
		l.judge.Declared(id)
		l.mu.Unlock()
		l.Owner.WakeAll()
		l.Owner.WakeUp()
	}
}
