// Package lease ensures that one single node or one cluster at a time writes an archive, and detects a rollback of the
// store, as after a failover or a restore. It reads no documents and writes no rooms.
//
// The lease record names the holder by a random token. The lease has no expiry, so an idle holder writes nothing.
// Instead, a contender writes a liveness probe (probe.go), and takes the lease if no answer comes in time (acquire.go).
// The former holder is fenced when it next confirms the record, before a write or periodically (lease.go). A node that
// waits for the lease watches the holder without disturbing it (vacancy.go).
//
// A rollback shows as a lower term in the record, or as the loss of the holder's latest write (rollback.go).
package lease

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/storage/writebehind"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store/archive/internal/format"
	"github.com/weftsync/weft/store/archive/internal/objects"
)

// Package archive exports and documents these errors.
var (
	ErrFenced = errors.New("this node no longer holds the archive")
	ErrClosed = errors.New("the archive is closed")
	ErrHeld   = errors.New("a running node holds the archive")
)

const (
	pollInterval        = 2 * time.Second
	maintenanceInterval = 5 * time.Minute
)

// Heads is the lease's read-only view of the rooms. ReadHead returns nil for a room without a head.
type Heads interface {
	ReadHead(ctx context.Context, id string) (*format.Head, error)
	IDs(ctx context.Context, o room.ListOptions) ([]string, error)
}

// Config configures a [Lease]. The functions after Maintain may be nil.
type Config struct {
	Store *objects.Store
	Heads Heads
	Claim writebehind.Claim // Claim.Cluster is nil for a single node
	// Yield makes a single node fail with [ErrHeld] where it would ask for a handover.
	Yield bool
	// Maintain is called every few minutes while the lease is held. In a cluster, only the leader calls it.
	Maintain func(ctx context.Context, now time.Time) error
	// RewriteMetadata rewrites shared metadata such as revocations, because rollback detection checks only room heads.
	// It is called after a rollback, before Maintain, and before the lease is released.
	RewriteMetadata func(context.Context) error
	OnHandover      func(successor string) // if nil, a successor's probe gets no answer and this node is fenced
	OnFenced        func(error)
	OnRollback      func()
}

// Lease is a node's right to write the rooms, alone or as part of a cluster. It is safe for concurrent use.
type Lease struct {
	config Config
	stop   context.CancelFunc
	tasks  sync.WaitGroup

	stopAnswering func()     // ends the answers to probes, and waits for them
	handingOver   sync.Mutex // held during OnHandover

	mu        sync.Mutex
	record    format.LeaseRecord // the last record that named this node
	previous  format.LeaseRecord // the record that this node replaced; zero if it joined its cluster's lease
	confirmed time.Time          // when the read of that record began
	lost      error              // why the lease is no longer held, or nil
	highWater writeMark          // the latest write that was known at the last rollback check
	latest    writeMark          // the latest write of this node
	rewrite   writeMark          // the latest known head of highWater's room
	rollbacks int64
}

// Start begins to answer probes, poll the store and run maintenance in the background, until [Lease.Close].
func (l *Lease) Start(ctx context.Context) {
	l.stopAnswering = l.answerProbes(context.WithoutCancel(ctx))
	ctx, l.stop = context.WithCancel(context.WithoutCancel(ctx))
	l.tasks.Go(func() { l.poll(ctx) })
	l.tasks.Go(func() { every(ctx, maintenanceInterval, l.maintain) })
}

// every calls do after each interval until ctx ends.
func every(ctx context.Context, interval time.Duration, do func(context.Context)) {
	for flow.Sleep(ctx, interval, nil) {
		limited, cancel := context.WithTimeout(ctx, max(interval, 2*probeTimeout))
		do(limited)
		cancel()
	}
}

// State returns the last lease record that named this node, and an error if the lease is lost. It does no I/O.
func (l *Lease) State() (format.LeaseRecord, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.record, l.lost
}

