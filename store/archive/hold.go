package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/writebehind"
	"github.com/weftsync/weft/room"
)

// hold is a node's right to write the rooms, whether it is single or one of a cluster. It answers knocks,
// notices a takeover and a store that went back in time (witness.go), and does the archive's upkeep. It is
// safe for concurrent use.
type hold struct {
	archive *Archive
	claim   writebehind.Claim
	on      holdEvents
	stop    context.CancelFunc
	tasks   sync.WaitGroup

	mu        sync.Mutex
	marker    marker    // as it was when it last named this node
	confirmed time.Time // when the read of it began
	lost      error     // why it no longer does
	witness   witness   // the latest write that was known when the store was last checked
	latest    witness   // the latest write of this node
	rollbacks int64
}

// holdEvents are a single node's callbacks. Any may be nil.
type holdEvents struct {
	asked    func(successor string) // without it, a successor gets no answer and fences the node
	fenced   func(error)
	wentBack func()
	// mend writes again what belongs to no room, which no witness covers. It is called after a rollback,
	// with the upkeep, and before the hold lets go.
	mend func(context.Context) error
}

const (
	pollEvery = 2 * time.Second
	tendEvery = 5 * time.Minute
)

// Hold takes the archive for a node of a cluster. Package cluster calls it; other programs cannot.
func (a *Archive) Hold(ctx context.Context, c writebehind.Claim) (*hold, error) {
	if err := a.checkConditions(ctx); err != nil {
		return nil, err
	}
	h, err := a.newHold(ctx, c, holdEvents{})
	if err == nil {
		h.start(ctx)
	}
	return h, err
}

func (a *Archive) newHold(ctx context.Context, c writebehind.Claim, on holdEvents) (*hold, error) {
	w, err := sharedWitness(ctx, c)
	if err != nil {
		return nil, err
	}
	h := &hold{archive: a, claim: c, on: on, stop: func() {}, witness: w}
	return h, h.take(ctx, randomName())
}

func (h *hold) start(ctx context.Context) {
	ctx, h.stop = context.WithCancel(context.WithoutCancel(ctx))
	h.tasks.Go(func() { every(ctx, answerEvery, h.answer) })
	h.tasks.Go(func() { h.poll(ctx) })
	h.tasks.Go(func() { every(ctx, tendEvery, h.tend) })
}

// every calls do after each interval until ctx ends.
func every(ctx context.Context, interval time.Duration, do func(context.Context)) {
	for flow.Sleep(ctx, interval, nil) {
		limited, cancel := context.WithTimeout(ctx, max(interval, 2*patience))
		do(limited)
		cancel()
	}
}

func (h *hold) take(ctx context.Context, token string) error {
	began := time.Now()
	m, err := h.archive.take(ctx, h.claim, token)
	if err == nil {
		h.accept(m, began)
		err = h.announce(ctx)
	}
	return err
}

// state returns the marker as it was when it last named this node, and why it no longer does.
func (h *hold) state() (marker, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.marker, h.lost
}

// announce tells the other nodes of the cluster, and those that start, that the holder is their own.
func (h *hold) announce(ctx context.Context) error {
	m, lost := h.state()
	if h.claim.Cluster == nil || lost != nil {
		return nil
	}
	return h.claim.Cluster.Announce(ctx, m.token())
}

// answer tells whoever has knocked that this node runs. If it fails, the next call makes up for it.
func (h *hold) answer(ctx context.Context) {
	k, tag, err := h.archive.readKnock(ctx)
	if err != nil || k.ID == "" || k.Answer != "" || k.Successor != "" && h.on.asked == nil {
		return
	}
	if m, lost := h.state(); lost != nil || k.Term != m.Term {
		return
	}
	// Without Redis the answer still counts, and a node of this cluster that has knocked waits for Redis.
	announcing, cancel := context.WithTimeout(ctx, answerEvery)
	defer cancel()
	_ = h.announce(announcing)
	if k.Successor != "" {
		h.on.asked(k.Successor)
	}
	k.Answer = cmp.Or(h.claim.Node, unnamed)
	_ = h.archive.putKnock(ctx, k, tag)
}

// poll notices a takeover or a rollback even if nothing is written. Loads and writes report its errors.
func (h *hold) poll(ctx context.Context) {
	var checked time.Time
	var mended int64 // after so many rollbacks
	every(ctx, pollEvery, func(ctx context.Context) {
		switch m, lost := h.state(); {
		case lost != nil && h.claim.Cluster != nil: // its rooms are safe in Redis until the other has gone
			_ = h.take(ctx, m.token())
		case lost != nil:
		case time.Since(checked) >= h.checkEvery():
			checked = time.Now()
			_ = h.check(ctx)
		default:
			_ = h.confirm(ctx)
		}
		if n := h.Rollbacks().Count; n > mended && h.mend(ctx) == nil {
			mended = n
		}
		_ = h.announce(ctx)
	})
}

