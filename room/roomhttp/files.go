package roomhttp

import (
	"cmp"
	"errors"
	"math"
	"net/http"
	"regexp"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/weftsync/weft/internal/text/setting"
	"github.com/weftsync/weft/internal/transport/web"
	"github.com/weftsync/weft/internal/wire/apiv1"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/files"
)

func (a *api) fileOperations() []operation {
	const one = "/v1/rooms/{room}/files/{id}"
	content := types{"application/octet-stream": rawBytes("")}
	listParams := []*huma.Param{query("after", "string", "`next` from the previous page."), limitParam}
	list := []operation{
		{
			method: "GET", path: "/v1/rooms/{room}/files", id: "listFiles", scope: RoomsRead,
			summary: "Lists a room's files, sorted bytewise by id.",
			params:  listParams, status: http.StatusOK, responseBody: asJSON(apiv1.List[apiv1.File]{}),
			do: a.listFiles,
		},
		{
			method: "PUT", path: one, id: "putFile", scope: RoomsEdit,
			summary: "Stores a file in a room, which need not exist yet. The id has up to 128 letters, digits, dots, hyphens and underscores. " +
				"The same bytes again get 200, and other bytes 409.",
			requestBody: content, status: http.StatusCreated, responseBody: asJSON(apiv1.File{}),
			errors:  []int{http.StatusOK, http.StatusNotFound, http.StatusConflict, http.StatusInsufficientStorage},
			streams: true, keys: notStored, do: a.putFile,
		},
		{
			method: "GET", path: one, id: "getFile", scope: RoomsRead,
			summary: "Returns a file, with the Content-Type that its bytes show.",
			status:  http.StatusOK, responseBody: content, errors: []int{http.StatusNotFound, http.StatusInternalServerError},
			streams: true, do: a.getFile,
		},
		{
			method: "DELETE", path: one, id: "deleteFile", scope: RoomsWrite,
			summary: "Removes a file for good, even if the document names it.",
			status:  http.StatusNoContent, errors: []int{http.StatusNotFound},
			do: a.deleteFile,
		},
		{
			method: "POST", path: "/v1/rooms/{room}/prune-files", id: "pruneFiles", scope: RoomsWrite,
			summary: "Removes the files whose ids occur neither in the room's document nor in its kept history.",
			params: []*huma.Param{
				query("olderThan", "string", "Spares files that were uploaded or in the document more recently. Default 168h; 0s spares none."),
				query("dryRun", "boolean", "Changes nothing, and says what would be removed."),
			},
			status: http.StatusOK, responseBody: asJSON(apiv1.PrunedFiles{}),
			streams: true, keys: notStored, do: a.pruneFiles,
		},
	}
	for i := range list {
		list[i].errors = append(list[i].errors, http.StatusNotImplemented)
		if a.config.Files == nil {
			list[i].do = a.filesOff
		}
	}
	return append(list, operation{
		method: "GET", path: "/v1/files", id: "listRoomsWithFiles", scope: RoomsRead,
		summary: "Lists the ids of the rooms that have files, in no useful order. A page may be short before the last. " +
			"It also answers while files are off, so that a backup does not overlook them.",
		params: append(listParams, prefixParam), status: http.StatusOK, responseBody: asJSON(apiv1.List[string]{}),
		do: a.listRoomsWithFiles,
	})
}

func (a *api) filesOff(*exchange) error {
	return problem(http.StatusNotImplemented, "files are off: %s", a.spell(setting.StartServerWithFiles))
}

// rawBytes describes a body of any bytes.
type rawBytes string

func (rawBytes) Schema(huma.Registry) *huma.Schema {
	return &huma.Schema{Type: "string", Format: "binary"}
}

func shownFiles(list []files.Info) []apiv1.File {
	shown := make([]apiv1.File, len(list))
	for i, info := range list {
		shown[i] = apiv1.File(info)
	}
	return shown
}

// sendListed sends a part of a list, which is the last if next is empty.
func sendListed[T any](x *exchange, items []T, next string) error {
	return x.send(http.StatusOK, apiv1.List[T]{Items: items, Next: unlessEmpty(next)})
}