// Previous returns the record of the holder before this one. It does no I/O.
func (l *Lease) Previous() format.LeaseRecord {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.previous
}

// SetLog records where this node keeps its write-ahead log.
func (l *Lease) SetLog(ctx context.Context, place string) error {
	err := updateRecord(ctx, l.config.Store, func(rec *format.LeaseRecord, _ format.Tag) error {
		if known, _ := l.State(); rec.Token() != known.Token() {
			return ErrFenced
		}
		rec.Log = place
		return nil
	})
	if err == nil {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.record.Log = place
	}
	return err
}

// announce publishes the token within the cluster, so that its other nodes recognize the lease as their own.
func (l *Lease) announce(ctx context.Context) error {
	rec, lost := l.State()
	if l.config.Claim.Cluster == nil || lost != nil {
		return nil
	}
	return l.config.Claim.Cluster.Announce(ctx, rec.Token())
}

// poll detects a takeover, a rollback or an outage while the node is idle. It drops errors, as [objects.Store.Faults],
// loads and writes report them.
func (l *Lease) poll(ctx context.Context) {
	var checked time.Time
	var rewritten int64 // the count of rollbacks at the last rewrite of the metadata
	every(ctx, pollInterval, func(ctx context.Context) {
		switch rec, lost := l.State(); {
		case lost != nil && l.config.Claim.Cluster != nil: // a cluster's rooms are safe in Redis, so it waits for the other holder to go
			_ = l.acquire(ctx, rec.Token())
		case lost != nil:
		case time.Since(checked) >= l.checkInterval():
			checked = time.Now()
			_ = l.checkRollback(ctx)
		default:
			_ = l.Confirm(ctx)
		}
		if n := l.Rollbacks().Count; n > rewritten && l.rewriteMetadata(ctx) == nil {
			rewritten = n
		}
		_ = l.announce(ctx)
		l.config.Store.RecheckSpace(ctx)
	})
}

func (l *Lease) rewriteMetadata(ctx context.Context) error {
	if l.config.RewriteMetadata == nil {
		return nil
	}
	return l.config.RewriteMetadata(ctx)
}

func (l *Lease) maintain(ctx context.Context) {
	if _, lost := l.State(); lost != nil || l.config.Claim.Cluster != nil && !l.config.Claim.Cluster.Leads() {
		return
	}
	if err := errors.Join(l.rewriteMetadata(ctx), l.config.Maintain(ctx, time.Now())); err != nil && !errors.Is(err, context.Canceled) {
		l.config.Store.Log.Warn("the archive's maintenance did not finish; it will be retried", "error", err)
	}
}

// Confirm reads the lease record, and fails unless the record still names this node. If the record itself was rolled
// back, Confirm restores it.
func (l *Lease) Confirm(ctx context.Context) error { return l.confirm(ctx, writeMark{}) }

// ConfirmCached is [Lease.Confirm], but skips the read if the last confirmation is more recent than a probe's timeout.
// No contender can have taken over since, unless this node has failed to answer a probe.
func (l *Lease) ConfirmCached(ctx context.Context) error {
	l.mu.Lock()
	recent := l.lost == nil && time.Since(l.confirmed) < probeTimeout-answerInterval
	l.mu.Unlock()
	if recent {
		return nil
	}
	return l.Confirm(ctx)
}

