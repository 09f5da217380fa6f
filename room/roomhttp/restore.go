package roomhttp

import (
	"net/http"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"github.com/weftsync/weft/internal/roomfile"
	"github.com/weftsync/weft/room"
)

func (a *api) restoreOperation() operation {
	return operation{
		method: "POST", path: "/v1/rooms/{room}/restore", id: "restoreRoom", scope: RoomsWrite,
		does: "Puts a room back to the given document, as one new change that open pages follow. " +
			"Singletons that the document lacks are kept, because a page cannot delete one.",
		params: conditionHeaders,
		takes:  asJSON(Restore{}),
		status: http.StatusOK, gives: asJSON(Restored{}),
		errors:      []int{http.StatusNotFound, http.StatusNotImplemented, http.StatusInsufficientStorage},
		conditional: true, keys: theRoom, do: a.restoreRoom,
	}
}

// Restore says what to put a room back to.
type Restore struct {
	Document Snapshot `json:"document" doc:"A document as GET returns it, or a file of an export."`
	DryRun   bool     `json:"dryRun,omitempty" doc:"Only count what would change."`
}

// Restored is the outcome of a restore.
type Restored struct {
	Timestamp int64 `json:"timestamp" doc:"The document's timestamp afterwards."`
	Created   int   `json:"created" doc:"Components that the room lacked."`
	Changed   int   `json:"changed" doc:"Components that had other values."`
	Deleted   int   `json:"deleted" doc:"Components that the given document lacks."`
}

func (a *api) restoreRoom(x *exchange) error {
	restorer, ok := a.config.Host.(room.Restorer)
	if !ok {
		return problem(http.StatusNotImplemented, "this server cannot restore rooms; PATCH the document instead")
	}
	text, free, err := a.bodies.read(x, a.bodies.all)
	defer free()
	if err != nil {
		return err
	}
	var r room.Restore
	r.Key, r.Body = x.idempotency(text)
	if err := readRestore(text, &r); err != nil {
		return err
	}
	if err := a.fits(len(text)); err != nil {
		return err
	}
	var done room.Restored
	err = a.conditionally(x, func(must *int64) (err error) {
		r.If = must
		done, err = restorer.Restore(x.r.Context(), x.room, r)
		return err
	})
	if err != nil {
		return err
	}
	x.w.Header().Set("ETag", etag(done.Timestamp))
	return x.send(http.StatusOK, Restored(done))
}

// readRestore parses a [Restore].
func readRestore(text []byte, r *room.Restore) error {
	err := members(text, func(name string, value jsontext.Value) (err error) {
		switch name {
		case "document":
			r.Document, err = readDocument(value, name+"/state")
			return err
		case "dryRun":
			if json.Unmarshal(value, &r.DryRun) != nil {
				return problem(http.StatusBadRequest, "dryRun must be true or false")
			}
		default:
			return problem(http.StatusBadRequest, "%s is not a known field: a restore has document and dryRun", truncate(name))
		}
		return nil
	})
	if err == nil && r.Document == nil {
		err = problem(http.StatusBadRequest, "document is missing: a document as GET returns it, or a file of an export")
	}
	return err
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
