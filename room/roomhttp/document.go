package roomhttp

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/memory/budget"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/internal/wire/apiv1"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/history"
)

func (a *api) documentOperations() []operation {
	keys := listQuery("keys", "Return only these keys. Repeat the parameter for each key.")
	return []operation{
		{
			method: "GET", path: "/v1/rooms/{room}/document", id: "getDocument", scope: RoomsRead,
			summary: "Returns a room's document, now or as it was, in the form of the published server's files. The ETag is its timestamp.",
			params: slices.Concat(atParams, []*huma.Param{
				keys, ifMatchHeader, ifUnmodifiedSinceHeader,
				header("If-None-Match", "ETags: the answer is 304 if the document has one of them."),
				header("If-Modified-Since", "A date: the answer is 304 if the document has not changed since."),
			}),
			status: http.StatusOK, responseBody: asJSON(apiv1.Snapshot{}), errors: append([]int{http.StatusNotModified}, historyErrors...),
			conditional: true, do: a.getDocument,
		},
		{
			method: "PATCH", path: "/v1/rooms/{room}/document", id: "patchDocument", scope: RoomsEdit,
			summary:     "Applies one change to a document and broadcasts it to the room. Once the request is answered, the change is on disk or in Redis.",
			params:      append([]*huma.Param{unchangedSinceParam}, conditionHeaders...),
			requestBody: types{"application/json": apiv1.Change{}, jsonPatch: []step{}},
			status:      http.StatusOK, responseBody: asJSON(changed{}),
			errors:      []int{http.StatusNotFound, http.StatusConflict, http.StatusInsufficientStorage},
			conditional: true, keys: storedByRoom, do: a.patchDocument,
		},
		a.restoreOperation(),
	}
}

const jsonPatch = "application/json-patch+json"

func (a *api) getDocument(x *exchange) error {
	ctx, keys := x.r.Context(), x.query("keys")
	if at, err := x.at(); err != nil {
		return err
	} else if !at.IsZero() {
		return a.getDocumentAt(x, at, keys)
	}
	info, err := a.config.Host.Info(ctx, x.room)
	if err != nil {
		return err
	}
	if err := x.conditions.required(info); err != nil {
		return err
	}
	unchanged := x.conditions.known(info)
	if unchanged || x.r.Method == http.MethodHead {
		x.w.Header().Set("ETag", etag(info.Timestamp))
		if unchanged {
			x.w.WriteHeader(http.StatusNotModified)
		}
		return nil
	}
	s, free, err := a.document(x, info, keys...)
	defer free()
	if err != nil {
		return err
	}
	if err := x.conditions.required(asOf(info, s)); err != nil {
		return err
	}
	x.sendDocument(s)
	return nil
}

// getDocumentAt answers with an earlier document. The preconditions are about that one.
func (a *api) getDocumentAt(x *exchange, at history.Moment, keys []string) error {
	s, free, err := a.documentAt(x, at, keys...)
	defer free()
	if err != nil {
		return err
	}
	if s.Timestamp() != 0 {
		x.w.Header().Set("Weft-Time", history.PointOf(s).Time.Format(time.RFC3339Nano))
	}
	then := room.Info{Timestamp: s.Timestamp()}
	if err := x.conditions.required(then); err != nil {
		return err
	}
	if x.conditions.known(then) {
		x.w.Header().Set("ETag", etag(then.Timestamp))
		x.w.WriteHeader(http.StatusNotModified)
		return nil
	}
	x.sendDocument(s)
	return nil
}

func (x *exchange) sendDocument(s *room.Snapshot) {
	x.w.Header().Set("ETag", etag(s.Timestamp()))
	x.w.Header().Set("Content-Type", "application/json")
	_, _ = s.WriteTo(x.w) // the caller may be gone
}

// document reads a document, or only the given keys. The result counts as memory in use until free
// is called, even on error.
func (a *api) document(x *exchange, of room.Info, keys ...string) (s *room.Snapshot, free func(), err error) {
	if len(keys) > 0 { // probably small
		if s, err = a.config.Host.Document(x.r.Context(), of.ID, keys...); err != nil {
			return nil, func() {}, err
		}
		free, err = a.bodies.reserve(x, budget.BodySending, int64(s.Size()))
		return s, free, err
	}
	free, err = a.bodies.reserve(x, budget.BodySending, int64(of.Bytes))
	if err == nil && a.driven.Peers != nil { // a single node shares the room's memory
		err = x.reserve(2 * of.Bytes)
	}
	if err == nil {
		s, err = a.config.Host.Document(x.r.Context(), of.ID)
	}
	return s, free, err
}

