package roomhttp

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strconv"

	"github.com/weftsync/weft/room"
)

const unchangedSince = "unchangedSince"

var unchangedSinceParam = query(unchangedSince, "integer", "The timestamp at which you have read the document. "+
	"The answer is 412 if a component that documentPatches names has changed since. Other components may have changed.")

// writeIfUnchanged gives w the condition of the parameter unchangedSince, and calls write.
func (x *exchange) writeIfUnchanged(w *room.Write, write func() (int64, error)) (int64, error) {
	since, err := strconv.ParseInt(x.text(unchangedSince), 10, 64)
	switch {
	case err != nil || since < 0:
		return 0, problem(http.StatusBadRequest, "%s must be a timestamp of the room, such as 7", unchangedSince)
	case w.Patches == nil:
		return 0, problem(http.StatusBadRequest, "%s is for documentPatches; in a JSON Patch, use test", unchangedSince)
	case w.If != nil:
		return 0, problem(http.StatusBadRequest, "give either %s or a precondition in a header", unchangedSince)
	}
	var patches []map[string]jsontext.Value
	if json.Unmarshal(w.Patches, &patches, asClientsWrite) != nil {
		return 0, problem(http.StatusBadRequest, "documentPatches must be a list of objects that map keys to fields")
	}
	for _, entries := range patches {
		w.Keys = slices.AppendSeq(w.Keys, maps.Keys(entries))
	}
	if w.Keys != nil {
		w.If = &since
	}
	timestamp, err := write()
	if errors.Is(err, room.ErrChanged) {
		return 0, problem(http.StatusPreconditionFailed, "one of these components has changed since timestamp %d; read them again", since)
	}
	return timestamp, err
}
