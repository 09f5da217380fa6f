package roomhttp

import (
	"errors"
	"net/http"

	"github.com/danielgtaylor/huma/v2"
	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"github.com/weftsync/weft/room"
)

func (a *api) restoreOperation() operation {
	return operation{
		method: "POST", path: "/v1/rooms/{room}/restore", id: "restoreRoom", scope: RoomsWrite,
		does: "Puts a room back to the given document, as one new change that open pages follow. " +
			"Singletons that the document lacks are kept, because a page cannot delete one.",
		params: []*huma.Param{ifMatchHeader, idempotencyHeader},
		takes:  asJSON(Restore{}),
		status: http.StatusOK, gives: asJSON(Restored{}),
		errors: []int{
			http.StatusNotFound, http.StatusPreconditionFailed, http.StatusRequestEntityTooLarge, http.StatusUnprocessableEntity,
			http.StatusTooManyRequests, http.StatusNotImplemented, http.StatusInsufficientStorage,
		},
		do: a.restoreRoom,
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
	if r.If, err = ifMatch(x.header("If-Match")); err != nil {
		return err
	}
	r.Key, r.Body = x.idempotency(text)
	if err := readRestore(text, &r); err != nil {
		return err
	}
	if err := a.fits(len(text)); err != nil {
		return err
	}
	done, err := restorer.Restore(x.r.Context(), x.room, r)
	if errors.Is(err, room.ErrUpgrading) {
		return problem(http.StatusServiceUnavailable, "%s; nothing has changed, so try again when all nodes run this release", err.Error())
	}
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
			if r.Document, err = room.ParseSnapshot(value); err != nil {
				return problem(http.StatusBadRequest, "document: %s", err.Error())
			}
			hasState := false
			_ = members(value, func(name string, _ jsontext.Value) error { // it has just been parsed
				hasState = hasState || name == "state"
				return nil
			})
			if !hasState {
				return problem(http.StatusBadRequest, `document has no state; to empty the room, send {"timestamp":0,"state":{}}`)
			}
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