func (a *api) patchDocument(x *exchange) error {
	text, free, err := a.bodies.read(x, int64(a.config.Limits.MaxMessageBytes))
	defer free()
	if errors.As(err, new(*http.MaxBytesError)) {
		return problem(http.StatusRequestEntityTooLarge, "a change is limited to %d bytes; send it in parts, or raise max-message-bytes", a.config.Limits.MaxMessageBytes)
	}
	if err != nil {
		return err
	}
	var w room.Write
	var missing meta.Positions
	write := func() (int64, error) {
		return a.config.Host.Write(driver.WithMissing(x.r.Context(), &missing), x.room, w)
	}
	if mediaType(x.r) == jsonPatch {
		var steps []step
		steps, err = readSteps(x, text)
		write = func() (int64, error) { return a.writeSteps(x, w, steps) }
	} else {
		err = readChange(text, &w)
	}
	if err != nil {
		return err
	}
	w.Key, w.Body = x.idempotency(text)
	var timestamp int64
	err = a.conditionally(x, func(must *int64) (err error) {
		w.If = must
		if x.query(unchangedSince) != nil {
			timestamp, err = x.writeIfUnchanged(&w, write)
		} else {
			timestamp, err = write()
		}
		return err
	})
	if err != nil {
		return err
	}
	x.w.Header().Set("ETag", etag(timestamp))
	answer := changed{Changed: apiv1.Changed{Timestamp: timestamp}}
	answer.listIgnored(w.Patches, missing)
	return x.send(http.StatusOK, answer)
}

// readChange parses a [Change] without copying.
func readChange(text []byte, w *room.Write) error {
	err := members(text, func(name string, value jsontext.Value) error {
		switch name {
		case "documentPatches":
			w.Patches = []byte(value)
			return checkExists(value, name, inPatches)
		case "clientId":
			if json.Unmarshal(value, &w.Client) != nil || value.Kind() != '"' {
				return problem(http.StatusBadRequest, "clientId must be a string")
			}
			if w.Client != "" {
				return checkID("clientId", w.Client)
			}
		default:
			return problem(http.StatusBadRequest, "%s is not a known field: a change has documentPatches and clientId", truncate(name))
		}
		return nil
	})
	if err == nil && w.Patches == nil {
		err = problem(http.StatusBadRequest, "documentPatches is missing: a list of patches")
	}
	return err
}

// maxAttempts limits the attempts to make a change that conflicts with concurrent writes.
const maxAttempts = 100

// maxPatched is the approximate memory limit for one copy of the components that a JSON Patch
// refers to.
const maxPatched = 64 << 20

// attempt evaluates a JSON Patch against the current document.
func (a *api) attempt(x *exchange, steps []step, keys []string, must *int64) (now int64, patches []byte, err error) {
	s, free, err := a.document(x, room.Info{ID: x.room}, keys...)
	defer free()
	if err != nil {
		return 0, nil, err
	}
	if must != nil && *must != s.Timestamp() {
		return 0, nil, room.ErrChanged
	}
	tooLarge := problem(http.StatusRequestEntityTooLarge, "these components are too large for a JSON Patch; send documentPatches")
	if s.Size() > maxPatched {
		return 0, nil, tooLarge
	}
	if err := x.reserve(s.Size()); err != nil {
		return 0, nil, err
	}
	snapshot, err := s.MarshalJSON()
	if err != nil {
		return 0, nil, err
	}
	weight := wire.Weight(snapshot)
	if weight > maxPatched {
		return 0, nil, tooLarge
	}
	done, err := a.bodies.reserve(x, budget.BodyHandling, 2*int64(weight))
	defer done()
	if err == nil {
		patches, err = patchesWithin(x.r.Context(), steps, snapshot)
	}
	return s.Timestamp(), patches, err
}

var errNotWritten = errors.New("no write has used the key")

// earlierWrite returns the timestamp of an earlier write with w's idempotency key, or errNotWritten. It
// changes nothing.
func (a *api) earlierWrite(x *exchange, w room.Write) (int64, error) {
	if w.Key == "" {
		return 0, errNotWritten
	}
	w.If, w.Keys, w.Patches = impossibleTimestamp(), nil, []byte("[]")
	timestamp, err := a.config.Host.Write(x.r.Context(), x.room, w)
	if errors.Is(err, room.ErrChanged) {
		return 0, errNotWritten
	}
	return timestamp, err
}

// writeSteps writes a JSON Patch. Its effect depends on the document, so it is evaluated here, and
// the result is written only if the same components have not changed in the meantime.
func (a *api) writeSteps(x *exchange, w room.Write, steps []step) (int64, error) {
	ctx, host := x.r.Context(), a.config.Host
	if timestamp, err := a.earlierWrite(x, w); !errors.Is(err, errNotWritten) {
		return timestamp, err
	}
	if len(steps) == 0 {
		w.Patches = []byte("[]")
		return host.Write(ctx, x.room, w)
	}
	keys := keysOf(steps)
	for range maxAttempts {
		now, patches, err := a.attempt(x, steps, keys, w.If)
		if err != nil {
			// The patch may no longer apply because a concurrent retry has just written it.
			if timestamp, err := a.earlierWrite(x, w); !errors.Is(err, errNotWritten) {
				return timestamp, err
			}
			return 0, err
		}
		attempt := w
		attempt.Patches = patches
		if w.If == nil {
			attempt.If, attempt.Keys = &now, keys
		}
		timestamp, err := host.Write(ctx, x.room, attempt)
		if w.If != nil || !errors.Is(err, room.ErrChanged) {
			return timestamp, err
		}
	}
	return 0, problem(http.StatusServiceUnavailable, "other writers keep changing the same components; try again")
}
