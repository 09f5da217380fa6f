package owner

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/memory/budget"
)

// maxWorkClaims bounds a node's claims, each of which is for more than a megabyte.
const maxWorkClaims = 1024

// workClaims has the memory that edges have reserved for API requests; see [replog.WorkClaim]. A partition must not wait,
// so a claim that needs time is pursued in the background while its edge asks again. It is safe for concurrent use.
type workClaims struct {
	budget *budget.Budget
	tasks  sync.WaitGroup // one for each claim

	mu     sync.Mutex
	claims map[workClaimKey]*workClaim
	closed bool
}

type workClaimKey struct {
	edge string
	id   uint64
}

type workClaim struct {
	end     context.CancelFunc
	decided chan struct{}
	err     error // set before decided is closed
}

// answer begins, continues or ends a claim. A claim that its edge does not end expires after the request's time.
func (w *workClaims) answer(edge string, c replog.WorkClaim) replog.WorkAnswer {
	w.mu.Lock()
	defer w.mu.Unlock()
	key := workClaimKey{edge, c.ID}
	claim := w.claims[key]
	switch {
	case c.More == 0 && claim != nil:
		claim.end()
		fallthrough
	case c.More == 0, w.budget == nil:
		return replog.WorkAnswer{}
	case claim == nil && (w.closed || len(w.claims) == maxWorkClaims):
		return replog.WorkAnswer{Busy: true}
	case claim == nil:
		claim = w.beginLocked(key, c)
	}
	select {
	case <-claim.decided:
	default:
		return replog.WorkAnswer{Busy: true}
	}
	if claim.err == nil {
		return replog.WorkAnswer{}
	}
	claim.end()
	if never, ok := errors.AsType[*budget.TooLargeError](claim.err); ok {
		return replog.WorkAnswer{Need: never.Need, Limit: never.Limit}
	}
	w.budget.NoteShortage() // idle rooms leave before the next try
	return replog.WorkAnswer{Short: true}
}

func (w *workClaims) beginLocked(key workClaimKey, c replog.WorkClaim) *workClaim {
	ctx, end := context.WithTimeout(context.Background(), driver.RequestTimeLimit+time.Second)
	claim := &workClaim{end: end, decided: make(chan struct{})}
	if w.claims == nil {
		w.claims = map[workClaimKey]*workClaim{}
	}
	w.claims[key] = claim
	ask := budget.Ask{Class: budget.Optional, For: budget.Work, Bytes: c.More, Held: c.Held}
	grant, err := w.budget.Acquire(ctx, ask)
	waits := errors.Is(err, budget.ErrShort)
	if !waits {
		claim.err = err
		close(claim.decided)
	}
	w.tasks.Go(func() {
		if waits {
			ask.Class = budget.Refusable
			grant, claim.err = w.budget.Acquire(ctx, ask)
			close(claim.decided)
		}
		<-ctx.Done()
		grant.Release()
		w.mu.Lock()
		defer w.mu.Unlock()
		delete(w.claims, key)
	})
	return claim
}

// close ends all claims, and waits for that.
func (w *workClaims) close() {
	w.mu.Lock()
	w.closed = true
	for _, claim := range w.claims {
		claim.end()
	}
	w.mu.Unlock()
	w.tasks.Wait()
}