func (a *api) listFiles(x *exchange) error {
	limit, err := x.limit()
	if err != nil {
		return err
	}
	list, next, err := a.files.List(x.r.Context(), x.room, x.text("after"), limit)
	if err != nil {
		return err
	}
	return sendListed(x, shownFiles(list), next)
}

var roomsCursor = regexp.MustCompile(`^([0-9a-f]{64}/\d{1,19})?$`)

func (a *api) listRoomsWithFiles(x *exchange) error {
	const maxListed = 50 // each room takes three requests to the storage
	limit, err := x.limit()
	if err != nil {
		return err
	}
	if !roomsCursor.MatchString(x.text("after")) {
		return problem(http.StatusBadRequest, "set after to the value of next, or leave it out")
	}
	allowed := []string{}
	if a.files == nil {
		return sendListed(x, allowed, "")
	}
	rooms, next, err := a.files.Rooms(x.r.Context(), x.text("after"), min(limit, maxListed))
	if err != nil {
		return err
	}
	for _, id := range rooms {
		if strings.HasPrefix(id, x.text("prefix")) && x.caller.May(RoomsRead, id) {
			allowed = append(allowed, id)
		}
	}
	return sendListed(x, allowed, next)
}

func (a *api) putFile(x *exchange) error {
	if encoding := x.r.Header.Get("Content-Encoding"); encoding != "" && encoding != "identity" || mediaType(x.r) == "multipart/form-data" {
		return problem(http.StatusUnsupportedMediaType, "the body must be the file's bytes, without a form or a Content-Encoding; with curl, use -T FILE")
	}
	info, created, err := a.files.Put(x.r.Context(), x.room, x.r.PathValue("id"), web.FileBody(x.w, x.r), x.r.ContentLength)
	if errors.Is(err, files.ErrIncomplete) {
		return problem(http.StatusBadRequest, "the body is incomplete; send it again")
	}
	if err != nil {
		return err
	}
	return x.send(web.UploadStatus(created), apiv1.File(info))
}

func (a *api) getFile(x *exchange) error {
	content, info, err := a.files.Open(x.r.Context(), x.room, x.r.PathValue("id"))
	if err != nil {
		return err
	}
	defer content.Close()
	err = web.SendFile(x.w, x.r, info, content)
	if err != nil && x.r.Context().Err() == nil { // the response has begun, so only the log can say why it ends
		a.config.Logger.Warn("a download has failed", "room", truncate(x.room), "id", info.ID, "error", err)
	}
	return err
}

func (a *api) deleteFile(x *exchange) error {
	return a.files.Delete(x.r.Context(), x.room, x.r.PathValue("id"))
}

func (a *api) pruneFiles(x *exchange) error {
	olderThan, err := x.duration("olderThan", files.DefaultOlderThan, 0, math.MaxInt64)
	if err != nil {
		return err
	}
	dryRun := x.query("dryRun")
	if len(dryRun) > 1 || len(dryRun) == 1 && dryRun[0] != "true" && dryRun[0] != "false" {
		return problem(http.StatusBadRequest, "dryRun must be true or false")
	}
	if x.r.ContentLength != 0 { // a dry run that is asked for in a body must not become a real one
		return problem(http.StatusBadRequest, "this operation takes no body; put dryRun and olderThan into the query")
	}
	x.dryRun = x.text("dryRun") == "true"
	o := files.PruneOptions{OlderThan: cmp.Or(olderThan, -1), DryRun: x.dryRun}
	done, err := a.files.Prune(x.r.Context(), x.room, o)
	if err != nil {
		return err
	}
	return x.send(http.StatusOK, apiv1.PrunedFiles{Removed: shownFiles(done.Removed), Kept: done.Kept, InUse: done.InUse})
}

// copyFiles copies the room's files before the copy is created, so that nobody sees the copy without them.
func (a *api) copyFiles(x *exchange, to string) error {
	if a.config.Files == nil {
		return nil
	}
	x.timer.Stop()
	defer x.timer.Reset(operationTimeout)
	if err := a.files.Copy(x.r.Context(), x.room, to); !errors.Is(err, room.ErrExists) { // creating the room reports that
		return err
	}
	return nil
}