func (h *hold) mend(ctx context.Context) error {
	if h.on.mend == nil {
		return nil
	}
	return h.on.mend(ctx)
}

func (h *hold) tend(ctx context.Context) {
	if _, lost := h.state(); lost != nil || h.claim.Cluster != nil && !h.claim.Cluster.Leads() {
		return
	}
	if err := errors.Join(h.mend(ctx), h.archive.Tend(ctx, time.Now())); err != nil && !errors.Is(err, context.Canceled) {
		h.archive.log.Warn("the archive's upkeep is not finished; it will be retried", "error", err)
	}
}

// confirm returns an error unless the marker still names this node. It mends a marker that went back.
func (h *hold) confirm(ctx context.Context) error { return h.confirmPast(ctx, witness{}) }

// confirmPast is confirm, and also records that the store went back if it has lost the write missed.
func (h *hold) confirmPast(ctx context.Context, missed witness) error {
	return again(func() error {
		began := time.Now()
		known, lost := h.state()
		if lost != nil {
			return lost
		}
		m, tag, err := h.archive.readMarker(ctx)
		if err != nil {
			return err
		}
		// A node of release 0.3 drops the term when it takes over.
		byOldRelease := m.Term == 0 && (m.Holder.Token != "" || m.Holder.Kind == kindCluster && known.Holder.Kind == kindNode)
		older := m.Term < known.Term && !byOldRelease
		if !older && m.token() != known.token() {
			return h.replaced(ctx, known, m)
		}
		if older || missed.Saved > m.WentBack {
			m.Cluster, m.Holder, m.ClusterToken = known.Cluster, known.Holder, known.ClusterToken
			m.progress = progress{Term: max(m.Term, known.Term) + 1, WentBack: max(room.Clock(time.Now()), missed.Saved, known.WentBack+1)}
			if err := h.archive.putMarker(ctx, m, tag); err != nil {
				return err
			}
		}
		h.accept(m, began)
		return nil
	})
}

// accept takes note of a marker that names this node, and that was read no earlier than began.
func (h *hold) accept(m marker, began time.Time) {
	h.mu.Lock()
	was := h.marker
	if m.Term >= was.Term || h.lost != nil { // otherwise a later read has overtaken this one
		h.marker, h.confirmed, h.lost = m, began, nil
	}
	wentBack := was.ID != "" && h.marker.WentBack > was.WentBack
	if wentBack {
		h.rollbacks++
	}
	h.mu.Unlock()
	if wentBack {
		h.archive.log.Error("the archive went back in time, as after a failover or a restore; rooms in use are written again, and pages supply what the others lack; "+
			"repeat the erasures and deletions made since, see docs/storage.md", "store", h.archive.location)
		if h.on.wentBack != nil {
			h.on.wentBack()
		}
	}
}

// replaced deals with a marker m that names another holder than the known one.
func (h *hold) replaced(ctx context.Context, known, m marker) error {
	if c := h.claim.Cluster; c != nil && m.Holder.Kind == kindCluster {
		// A node of this cluster that took itself for the last may have let go, and another have taken over.
		ours, err := c.Shows(ctx, m.token())
		if err != nil {
			return err
		} else if ours || m.token() == "" {
			return h.take(ctx, known.token())
		}
	}
	what := "was released"
	switch m.Holder.Kind {
	case kindCluster:
		what = "was taken over by a cluster"
	case kindNode:
		what = fmt.Sprintf("was taken over by the node %q", m.Holder.Name)
	}
	err := fmt.Errorf("%w: %s %s; an archive serves one single node or one cluster", ErrFenced, h.archive.location, what)
	h.mu.Lock()
	first := h.lost == nil
	h.lost = err
	h.mu.Unlock()
	if first && h.on.fenced != nil {
		h.on.fenced(err)
	}
	return err
}

// Confirm returns an error unless the marker named this node a moment ago. Nobody can have taken over
// since, unless this node has failed to answer a knock.
func (h *hold) Confirm(ctx context.Context) error {
	h.mu.Lock()
	recent := h.lost == nil && time.Since(h.confirmed) < patience-answerEvery
	h.mu.Unlock()
	if recent {
		return nil
	}
	return h.confirm(ctx)
}

// Close ends the hold's work. With release it also lets go, so that the next holder need not knock, and
// a single node knows that nothing was lost. It may be called again.
func (h *hold) Close(ctx context.Context, release bool) error {
	h.stop()
	h.tasks.Wait()
	if _, lost := h.state(); !release || lost != nil {
		return nil
	}
	if err := cmp.Or(h.check(ctx), h.mend(ctx)); errors.Is(err, ErrFenced) {
		return nil
	} else if err != nil { // the next holder could not know that the store went back
		return err
	}
	err := h.archive.updateMarker(ctx, func(m *marker) error {
		if known, _ := h.state(); m.token() == known.token() {
			m.Holder.Token, m.ClusterToken = "", ""
		}
		return nil
	})
	if err == nil {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.lost = ErrClosed
	}
	return err
}
