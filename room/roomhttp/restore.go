package roomhttp

import (
	"net/http"
	"slices"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"github.com/weftsync/weft/internal/roomfile"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/history"
)

func (a *api) restoreOperation() operation {
	return operation{
		method: "POST", path: "/v1/rooms/{room}/restore", id: "restoreRoom", scope: RoomsWrite,
		summary: "Puts a room back to an earlier moment or a given document, as one new change that open pages follow. " +
			"Singletons that the document lacks are kept, because a page cannot delete one.",
		params:      conditionHeaders,
		requestBody: asJSON(Restore{}),
		status:      http.StatusOK, responseBody: asJSON(Restored{}),
		errors:      append([]int{http.StatusInsufficientStorage}, historyErrors...),
		conditional: true, keys: storedByRoom, do: a.restoreRoom,
	}
}

// Restore says what to put a room back to: one of At, Version and Document.
type Restore struct {
	Document Snapshot `json:"document,omitzero" required:"false" doc:"Instead of at: a document as GET returns it, or a file of an export."`
	DryRun   bool     `json:"dryRun,omitempty" doc:"Only count what would change."`

	At          Moment   `json:"at,omitempty" doc:"A timestamp of the room, or an RFC 3339 time. It also brings back a deleted room."`
	Version     *string  `json:"version,omitempty" doc:"Instead of at: the id or the name of a version."`
	Keys        []string `json:"keys,omitempty" doc:"Only these components, or whole entities by their ids. Default: all."`
	OnlyDeleted bool     `json:"onlyDeleted,omitempty" doc:"Bring back what has been deleted since, and touch nothing else."`
}

// Restored is the outcome of a restore.
type Restored struct {
	Timestamp int64 `json:"timestamp" doc:"The document's timestamp afterwards."`
	Created   int   `json:"created" doc:"Components that the room lacked."`
	Changed   int   `json:"changed" doc:"Components that had other values."`
	Deleted   int   `json:"deleted" doc:"Components that the earlier document lacks."`

	Entities Entities `json:"entities"`
	At       *Point   `json:"at,omitempty" doc:"The moment that was restored. Where the changes are no longer kept, it is earlier than the one asked for."`
	Revived  bool     `json:"revived,omitempty" doc:"The room had been deleted."`
	// Unmatched is a pointer so that the struct can be compared.
	Unmatched *[]Unmatched `json:"unmatched,omitempty" doc:"The keys that neither the room nor the earlier document has, or the author of a revert who changed nothing in its span."`
	Repairs
}

func (x *exchange) shownRestored(done room.Restored) Restored {
	shown := Restored{
		Timestamp: done.Timestamp, Created: done.Created, Changed: done.Changed, Deleted: done.Deleted,
		Entities: Entities(done.Entities), Revived: done.Revived, Repairs: shownRepairs(x.repairs),
	}
	if !done.FromTime.IsZero() {
		shown.At = &Point{done.From, done.FromTime}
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
	var at Moment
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
// [roomfile.LacksState].
func readDocument(text []byte, state string, bare ...string) (*room.Snapshot, error) {
	s, err := room.ParseSnapshot(text)
	if err != nil {
		return nil, problem(http.StatusBadRequest, "document: %s", err.Error())
	}
	if roomfile.LacksState(text, bare...) {
		return nil, problem(http.StatusBadRequest, `document has no state; an empty one is {"timestamp":0,"state":{}}`)
	}
	return s, members(text, func(name string, value jsontext.Value) error {
		if name != "state" {
			return nil
		}
		return checkExists(value, state, inState)
	})
}
