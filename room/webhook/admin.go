package webhook

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/room"
)

// Desk lets an operator inspect webhook deliveries and retry failed ones.
type Desk struct {
	Sender *Sender
	// Queues returns all queues, including those that other nodes deliver from.
	Queues func() []Queue
}

// Status is the delivery status of an endpoint.
type Status struct {
	ID      string   `json:"id"` // see [Endpoint.Name]
	Events  []string `json:"events"`
	Rooms   []string `json:"rooms"`
	Off     bool     `json:"off"`     // it responded with 410
	Waiting int      `json:"waiting"` // webhooks awaiting a retry
	Failed  int      `json:"failed"`  // webhooks that ran out of retries
}

// Failure is a webhook that could not be delivered to an endpoint.
type Failure struct {
	ID       string          `json:"id"`
	Endpoint string          `json:"endpoint"`
	Type     room.NoticeKind `json:"type"`
	Room     string          `json:"room"`
	Sequence int64           `json:"sequence"`
	Time     time.Time       `json:"time"` // when it happened
	Tries    int             `json:"tries"`
	Error    string          `json:"error"` // from the last attempt
}

// ErrNoEndpoint means that the endpoint is unknown, or that none is configured.
var ErrNoEndpoint = errors.New("no endpoint has this id")

// List returns the status of every endpoint, sorted by id.
func (d *Desk) List(ctx context.Context) ([]Status, error) {
	targets, _ := d.Sender.currentTargets()
	list := []Status{}
	for _, t := range targets {
		s := Status{ID: t.name, Events: t.Events, Rooms: t.Rooms, Off: t.gone.Load()}
		for _, q := range d.Queues() {
			off, err := q.Off(ctx) // another node may have received the 410
			if err != nil {
				return nil, err
			}
			s.Off = s.Off || off[t.name] == t.settings
			_, waiting, err := q.Parked(ctx, t.name, Waiting, 1)
			if err != nil {
				return nil, err
			}
			_, failed, err := q.Parked(ctx, t.name, Failed, 1)
			if err != nil {
				return nil, err
			}
			s.Waiting, s.Failed = s.Waiting+waiting, s.Failed+failed
		}
		list = append(list, s)
	}
	slices.SortFunc(list, func(a, b Status) int { return cmp.Compare(a.ID, b.ID) })
	return list, nil
}

// Which selects webhooks. An empty field matches everything.
type Which struct {
	Endpoint string                 // endpoint id
	ID       string                 // event id
	Rooms    func(room string) bool // reports whether to include a room
}

func (w *Which) has(e *Event) bool {
	return (w.ID == "" || w.ID == e.ID()) && (w.Rooms == nil || w.Rooms(e.Room))
}

// each calls do for every selected webhook that has failed.
func (d *Desk) each(ctx context.Context, which Which, do func(Queue, string, Parked) error) error {
	targets, _ := d.Sender.currentTargets()
	known := false
	for _, t := range targets {
		if which.Endpoint != "" && t.name != which.Endpoint {
			continue
		}
		known = true
		for _, q := range d.Queues() {
			list, _, err := q.Parked(ctx, t.name, Failed, math.MaxInt32)
			for _, p := range list {
				if err == nil && which.has(&p.Event) {
					err = do(q, t.name, p)
				}
			}
			if err != nil {
				return err
			}
		}
	}
	if !known && which.Endpoint != "" {
		return fmt.Errorf("%w: %s", ErrNoEndpoint, which.Endpoint)
	}
	return nil
}

// Failed lists the webhooks that ran out of retries, sorted by id.
func (d *Desk) Failed(ctx context.Context, which Which) ([]Failure, error) {
	list := []Failure{}
	err := d.each(ctx, which, func(_ Queue, name string, p Parked) error {
		list = append(list, Failure{
			ID: p.Event.ID(), Endpoint: name, Type: p.Event.Kind, Room: p.Event.Room, Sequence: p.Event.Sequence,
			Time: happened(&p.Event), Tries: p.Tries, Error: p.Error,
		})
		return nil
	})
	slices.SortFunc(list, func(a, b Failure) int { return cmp.Or(cmp.Compare(a.ID, b.ID), cmp.Compare(a.Endpoint, b.Endpoint)) })
	return list, err
}

// Replay schedules failed webhooks for redelivery and returns their number.
func (d *Desk) Replay(ctx context.Context, which Which) (n int, err error) {
	err = d.each(ctx, which, func(q Queue, name string, p Parked) error {
		p.State, p.Tries, p.Next, p.Hurried = Waiting, 0, time.Now(), false
		if err := q.Park(ctx, name, p); err != nil {
			return err
		}
		n++
		return q.Wake(ctx)
	})
	return n, err
}

// Tested is the kind of event that [Desk.Test] sends.
const Tested room.NoticeKind = "webhook.test"

// Test sends a test event to an endpoint once, ignoring its event filter. Any error is
// [ErrNoEndpoint] or a [NotTaken].
func (d *Desk) Test(ctx context.Context, endpoint string) error {
	targets, _ := d.Sender.currentTargets()
	for _, t := range targets {
		if t.name == endpoint {
			now := meta.Clock(time.Now())
			if err := post(ctx, d.Sender.client, &t.Endpoint, &Event{Notice: room.Notice{Kind: Tested, Sequence: now, At: now}}); err != nil {
				return &NotTaken{err}
			}
			return nil
		}
	}
	return fmt.Errorf("%w: %s", ErrNoEndpoint, endpoint)
}

// NotTaken is the error for a test event that the endpoint did not accept.
type NotTaken struct{ Why error }

func (e *NotTaken) Error() string { return "the endpoint did not accept the event: " + e.Why.Error() }
func (e *NotTaken) Unwrap() error { return e.Why }
