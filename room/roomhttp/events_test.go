package roomhttp

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/weftsync/weft/internal/observe/journal"
	"github.com/weftsync/weft/internal/wire/apiv1"
)

// event waits for the stream's next event.
func (e *events) event() (got journal.Entry) {
	e.x.Helper()
	for e.lines.Scan() {
		line := e.lines.Text()
		if data, ok := strings.CutPrefix(line, "data: "); ok {
			if err := json.Unmarshal([]byte(data), &got); err != nil {
				e.x.Fatal(err)
			}
			return got
		}
	}
	e.x.Fatalf("the stream has ended: %v", e.lines.Err())
	return got
}

func TestSingleNodeEvents(t *testing.T) {
	t.Parallel()
	x := start(t)
	s := x.follow("/v1/events")
	first := s.event()
	if first.Node != "n1" || first.Kind != journal.Node || first.Cause != "joined" || first.Count != 1 || first.Time.IsZero() {
		t.Errorf("%+v", first)
	}
	x.do("POST", "/v1/nodes/n1/cordon", "").decode(new(apiv1.Node))
	if e := s.event(); e.Cause != "state set to cordoned" {
		t.Errorf("%+v", e)
	}
	if e := x.follow("/v1/events", "Last-Event-ID", first.ID).event(); e.Cause != "state set to cordoned" {
		t.Errorf("after the first comes %+v", e)
	}
	x.get("/v1/events", "Last-Event-ID", "x").refused(http.StatusBadRequest, "Last-Event-ID")
}
