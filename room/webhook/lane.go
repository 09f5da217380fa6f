package webhook

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/weftsync/weft/internal/flow"
)

const (
	// maxWindow is how many events are read ahead for an endpoint. It exceeds what one room can
	// emit at once, so rooms need not wait for each other. maxRooms limits the rooms in the window,
	// and maxRetries the parked events retried at a time.
	maxWindow  = 20_000
	maxRooms   = 1000
	maxRetries = 1000
	// maxRefused is the backlog at which SessionRefused events are dropped, since unauthenticated clients can cause any
	// number of them.
	maxRefused    = maxConcurrentPosts
	readBatchSize = 250
	// maxParked limits the events parked per endpoint and queue. Further events stay in the queue
	// itself.
	maxParked = 10_000
	// pollInterval is how often a queue is polled when there are no wakeups.
	pollInterval = 30 * time.Second
	// retryCheckDelay is the delay before checking for due retries after an event is parked or can be sent
	// again.
	retryCheckDelay = 100 * time.Millisecond
	// dueBatchSize is how many parked events a routine check reads.
	dueBatchSize = 64
	// outageThreshold is how many events must fail in a row for an endpoint to count as down. A failure
	// without any response counts twice.
	outageThreshold = 2
)

// lane delivers one queue to one endpoint. Everything except sending happens on run's goroutine.
type lane struct {
	sender *Sender
	queue  Queue
	target *target
	woken  chan struct{}

	read, done Cursor                 // how far the queue has been read, and completed
	more       int                    // events not yet read
	window     []*delivery            // in order; some have finished
	due        int                    // deliveries that have not finished
	rooms      map[string][]*delivery // each room's first delivery is being sent
	fails      map[string]int         // consecutive failed events per room
	results    chan *delivery
	inFlight   sync.WaitGroup

	parked    map[string]bool // ids of parked events being retried
	waiting   int             // number of parked events
	full      bool            // waiting has reached maxParked
	outage    int             // consecutive failures; see outageThreshold
	recovered bool            // the endpoint accepted an event after an outage
	oldest    time.Time       // time of the oldest parked event, as of scannedAt
	scannedAt time.Time       // last full scan of the parked events
}

// delivery is an event being delivered.
type delivery struct {
	Queued
	after      Cursor  // cursor of the previous event
	finished   bool    // delivered or parked
	park       *Parked // set if the event needs parking or was parked
	retry      bool    // a retry of a parked event
	noResponse bool    // the endpoint did not answer
}

func (l *lane) run(ctx context.Context) {
	l.rooms, l.fails, l.parked, l.results = map[string][]*delivery{}, map[string]int{}, map[string]bool{}, make(chan *delivery)
	defer l.inFlight.Wait()
	defer l.sender.metrics.untrack(l)
	pollTimer := time.NewTimer(0)
	defer pollTimer.Stop()
	for {
		var next time.Duration
		select {
		case <-ctx.Done():
			return
		case f := <-l.results:
			next = l.finish(ctx, f)
		case <-l.woken:
			next = l.retry(ctx)
		case <-pollTimer.C:
			next = l.retry(ctx)
		}
		if err := l.fill(ctx); err != nil {
			l.sender.logQueueError(ctx, err)
			next = time.Second
		}
		l.observe()
		if next > 0 {
			pollTimer.Reset(next)
		}
	}
}

// fill reads events until the window is full, and starts sending the first event of each room.
func (l *lane) fill(ctx context.Context) error {
	for l.due < maxWindow && len(l.rooms) < maxRooms {
		events, more, err := l.queue.Read(ctx, l.read, min(readBatchSize, maxWindow-l.due))
		if err != nil {
			return err
		}
		l.more = more
		for i := range events {
			f := &delivery{Queued: events[i], after: l.read}
			l.read = f.Cursor
			late := f.Kind == SessionRefused && l.due >= maxRefused
			if late {
				l.sender.Dropped(1)
			}
			if late || !l.target.Wants(&f.Event) {
				continue
			}
			l.due++
			l.window = append(l.window, f)
			if l.rooms[f.Room] = append(l.rooms[f.Room], f); len(l.rooms[f.Room]) == 1 {
				l.start(ctx, f)
			}
		}
		if len(events) == 0 {
			break
		}
	}
	return l.advance(ctx)
}

