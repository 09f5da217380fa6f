package web

import (
	"cmp"
	"context"
	"errors"
	"net/http"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/storage/filestore"
)

// Refusal is the error response that a page gets.
type Refusal struct {
	Reason string // for the header Weft-Reason, and as a metric's label
	Status int
	Retry  int    // the seconds after which a retry may succeed; 0 if waiting does not help
	Text   string // a sentence for the user
}

// refusals maps errors to refusals. An entry has its own text if the error's text is only for the operator.
var refusals = []struct {
	err error
	Refusal
}{
	{filestore.ErrBadID, Refusal{"bad_request", http.StatusBadRequest, 0, ""}},
	{request.ErrBanned, Refusal{"banned", http.StatusForbidden, 0, ""}},
	{filestore.ErrReadOnly, Refusal{"read_only", http.StatusForbidden, 0, ""}},
	{filestore.ErrNoFile, Refusal{"no_file", http.StatusNotFound, 0, ""}},
	{filestore.ErrIncomplete, Refusal{"incomplete", http.StatusRequestTimeout, 1, "the upload broke off"}},
	{context.Canceled, Refusal{"incomplete", http.StatusRequestTimeout, 1, "the request broke off"}},
	{filestore.ErrDiffers, Refusal{"file_differs", http.StatusConflict, 0, ""}},
	{request.ErrDeleted, Refusal{"room_deleted", http.StatusGone, 0, ""}},
	{filestore.ErrTooLarge, Refusal{"file_too_large", http.StatusRequestEntityTooLarge, 0, ""}},
	{filestore.ErrRoomFull, Refusal{"room_files_full", http.StatusRequestEntityTooLarge, 0, ""}},
	{filestore.ErrLimited, Refusal{"limited", http.StatusTooManyRequests, 10, ""}},
	{filestore.ErrDamaged, Refusal{"file_damaged", http.StatusInternalServerError, 0, "the file is damaged"}},
	{driver.ErrClosed, Refusal{"draining", http.StatusServiceUnavailable, 1, "the server is restarting"}},
	{driver.ErrNoMemory, Refusal{"overloaded", http.StatusServiceUnavailable, 2, "the server has no memory left for files"}},
	{request.ErrNoSpace, noSpace},
}

var noSpace = Refusal{"storage_down", http.StatusInsufficientStorage, 30, "the server has no space left for files"}

// RefusalFor returns the refusal for an error of package files.
func RefusalFor(err error) Refusal {
	for _, row := range refusals {
		if errors.Is(err, row.err) {
			row.Text = cmp.Or(row.Text, err.Error())
			return row.Refusal
		}
	}
	if driver.IsStorageFull(err) {
		return noSpace
	}
	return Refusal{"storage_down", http.StatusServiceUnavailable, 2, "the room's files cannot be reached now"}
}
