package roomhttp

import (
	"context"
	"net/http"
	"testing"

	"github.com/weftsync/weft/room"
)

func TestWrappedHostLosesNothing(t *testing.T) {
	x := serve(t, struct{ room.Host }{startEditor(t).host})
	for _, c := range []struct {
		method, path string
		status       int
	}{
		{"GET", "/v1/rooms/r/check", http.StatusOK}, // needs the host's rules
		{"GET", "/v1/rooms/r/subjects", http.StatusOK},
		{"GET", "/v1/rooms/r/export", http.StatusOK},
		{"POST", "/v1/nodes/n1/cordon", http.StatusOK},
		{"DELETE", "/v1/rooms/r?erase=true", http.StatusNoContent},
	} {
		if a := x.do(c.method, c.path, ""); a.status != c.status {
			t.Errorf("%s %s: %d with %s", c.method, c.path, a.status, a.body)
		}
	}
}

// censor is a wrapper that shows only one component.
type censor struct{ room.Host }

func (h censor) Document(ctx context.Context, id string, _ ...string) (*room.Snapshot, error) {
	return h.Host.Document(ctx, id, "a/text")
}

func TestEntityQueriesShowOnlyWhatAWrapperShows(t *testing.T) {
	x := serve(t, censor{startEditor(t).host})
	x.finds("", "a")
	x.finds("text=plan", "")
	x.get("/v1/rooms/r/entities/f").refused(404, "no such entity")
}
