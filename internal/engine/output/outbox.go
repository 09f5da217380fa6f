// Package output has all that leaves a room: the effects of an event, the diffs that are built outside the room, and the
// quota that keeps a short message from making the room send much. It knows sessions only by their ids.
package output

import (
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/wire"
)

// Effect is an action that a room takes in response to an event.
type Effect struct {
	// To is the receiving session. If it is empty, the effect goes to every session but Except.
	To, Except string
	// One of these is set.
	Frame  wire.Frame
	Diff   *Diff
	Close  *wire.Close
	Answer *request.Answer // for the requester
}

// Held estimates the bytes of memory an effect retains until it is carried out.
func (e *Effect) Held() int {
	if e.Diff != nil {
		return e.Diff.retained()
	}
	return e.Frame.Len()
}

// Outbox collects the effects of a room's current event. The zero value is ready for use.
type Outbox struct {
	Effects []Effect // in order
	Quota   Quota
}

// Begin starts an event.
func (o *Outbox) Begin() {
	clear(o.Effects)
	o.Effects = o.Effects[:0]
	o.Quota.suspend()
}

// Add adds an effect. A broadcast counts against the quota.
func (o *Outbox) Add(e Effect) {
	if e.To == "" {
		o.Quota.spend(e.Frame.Len())
	}
	o.Effects = append(o.Effects, e)
}

// Send sends a frame to one session.
func (o *Outbox) Send(to string, f wire.Frame) {
	o.Effects = append(o.Effects, Effect{To: to, Frame: f})
}

// Broadcast sends a frame to every session but one. except may be empty.
func (o *Outbox) Broadcast(except string, f wire.Frame) { o.Add(Effect{Except: except, Frame: f}) }

// Multicast is Broadcast for some sessions.
func (o *Outbox) Multicast(to []string, f wire.Frame) {
	o.Quota.spend(f.Len())
	for _, session := range to {
		o.Send(session, f)
	}
}

// Close closes a session's socket.
func (o *Outbox) Close(to string, why wire.Close) { o.Add(Effect{To: to, Close: &why}) }

// SendDiff builds a small diff at once, and leaves a large diff to the driver. The components in a large diff
// must have been frozen.
func (o *Outbox) SendDiff(to string, d *Diff) {
	if IsSmall(d) {
		o.Send(to, d.Frame())
	} else {
		o.Add(Effect{To: to, Diff: d})
	}
}