// advance releases the completed events at the head of the queue. Later events that have finished do not count toward
// the window, so one undelivered event cannot keep other rooms' events from being read.
func (l *lane) advance(ctx context.Context) error {
	n := 0
	for n < len(l.window) && l.window[n].finished {
		n++
	}
	clear(l.window[:n])
	if l.window = l.window[n:]; len(l.window) > 2*l.due {
		l.window = slices.DeleteFunc(l.window, func(f *delivery) bool { return f.finished })
	}
	upto := l.read
	if len(l.window) > 0 {
		upto = l.window[0].after
	}
	if upto == l.done {
		return nil
	}
	if err := l.queue.Advance(ctx, l.target.name, upto); err != nil {
		return err
	}
	l.done = upto
	return nil
}

// start sends an event, making up to triesInOrder attempts while the room's later events wait. It
// makes only one attempt if the room's previous two events failed.
func (l *lane) start(ctx context.Context, f *delivery) {
	tries := triesInOrder
	if l.fails[f.Room] >= 2 {
		tries = 1
	}
	l.inFlight.Go(func() {
		var err error
		f.park = nil
		for try := range tries {
			if try > 0 && !flow.Sleep(ctx, l.sender.config.schedule[try-1], nil) {
				return
			}
			err = l.sender.send(ctx, l.queue, l.target, &f.Event)
			if err == nil || errors.Is(err, errGone) {
				break
			}
			if ctx.Err() != nil {
				return
			}
		}
		if err != nil && !errors.Is(err, errGone) {
			f.park = &Parked{Event: f.Event, Tries: tries, Error: err.Error()}
			f.park.scheduleRetry(l.sender.config.schedule)
			f.noResponse = !errors.As(err, new(statusError))
		}
		l.sendResult(ctx, f)
	})
}

func (l *lane) sendResult(ctx context.Context, f *delivery) {
	select {
	case l.results <- f:
	case <-ctx.Done():
	}
}

// scheduleRetry schedules the next attempt based on the number of failures so far.
func (p *Parked) scheduleRetry(schedule []time.Duration) {
	p.State, p.Next = Waiting, time.Now()
	if p.Tries <= len(schedule) {
		p.Next = p.Next.Add(schedule[p.Tries-1])
		return
	}
	p.State, p.Next = Failed, p.Next.Add(failedRetention)
}

// finish records the outcome of a delivery. It returns the delay until the next check, or 0 to keep the current timer.
func (l *lane) finish(ctx context.Context, f *delivery) (next time.Duration) {
	if f.park != nil {
		if f.park.State == Waiting && !f.retry && l.full {
			// No more events can be parked. This one stays in the queue, along with its room's
			// later events.
			l.later(ctx, func() { l.start(ctx, f) })
			return 0
		}
		if err := l.queue.Park(ctx, l.target.name, *f.park); err != nil {
			l.sender.logQueueError(ctx, err)
			l.later(ctx, func() { l.sendResult(ctx, f) })
			return 0
		}
		next = retryCheckDelay // to see when it is due
	}
	if f.park == nil || f.park.State == Settled {
		l.recovered = l.recovered || l.outage >= outageThreshold
		l.outage = 0
		if l.recovered {
			next = retryCheckDelay
		}
	} else if l.outage++; f.noResponse {
		l.outage++
	}
	if f.park != nil && f.park.State == Waiting {
		l.target.failureLog.Do(func() {
			l.sender.config.Logger.Warn("an endpoint is not accepting webhooks; retrying", "endpoint", l.target.name, "error", f.park.Error)
		})
	}
	if f.park != nil && f.park.State == Failed {
		l.sender.metrics.failed.Inc()
		l.sender.config.Logger.Warn("gave up delivering a webhook; it is kept for a week", "endpoint", l.target.name, "id", f.ID(), "room", f.Room, "tries", f.park.Tries, "error", f.park.Error)
	}
	if f.retry {
		delete(l.parked, f.ID())
		return next
	}
	f.finished = true
	l.due--
	if f.park != nil {
		l.fails[f.Room]++
	} else {
		delete(l.fails, f.Room)
	}
	waits := l.rooms[f.Room][1:]
	if len(waits) == 0 {
		delete(l.rooms, f.Room)
		delete(l.fails, f.Room)
		return next
	}
	l.rooms[f.Room] = waits
	l.start(ctx, waits[0])
	return next
}

