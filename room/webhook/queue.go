package webhook

import (
	"context"
	"time"
)

// Queue stores events in the order they happened and tracks each endpoint's position. Its methods
// are safe for concurrent use. A call that fails may be retried.
type Queue interface {
	// Serve sets the current endpoints and returns the cursor after which each resumes. A new
	// endpoint starts at the position of the one furthest behind, or at the first event if there
	// were none. The state of all other endpoints is discarded.
	Serve(ctx context.Context, endpoints []string) (map[string]Cursor, error)
	// Read returns up to n events after a cursor, and roughly how many remain. It does not wait.
	Read(ctx context.Context, after Cursor, n int) (events []Queued, more int, err error)
	// Advance records that an endpoint is done with all events up to a cursor.
	Advance(ctx context.Context, endpoint string, upto Cursor) error
	// Park sets an event aside for an endpoint, outside the queue order. It replaces any parked
	// event with the same id.
	Park(ctx context.Context, endpoint string, p Parked) error
	// Parked returns up to n parked events in state s, ordered by Next, and the total number in
	// that state.
	Parked(ctx context.Context, endpoint string, s State, n int) (list []Parked, all int, err error)
	// SwitchOff disables an endpoint for as long as its settings match the given fingerprint. An
	// empty fingerprint enables it again.
	SwitchOff(ctx context.Context, endpoint, settings string) error
	// Off returns the settings fingerprints of the disabled endpoints.
	Off(ctx context.Context) (map[string]string, error)
	// Wake makes the sender that delivers from the queue check it.
	Wake(ctx context.Context) error
}

// Cursor is a position in a queue. The empty cursor is before the first event.
type Cursor string

// Queued is an event with its cursor.
type Queued struct {
	Event
	Cursor Cursor
}

// Parked is an event that an endpoint has not accepted.
type Parked struct {
	Event Event `json:"event"`
	State State `json:"state"`
	Tries int   `json:"tries"` // failed attempts
	// Next is when the event is retried or, if it has failed, removed.
	Next time.Time `json:"next"`
	// Hurried is set once the event has been retried early because the endpoint recovered.
	Hurried bool   `json:"hurried,omitempty"`
	Error   string `json:"error"` // from the last attempt
}

// State is the state of a parked event.
type State string

// The states. Settled events are removed.
const (
	Waiting State = "waiting"
	Failed  State = "failed"
	Settled State = "settled"
)
