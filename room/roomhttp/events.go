package roomhttp

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/weftsync/weft/internal/observe/journal"
)

func (a *api) eventOperations() []operation {
	return []operation{{
		method: "GET", path: "/v1/events", id: "getEvents", scope: Admin,
		summary: "Streams the last day's notable events from all nodes, then live events: nodes joining and leaving, ownership changes, refusals, closes, " +
			"limits, broken rules, slow saves. Repeats are merged into one event with a count.",
		params: []*huma.Param{header("Last-Event-ID", "Only events after this one, for a reconnecting EventSource.")},
		status: http.StatusOK, responseBody: types{eventStream: journal.Entry{}},
		streams: true, do: a.getEvents,
	}}
}

// eventsPollInterval is the polling interval for new events.
const eventsPollInterval = time.Second

var eventID = regexp.MustCompile(`^\d{1,18}-\d{1,18}$`)

func (a *api) getEvents(x *exchange) error {
	last := x.header("Last-Event-ID")
	if last != "" && !eventID.MatchString(last) {
		return problem(http.StatusBadRequest, "Last-Event-ID is not a valid event id")
	}
	return a.streamPolled(x, eventsPollInterval, func(ctx context.Context) (some bool, err error) {
		events, err := a.driven.Node.Events(ctx, last)
		for _, e := range events {
			last = e.ID
			e.Node = cmp.Or(e.Node, a.config.Node)
			if of := e.Room(); of != "" && !x.caller.May(Admin, of) {
				e.Subject, e.Author, e.Component = "", "", ""
			}
			if e.Kind == journal.Rule {
				e.Description = cmp.Or(e.Description, describeRule(e.Cause))
			}
			text, err := json.Marshal(e)
			if err != nil {
				return false, err
			}
			_, _ = fmt.Fprintf(x.w, "id: %s\ndata: %s\n\n", e.ID, text) // Flush reports a disconnect
		}
		return len(events) > 0, err
	})
}

// beginStream sets the headers of an event stream. It reports whether they are all that the caller
// wants: after HEAD, a stream would send nothing and block the connection.
func (x *exchange) beginStream() (done bool) {
	x.untrack() // a stream has no end of its own
	x.w.Header().Set("Content-Type", eventStream)
	x.w.Header().Set("Cache-Control", "no-store")
	x.w.Header().Set("X-Accel-Buffering", "no") // nginx would buffer events
	return x.r.Method == http.MethodHead
}

// streamPolled streams a response by calling write repeatedly until the caller disconnects or the node stops. It
// polls sooner after a call that wrote something, since there may be more. If the first call fails,
// its error is the response.
func (a *api) streamPolled(x *exchange, interval time.Duration, write func(context.Context) (some bool, err error)) error {
	ctx := x.r.Context()
	a.metrics.streams.Inc()
	defer a.metrics.streams.Dec()
	if x.beginStream() {
		return nil
	}
	pause := time.NewTimer(0)
	defer pause.Stop()
	allowed := time.Now()
	for lastSent := allowed; ; {
		if time.Since(allowed) >= heartbeat {
			if allowed = time.Now(); a.allow(x) != nil {
				return nil // the key is no longer valid; a reconnect gets the error
			}
		}
		some, err := write(ctx)
		if err != nil {
			return err
		}
		wait := interval
		if some {
			lastSent, wait = time.Now(), interval/10
		} else if time.Since(lastSent) >= heartbeat {
			lastSent = time.Now()
			_, _ = x.w.Write([]byte(":\n\n"))
		}
		if http.NewResponseController(x.w).Flush() != nil {
			return nil // the caller is gone
		}
		pause.Reset(wait)
		select {
		case <-pause.C:
		case <-a.env.Requests.Finished():
			return nil // the caller resumes at another node
		case <-ctx.Done():
			return nil
		}
	}
}
