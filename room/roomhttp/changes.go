package roomhttp

import (
	"bytes"
	"cmp"
	"context"
	stdjson "encoding/json"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/memory/budget"
	"github.com/weftsync/weft/internal/memory/cost"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/internal/wire/apiv1"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/history"
	"github.com/weftsync/weft/room/protocol"
)

func (a *api) changeOperations() []operation {
	return []operation{{
		method: "GET", path: "/v1/rooms/{room}/changes", id: "getChanges", scope: RoomsRead,
		summary: "Returns what has changed since a moment, merged, as a reconnecting client receives it. With `Accept: text/event-stream` " +
			"later changes are streamed as events named patch, whose ids are timestamps.",
		params: []*huma.Param{
			momentQuery("since", "A timestamp that the caller has, or an RFC 3339 time. Default 0: everything."),
			momentQuery("until", "The moment at which the changes end. Default: now. A stream has none."),
			header("Last-Event-ID", "The same as since, for a reconnecting EventSource."),
		},
		status: http.StatusOK, responseBody: types{"application/json": apiv1.Changes{}, eventStream: apiv1.Event{}}, errors: historyErrors,
		streams: true, do: a.getChanges,
	}}
}

const eventStream = "text/event-stream"

func (a *api) getChanges(x *exchange) error {
	if err := x.single("until"); err != nil {
		return err
	}
	text := cmp.Or(x.header("Last-Event-ID"), x.text("since"), "0")
	from, err := parseMoment(apiv1.Moment(text), "since")
	if err != nil {
		return err
	}
	until, err := parseMoment(apiv1.Moment(x.text("until")), "until")
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(x.r.Context(), operationTimeout)
	defer cancel()
	since, notTimestamp := strconv.ParseInt(text, 10, 64)
	streams := strings.Contains(x.r.Header.Get("Accept"), eventStream)
	switch {
	case streams && !until.IsZero():
		return problem(http.StatusBadRequest, "an event stream has no end; leave out until, or ask for application/json")
	case streams && notTimestamp != nil:
		if since, err = a.timestampAt(ctx, x.room, from); err != nil {
			return err
		}
	case notTimestamp != nil, !until.IsZero():
		return a.changesBetween(ctx, x, from, until)
	}
	info, err := a.config.Host.Info(ctx, x.room) // joining would create the room
	if err != nil {
		return err
	}
	if streams {
		return a.streamChanges(x, since, info)
	}
	free, err := a.reserveDiff(x, since, info)
	defer free()
	if err != nil {
		return err
	}
	patches, since, timestamp, err := a.changesSince(ctx, x.room, since)
	if err != nil {
		return err
	}
	x.sendChanges(history.Difference{Since: since, Until: timestamp, Patches: []byte(patches)})
	return nil
}

// reserveDiff waits for the memory of the changes since a timestamp. Only the room knows their size, unless they are none
// or the whole document. The memory is held until free is called, even on error.
func (a *api) reserveDiff(x *exchange, since int64, of room.Info) (free func(), err error) {
	if since == of.Timestamp {
		return func() {}, nil
	}
	sent, err := a.bodies.reserve(x, budget.BodySending, int64(of.Bytes)) // an upper bound
	if err == nil && since <= 0 {
		err = x.reserve(of.Bytes)
	}
	return func() {
		sent()
		cost.StandBy(x.r.Context())
	}, err
}

// sendChanges writes a [Changes].
func (x *exchange) sendChanges(d history.Difference) {
	if d.Patches == nil {
		d.Patches = []byte("[]")
	}
	x.w.Header().Set("Content-Type", "application/json")
	_, _ = fmt.Fprintf(x.w, `{"since":%d,"timestamp":%d,`, d.Since, d.Until)
	if !d.SinceTime.IsZero() {
		_, _ = fmt.Fprintf(x.w, `"sinceTime":%q,`, d.SinceTime.Format(time.RFC3339Nano))
	}
	if !d.UntilTime.IsZero() {
		_, _ = fmt.Fprintf(x.w, `"time":%q,`, d.UntilTime.Format(time.RFC3339Nano))
	}
	_, _ = x.w.Write([]byte(`"documentPatches":`))
	_, _ = x.w.Write(d.Patches) // the caller may be gone
	_, _ = x.w.Write([]byte("}\n"))
}

// changesBetween answers from the room's history.
func (a *api) changesBetween(ctx context.Context, x *exchange, since, until history.Moment) error {
	h, err := a.config.Host.History()
	if err != nil {
		return err
	}
	read := func() (history.Difference, error) { return h.Changes(ctx, x.room, since, until) }
	d, free, err := readWithinBudget(a, x, read, func(d history.Difference) int { return len(d.Patches) })
	defer free()
	if err != nil {
		return err
	}
	x.sendChanges(d)
	return nil
}

// timestampAt returns the timestamp that a room had at a moment, or 0 if it did not exist yet.
func (a *api) timestampAt(ctx context.Context, id string, at history.Moment) (int64, error) {
	h, err := a.config.Host.History()
	if err != nil {
		return 0, err
	}
	s, err := h.Document(ctx, id, at, "")
	if err != nil {
		return 0, err
	}
	return s.Timestamp(), nil
}

// heartbeat is how often a stream sends a keepalive, so that proxies do not consider it dead.
const heartbeat = 15 * time.Second

