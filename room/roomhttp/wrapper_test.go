package roomhttp

import (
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