// confirm implements [Lease.Confirm]. missed is zero, or a write that the store has lost. In that case confirm records
// a rollback, unless the lease record already has a rollback that explains the loss.
func (l *Lease) confirm(ctx context.Context, missed writeMark) error {
	return objects.Retry(func() error {
		began := time.Now()
		known, lost := l.State()
		if lost != nil {
			return lost
		}
		rec, tag, err := l.config.Store.ReadLeaseRecord(ctx)
		if ctx.Err() == nil || time.Since(began) >= pollInterval { // a caller that gives up early says nothing about the store
			l.config.Store.NoteRead(began, err)
		}
		if err != nil {
			return err
		}
		older := rec.Term < known.Term
		if !older && rec.Token() != known.Token() {
			return l.handleTakeover(ctx, known, rec)
		}
		if older || missed.Saved > rec.WentBack {
			rec.Cluster, rec.Holder, rec.ClusterToken = known.Cluster, known.Holder, known.ClusterToken
			rec.Log = known.Log
			rec.Term, rec.WentBack = max(rec.Term, known.Term)+1, max(meta.Clock(time.Now()), missed.Saved, known.WentBack+1)
			if err := l.config.Store.PutLeaseRecord(ctx, rec, tag); err != nil {
				return err
			}
		}
		l.accept(rec, began)
		return nil
	})
}

// accept remembers a record that names this node, and reports any new rollback in it. began is when its read began.
func (l *Lease) accept(rec format.LeaseRecord, began time.Time) {
	l.mu.Lock()
	was := l.record
	if rec.Term >= was.Term || l.lost != nil { // a lower term means that a later read has finished first
		l.record, l.confirmed, l.lost = rec, began, nil
	}
	wentBack := was.ID != "" && l.record.WentBack > was.WentBack
	if wentBack {
		l.rollbacks++
	}
	l.mu.Unlock()
	if wentBack {
		l.config.Store.Log.Error("the archive went back in time, as after a failover or a restore; rooms in use are written again, and pages supply what the others lack; "+
			"repeat the erasures and deletions made since, see docs/recovery.md#the-archive-went-back-in-time", "store", l.config.Store.Location)
		if l.config.OnRollback != nil {
			l.config.OnRollback()
		}
	}
}

// handleTakeover handles a record with a foreign token. It fences this node, unless its own cluster wrote the record.
func (l *Lease) handleTakeover(ctx context.Context, known, rec format.LeaseRecord) error {
	if c := l.config.Claim.Cluster; c != nil && rec.Holder.Kind == format.KindCluster {
		// A node that believed that it was the cluster's last may have released the lease, and a peer may have acquired
		// it.
		ours, err := c.Shows(ctx, rec.Token())
		if err != nil {
			return err
		} else if ours || rec.Token() == "" {
			return l.acquire(ctx, known.Token())
		}
	}
	what := "was released"
	switch rec.Holder.Kind {
	case format.KindCluster:
		what = "was taken over by a cluster"
	case format.KindNode:
		what = fmt.Sprintf("was taken over by the node %q", rec.Holder.Name)
	}
	err := fmt.Errorf("%w: %s %s; an archive serves one single node or one cluster", ErrFenced, l.config.Store.Location, what)
	l.mu.Lock()
	first := l.lost == nil
	l.lost = err
	l.mu.Unlock()
	if first && l.config.OnFenced != nil {
		l.config.OnFenced(err)
	}
	return err
}

// Close stops the background work. With release it also frees the lease, so that the next holder need not probe, and a
// single node knows that nothing was lost. Close may be called again.
func (l *Lease) Close(ctx context.Context, release bool) error {
	if l.config.Claim.Cluster != nil { // an answer would invite a starting peer to join a lease that is about to end
		l.stopAnswering()
	}
	defer l.stopAnswering() // a successor must not mistake a slow release for a crash
	l.stop()
	l.tasks.Wait()
	if _, lost := l.State(); !release || lost != nil {
		return nil
	}
	if err := cmp.Or(l.checkRollback(ctx), l.rewriteMetadata(ctx)); errors.Is(err, ErrFenced) {
		return nil
	} else if err != nil { // a clean release could hide a rollback from the next holder
		return err
	}
	err := updateRecord(ctx, l.config.Store, func(rec *format.LeaseRecord, _ format.Tag) error {
		if known, _ := l.State(); rec.Token() == known.Token() {
			rec.Holder.Token, rec.ClusterToken = "", ""
		}
		return nil
	})
	if err == nil {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.lost = ErrClosed
	}
	return err
}
