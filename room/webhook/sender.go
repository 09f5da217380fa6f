package webhook

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/time/rate"

	"github.com/weftsync/weft/internal/flow"
)

// Config says how events are sent.
type Config struct {
	// AllowPrivate allows endpoints on the local host and in private networks.
	AllowPrivate bool
	// Timeout limits one attempt. Default 15s.
	Timeout time.Duration
	// Logger receives messages for operators. If nil, nothing is logged.
	Logger *slog.Logger
	// Registerer gets the metrics; nil means they are not registered.
	Registerer prometheus.Registerer

	schedule []time.Duration // shortened in tests
}

// schedule is the retry delay after each successive failure.
var schedule = []time.Duration{0, 5 * time.Second, 5 * time.Minute, 30 * time.Minute, 2 * time.Hour, 5 * time.Hour, 10 * time.Hour, 10 * time.Hour}

const (
	// triesInOrder is the number of attempts before an event is parked.
	triesInOrder = 3
	// failedRetention is how long an event is kept after it runs out of retries.
	failedRetention = 7 * 24 * time.Hour
	// maxConcurrentPosts limits how many events, from different rooms, are sent to an endpoint
	// concurrently.
	maxConcurrentPosts = 16
	// queueRetryDelay is the delay after the queue has failed.
	queueRetryDelay = 5 * time.Second
)

// Sender delivers queued events to a set of endpoints. It is safe for concurrent use.
type Sender struct {
	config  Config
	client  *http.Client
	metrics *metrics
	// queueErrorLog limits the log of queue errors, since a node's many queues fail together.
	queueErrorLog rate.Sometimes

	mu      sync.Mutex
	targets []*target
	changed chan struct{} // closed when targets is replaced
}

// target is an endpoint in use.
type target struct {
	Endpoint
	name         string
	settings     string          // fingerprint of all endpoints' settings
	reconfigured bool            // the settings changed while this process was running
	slots        *flow.Semaphore // for concurrent requests

	gone atomic.Bool // it responded with 410

	mu           sync.Mutex
	backoffUntil time.Time // from Retry-After

	failureLog rate.Sometimes // rate limit for logging delivery failures
}

// NewSender returns a sender without endpoints. It fails only if the metrics cannot be registered.
func NewSender(c Config) (*Sender, error) {
	c.Timeout = cmp.Or(c.Timeout, 15*time.Second)
	c.Logger = cmp.Or(c.Logger, slog.New(slog.DiscardHandler))
	if c.schedule == nil {
		c.schedule = schedule
	}
	s := &Sender{config: c, client: newClient(c.AllowPrivate, c.Timeout), metrics: newMetrics(), changed: make(chan struct{})}
	s.queueErrorLog.Interval = queueRetryDelay
	if c.Registerer == nil {
		return s, nil
	}
	return s, s.metrics.register(c.Registerer)
}

// Dropped counts events that a queue has lost.
func (s *Sender) Dropped(events int64) { s.metrics.dropped.Add(float64(events)) }

// SetEndpoints replaces all endpoints, including any that were disabled by a 410.
func (s *Sender) SetEndpoints(list []Endpoint) {
	s.mu.Lock()
	defer s.mu.Unlock()
	settings, reconfigured := settingsOf(list), s.targets != nil
	s.targets = make([]*target, len(list))
	for i, e := range list {
		s.targets[i] = &target{Endpoint: e, name: e.Name(), settings: settings, reconfigured: reconfigured, slots: flow.NewSemaphore(maxConcurrentPosts), failureLog: rate.Sometimes{Interval: 5 * time.Minute}}
	}
	close(s.changed)
	s.changed = make(chan struct{})
}

// settingsOf returns a fingerprint of the endpoints' settings that does not reveal them.
func settingsOf(list []Endpoint) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", list))
	return hex.EncodeToString(sum[:16])
}

func (s *Sender) currentTargets() ([]*target, <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.targets, s.changed
}

// Deliver sends the events in q until ctx is done, then waits for requests in flight. woken signals
// new events or changes to parked events; without a signal they are noticed within 30 seconds. An
// event that was sent but not yet recorded is sent again by the queue's next sender.
func (s *Sender) Deliver(ctx context.Context, q Queue, woken <-chan struct{}) {
	defer s.client.CloseIdleConnections()
	for ctx.Err() == nil {
		targets, changed := s.currentTargets()
		s.deliverTo(ctx, q, woken, targets, changed)
	}
}

func (s *Sender) deliverTo(ctx context.Context, q Queue, woken <-chan struct{}, targets []*target, changed <-chan struct{}) {
	names := make([]string, len(targets))
	for i, t := range targets {
		names[i] = t.name
	}
	places, err := q.Serve(ctx, names)
	if err == nil {
		err = restoreDisabled(ctx, q, targets)
	}
	if err != nil {
		s.logQueueError(ctx, err)
		flow.Sleep(ctx, queueRetryDelay, changed)
		return
	}
	within, stop := context.WithCancel(ctx)
	var lanes sync.WaitGroup
	all := make([]*lane, len(targets))
	for i, t := range targets {
		l := &lane{sender: s, queue: q, target: t, woken: make(chan struct{}, 1), done: places[t.name], read: places[t.name]}
		all[i] = l
		lanes.Go(func() { l.run(within) })
	}
	defer lanes.Wait()
	defer stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-changed:
			return
		case <-woken:
			for _, l := range all {
				flow.Wake(l.woken)
			}
		}
	}
}

// restoreDisabled disables the endpoints that responded with 410 before this process started, unless the
// settings have changed.
func restoreDisabled(ctx context.Context, q Queue, targets []*target) error {
	off, err := q.Off(ctx)
	for _, t := range targets {
		switch {
		case err != nil || off[t.name] == "" || t.gone.Load():
		case off[t.name] == t.settings && !t.reconfigured:
			t.disable()
		default:
			err = q.SwitchOff(ctx, t.name, "")
		}
	}
	return err
}

// logQueueError logs a queue error.
func (s *Sender) logQueueError(ctx context.Context, err error) {
	if ctx.Err() == nil {
		s.queueErrorLog.Do(func() { s.config.Logger.Warn("the webhook queue does not answer; retrying", "error", err) })
	}
}

// send makes one delivery attempt, within the endpoint's concurrency limit and after any pause
// that it has asked for.
func (s *Sender) send(ctx context.Context, q Queue, t *target, event *Event) error {
	if err := t.slots.Acquire(ctx); err != nil {
		return err
	}
	defer t.slots.Release()
	if !t.awaitBackoff(ctx) {
		return ctx.Err()
	}
	if t.gone.Load() {
		return errGone
	}
	err := post(ctx, s.client, &t.Endpoint, event)
	switch {
	case err == nil:
		s.metrics.delivered.Inc()
	case ctx.Err() != nil:
		return ctx.Err() // it may have arrived, but will be resent
	case err == errGone: //nolint:errorlint // it is not wrapped
		if t.disable() {
			s.config.Logger.Warn("an endpoint has answered 410 and gets no more webhooks until its settings change", "endpoint", t.name)
			if err := q.SwitchOff(ctx, t.name, t.settings); err != nil { // the next process will try the endpoint once more
				s.logQueueError(ctx, err)
			}
		}
	default:
		s.metrics.refused.Inc()
		if response, ok := errors.AsType[statusError](err); ok {
			t.backOff(response.pause)
		}
	}
	return err
}

// disable disables the endpoint and reports whether it was enabled before.
func (t *target) disable() bool { return !t.gone.Swap(true) }