// streamChanges sends changes to the caller until either side ends the stream.
func (a *api) streamChanges(x *exchange, since int64, info room.Info) error {
	if x.beginStream() {
		return nil
	}
	ctx := x.r.Context()
	free, err := a.reserveDiff(x, since, info)
	defer func() { free() }()
	if err != nil {
		return err
	}
	f, err := a.follow(ctx, x.room, since)
	if err != nil {
		return err
	}
	defer f.session.Leave()
	a.metrics.streams.Inc()
	defer a.metrics.streams.Dec()
	x.w.WriteHeader(http.StatusOK)
	s := &stream{x: x, who: subjects{}, last: info, cursor: since}
	beat := time.NewTicker(heartbeat)
	defer beat.Stop()
	for {
		frames, closed := f.take()
		for _, frame := range frames {
			if err := s.sendChange(frame); err != nil {
				return err
			}
		}
		// The headers wait for the initial diff. A change that the caller makes once it has them is then
		// an event of its own, with its author.
		if s.synced {
			if http.NewResponseController(x.w).Flush() != nil {
				return nil // the caller is gone
			}
			free()
		}
		if closed != nil {
			if *closed == wire.CloseSlowConsumer {
				a.metrics.slow.Inc()
				a.config.Logger.Info("a reader of changes was too slow and must reconnect", "room", truncate(x.room), "by", x.caller.ID())
			}
			s.sendCursor()
			return nil
		}
		select {
		case <-f.wake:
		case <-beat.C:
			if a.allow(x) != nil {
				return nil // the key is no longer valid; a reconnect gets the error
			}
			_, _ = x.w.Write([]byte(":\n\n"))
		case <-ctx.Done():
			s.sendCursor() // the caller is still there if a stop has ended the stream
			return nil
		}
	}
}

// stream is one caller's change stream.
type stream struct {
	x      *exchange
	who    subjects
	last   room.Info // the room before the stream began
	synced bool      // the initial diff has been sent
	cursor int64     // the timestamp that the caller had, and later that of the initial diff
	hasID  bool      // an event with an id has been sent
	// author has made the changes up to its timestamp.
	author struct {
		Subject, OnBehalfOf string
		Timestamp           int64
	}
}

// sendChange writes the event for a frame, if the frame is a change.
func (s *stream) sendChange(frame protocol.Frame) error {
	t, err := readFrame(frame)
	if err != nil {
		return err
	}
	switch t.kind {
	case "resync":
		_, _ = s.x.w.Write([]byte("event: reset\nid: 0\ndata: {}\n\n"))
		s.hasID = true
	case "synced":
		s.synced = true
		s.cursor = t.timestamp
	case "sessions":
		return s.who.learn(frame.Text())
	case "author":
		return stdjson.Unmarshal(frame.Text(), &s.author)
	}
	if t.patches == nil || !s.synced && t.client != "" { // the initial diff includes this change
		return nil
	}
	e := apiv1.Event{Timestamp: t.timestamp, Time: time.Now().UTC(), ClientID: t.client}
	switch {
	case s.synced && t.timestamp <= s.author.Timestamp:
		e.Subject, e.OnBehalfOf = cmp.Or(s.who[t.client], unlessEmpty(s.author.Subject)), s.author.OnBehalfOf
	case s.synced:
		e.Subject = s.who[t.client]
	case s.last.LastChange != nil && s.last.Timestamp == t.timestamp:
		e.Time = *s.last.LastChange
	}
	head, err := stdjson.Marshal(e)
	if err != nil {
		return err
	}
	if bytes.ContainsAny(t.patches, "\r\n") { // only JSON white space, but a newline would end the data field
		t.patches = bytes.Map(func(r rune) rune {
			if r == '\r' || r == '\n' {
				return ' '
			}
			return r
		}, t.patches)
	}
	_, _ = fmt.Fprintf(s.x.w, "event: patch\nid: %d\ndata: %s", t.timestamp, bytes.TrimSuffix(head, []byte("null}")))
	_, _ = s.x.w.Write(t.patches)
	_, _ = s.x.w.Write([]byte("}\n\n")) // Flush reports a disconnect
	s.hasID = true
	return nil
}

// sendCursor gives a stream that ends without any event the id to resume from. An EventSource stores an id that has no
// data, and dispatches nothing.
func (s *stream) sendCursor() {
	if !s.hasID {
		_, _ = fmt.Fprintf(s.x.w, "id: %d\n\n", s.cursor) // the caller may be gone
	}
}

// subjects maps the clients now in a room to the subjects in their metadata. They come before the subjects of their tokens.
type subjects map[string]*string

// subjectIn returns the subject that a session's metadata names, or nil.
func subjectIn(metadata []byte) *string {
	if id, ok := engine.SubjectIn(metadata); ok {
		return &id
	}
	return nil
}

// learn applies a "sessions" message.
func (s subjects) learn(text []byte) error {
	var news struct {
		Joined []struct {
			ClientID string
			Metadata jsontext.Value
		}
		Left *string
	}
	if err := json.Unmarshal(text, &news, json.MatchCaseInsensitiveNames(true), jsontext.AllowInvalidUTF8(true), jsontext.AllowDuplicateNames(true)); err != nil {
		return err
	}
	for _, x := range news.Joined {
		s[x.ClientID] = subjectIn(x.Metadata)
	}
	if news.Left != nil {
		delete(s, *news.Left)
	}
	return nil
}
