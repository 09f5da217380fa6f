package assembly

import (
	"context"
	"time"

	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/room/webhook"
)

// depositTimeout bounds the copying of undelivered events to the archive, for which a stop and a successor wait.
const depositTimeout = 10 * time.Second

// deposit copies the undelivered events to the archive. It comes before the lease is released, so the next node finds them.
func (n *Node) deposit(queue *webhook.File, spool webhook.Spool) {
	ctx, cancel := context.WithTimeout(context.Background(), min(depositTimeout, n.ShutdownTimeout))
	defer cancel()
	if err := queue.Deposit(ctx, retryingSpool{spool}); err != nil {
		n.Logger.Error("not all undelivered webhooks were stored in the archive; the others are lost, unless the next node has this data folder", "error", err)
	}
}

// retryingSpool gets a part through a brief failure of the archive. It gives up soon, so that an outage delays no stop.
type retryingSpool struct{ webhook.Spool }

func (s retryingSpool) Put(ctx context.Context, name string, number int, part []byte) error {
	const attempts = 4
	wait := flow.Backoff{First: 100 * time.Millisecond, Max: time.Second}
	for attempt := 1; ; attempt++ {
		err := s.Spool.Put(ctx, name, number, part)
		if err == nil || attempt == attempts || !wait.Wait(ctx) {
			return err
		}
	}
}

// collectInterval is how often a node looks for events that a fenced node has deposited after this one had started.
const collectInterval = time.Minute

// collectLate runs deliver until ctx ends. For as long as the fence is not raised, it also collects from the spool, and
// interrupts deliver if it finds something.
func collectLate(ctx context.Context, queue *webhook.File, spool webhook.Spool, f *fence, deliver func(context.Context)) {
	for ctx.Err() == nil {
		s := &interruptingSpool{Spool: spool, interrupt: Background(deliver)}
		for !s.interrupted && flow.Sleep(ctx, collectInterval, nil) {
			if f.ctx.Err() == nil {
				attempt, cancel := context.WithTimeout(ctx, archiveAttemptTimeout)
				_ = queue.Collect(attempt, s) // health reports an outage, and the next round tries again
				cancel()
			}
		}
		s.interrupt()
	}
}

// interruptingSpool calls interrupt before it passes a part on.
type interruptingSpool struct {
	webhook.Spool
	interrupt   func()
	interrupted bool
}

func (s *interruptingSpool) Take(ctx context.Context, use func(part []byte) error) error {
	return s.Spool.Take(ctx, func(part []byte) error {
		s.interrupt()
		s.interrupted = true
		return use(part)
	})
}