// later calls do after a short delay.
func (l *lane) later(ctx context.Context, do func()) {
	l.inFlight.Go(func() {
		if flow.Sleep(ctx, time.Second, nil) {
			do()
		}
	})
}

// retry sends the parked events that are due and returns the time until the next one is. When the
// endpoint recovers, every parked event gets one immediate attempt.
func (l *lane) retry(ctx context.Context) time.Duration {
	now, comeBack, limit := time.Now(), l.recovered, dueBatchSize
	whole := comeBack || now.Sub(l.scannedAt) >= pollInterval
	if whole {
		limit = maxParked
	}
	list, all, err := l.queue.Parked(ctx, l.target.name, Waiting, limit)
	if err != nil {
		l.sender.logQueueError(ctx, err)
		return 5 * time.Second
	}
	if l.scannedAt.IsZero() && all > 0 { // the queue's previous sender has seen the endpoint fail
		l.outage = max(l.outage, outageThreshold)
	}
	l.recovered, l.waiting, l.full = false, all, all >= maxParked
	if whole || all == 0 {
		l.scannedAt, l.oldest = now, time.Time{}
		l.removeExpired(ctx)
	}
	next := pollInterval
	for _, p := range list {
		if at := happened(&p.Event); l.oldest.IsZero() || at.Before(l.oldest) {
			l.oldest = at
		}
		if l.parked[p.Event.ID()] {
			continue
		}
		if len(l.parked) >= maxRetries {
			l.recovered = comeBack
			return retryCheckDelay
		}
		wait := time.Until(p.Next)
		early := comeBack && !p.Hurried && wait > 0
		if wait > 0 && !early {
			next = min(next, wait)
			continue
		}
		l.tryParked(ctx, p, early)
	}
	return max(next, time.Millisecond)
}

// removeExpired removes failed events whose retention has expired.
func (l *lane) removeExpired(ctx context.Context) {
	list, _, err := l.queue.Parked(ctx, l.target.name, Failed, readBatchSize)
	for _, p := range list {
		if err == nil && time.Now().After(p.Next) {
			p.State = Settled
			err = l.queue.Park(ctx, l.target.name, p)
		}
	}
	if err != nil {
		l.sender.logQueueError(ctx, err)
	}
}

// tryParked sends a parked event once. An early attempt does not count toward Tries.
func (l *lane) tryParked(ctx context.Context, p Parked, early bool) {
	id := p.Event.ID()
	l.parked[id] = true
	l.inFlight.Go(func() {
		err := l.sender.send(ctx, l.queue, l.target, &p.Event)
		switch {
		case ctx.Err() != nil && err != nil:
			return
		case err == nil || errors.Is(err, errGone):
			p.State = Settled
		case early:
			p.Hurried, p.Error = true, err.Error()
		default:
			p.Tries++
			p.Error = err.Error()
			p.scheduleRetry(l.sender.config.schedule)
		}
		l.sendResult(ctx, &delivery{Queued: Queued{Event: p.Event}, park: &p, retry: true})
	})
}
