package roomhttp

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/weftsync/weft/internal/observe/trace"
)

func TestTraceShowsFramesWithoutTheirContent(t *testing.T) {
	t.Parallel()
	x := start(t)
	c := x.connect("r", "ada")
	other := x.connect("other", "bob")
	s := x.follow("/v1/trace?room=r") // returns once tracing is on
	const edit = `{"type":"patch","messageId":"1","documentPatches":[{"secret":{"_exists":true}}]}`
	other.session.Receive([]byte(edit))
	c.session.Receive([]byte(edit))
	for _, want := range []trace.Frame{{Way: trace.In, Kind: "patch", Size: len(edit)}, {Way: trace.Out, Kind: "ack"}} {
		var line string
		for line == "" && s.lines.Scan() {
			line = s.lines.Text()
		}
		var got trace.Frame
		if err := json.Unmarshal([]byte(strings.TrimPrefix(line, "data: ")), &got); err != nil {
			t.Fatalf("%q: %v", line, err)
		}
		if got.Way != want.Way || got.Kind != want.Kind || want.Size > 0 && got.Size != want.Size || got.Node != "n1" ||
			got.Session != c.session.ID() || got.Time.IsZero() || strings.Contains(line, "secret") {
			t.Errorf("%s, want %+v", line, want)
		}
	}
	x.get("/v1/trace").refused(http.StatusBadRequest, "the parameter room")
}
