package roomhttp

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"net/http"
	"slices"

	"github.com/weftsync/weft/internal/storage"
	"github.com/weftsync/weft/internal/wire/apiv1"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/history"
)

func (a *api) restoreOperation() operation {
	return operation{
		method: "POST", path: "/v1/rooms/{room}/restore", id: "restoreRoom", scope: RoomsWrite,
		summary: "Puts a room back to an earlier moment or a given document, as one new change that open pages follow. " +
			"Singletons that the document lacks are kept, because a page cannot delete one.",
		params:      conditionHeaders,
		requestBody: asJSON(apiv1.Restore{}),
		status:      http.StatusOK, responseBody: asJSON(apiv1.Restored{}),
		errors:      append([]int{http.StatusInsufficientStorage}, historyErrors...),
		conditional: true, keys: storedByRoom, do: a.restoreRoom,
	}
}

func (x *exchange) shownRestored(done room.Restored) apiv1.Restored {
	shown := apiv1.Restored{
		Timestamp: done.Timestamp, Created: done.Created, Changed: done.Changed, Deleted: done.Deleted,
		Entities: apiv1.Entities(done.Entities), Revived: done.Revived, Repairs: shownRepairs(x.repairs),
	}
	if !done.FromTime.IsZero() {
		shown.At = &apiv1.Point{Timestamp: done.From, Time: done.FromTime}
	}
	return shown
}

func (a *api) restoreRoom(x *exchange) error {
	text, free, err := a.bodies.read(x, a.bodies.maxBytes)
	defer free()
	if err != nil {
		return err
	}
	if err := a.reserveRestore(x, text); err != nil {
		return err
	}
	var r room.Restore
	r.Key, r.Body = x.idempotency(text)
	at, err := readRestore(text, &r)
	if err != nil {
		return err
	}
	x.dryRun = r.DryRun
	x.hold(r.Document)
	unmatched := a.unmatchedKeys(x, at, r)
	x.enableRepair()
	var done room.Restored
	err = a.conditionally(x, func(must *int64) (err error) {
		r.If = must
		done, err = a.restore(x, at, r)
		return err
	})
	if err != nil {
		return err
	}
	x.w.Header().Set("ETag", etag(done.Timestamp))
	shown := x.shownRestored(done)
	if unmatched != nil {
		shown.Unmatched = &unmatched
	}
	return x.send(http.StatusOK, shown)
}

// restore puts a room back to a moment or, if that is zero, to r's document.
func (a *api) restore(x *exchange, at history.Moment, r room.Restore) (room.Restored, error) {
	if at.IsZero() {
		return a.config.Host.Restore(x.r.Context(), x.room, r)
	}
	h, err := a.config.Host.History()
	if err != nil {
		return room.Restored{}, err
	}
	return h.Restore(x.r.Context(), x.room, history.Restore{
		At: at, Keys: r.Keys, OnlyDeleted: r.OnlyDeleted, DryRun: r.DryRun, If: r.If, Key: r.Key, Body: r.Body,
	})
}

// readRestore parses a [Restore]. The moment is zero if it has a document.
func readRestore(text []byte, r *room.Restore) (history.Moment, error) {
	var at apiv1.Moment
	var version *string
	err := members(text, func(name string, value jsontext.Value) (err error) {
		read := func(into any, want string) error {
			if json.Unmarshal(value, into) != nil {
				return problem(http.StatusBadRequest, "%s must be %s", name, want)
			}
			return nil
		}
		switch name {
		case "document":
			r.Document, err = readDocument(value, name+"/state")
			return err
		case "at":
			return at.UnmarshalJSON(value)
		case "version":
			return read(&version, "a string")
		case "keys":
			return read(&r.Keys, "a list of strings")
		case "onlyDeleted":
			return read(&r.OnlyDeleted, "true or false")
		case "dryRun":
			return read(&r.DryRun, "true or false")
		}
		return problem(http.StatusBadRequest, "%s is not a known field: a restore has at, version or document, and keys, onlyDeleted and dryRun", truncate(name))
	})
	if err != nil {
		return history.Moment{}, err
	}
	moment, err := atOrVersion(at, version)
	switch {
	case err != nil:
	case moment.IsZero() && r.Document == nil:
		err = problem(http.StatusBadRequest, "at, version or document is missing: a timestamp or a time, the name of a version, or a document as GET returns it")
	case !moment.IsZero() && r.Document != nil:
		err = problem(http.StatusBadRequest, "give only one of at, version and document")
	case r.Keys != nil && len(r.Keys) == 0:
		err = problem(http.StatusBadRequest, "keys is empty; to restore all components, leave it out")
	case slices.Contains(r.Keys, ""):
		err = problem(http.StatusBadRequest, "/keys/%d must be the key of a component, and is empty", slices.Index(r.Keys, ""))
	}
	return moment, err
}

// readDocument parses a [Snapshot]. state is the place of its state in the body. bare is as in
// [storage.LacksState].
func readDocument(text []byte, state string, bare ...string) (*room.Snapshot, error) {
	s, err := room.ParseSnapshot(text)
	if err != nil {
		return nil, problem(http.StatusBadRequest, "document: %s", err.Error())
	}
	if storage.LacksState(text, bare...) {
		return nil, problem(http.StatusBadRequest, `document has no state; an empty one is {"timestamp":0,"state":{}}`)
	}
	return s, members(text, func(name string, value jsontext.Value) error {
		if name != "state" {
			return nil
		}
		return checkExists(value, state, inState)
	})
}
