package roomhttp

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/weftsync/weft/internal/memory/budget"
	"github.com/weftsync/weft/internal/testutil/hosttest"
	"github.com/weftsync/weft/room"
)

// Repeating such a request would not help, so its status is final.
func TestWhatCanNeverFitIsRefusedForGood(t *testing.T) {
	x := start(t, func(c *Config) { c.Host = hosttest.WithBudget(c.Host, budget.New(32<<20)) })
	x.create("r")
	long := `{"timestamp":1,"state":{"a":{"_exists":true,"f":"` + strings.Repeat("x", 9<<20) + `"}}}`
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	if _, err := w.Write([]byte(long)); err != nil || w.Close() != nil {
		t.Fatal(err)
	}
	for _, a := range []*answer{
		x.do("PUT", "/v1/rooms/s", long),
		x.do("PUT", "/v1/rooms/s", packed.String(), "Content-Encoding", "gzip"),
		x.do("PATCH", doc, `[{"op":"add","path":"/a","value":{"p":[`+strings.Repeat("0,", 500_000)+`0]}}]`, "Content-Type", jsonPatch),
		x.do("POST", "/v1/rooms/r/restore", `{"document":{"timestamp":1,"state":{}},"keys":[`+strings.Repeat(`"k",`, 200_000)+`"k"]}`),
	} {
		a.refused(http.StatusRequestEntityTooLarge, "memory limit of 32 MiB")
		if after := a.header.Get("Retry-After"); after != "" {
			t.Errorf("Retry-After: %s", after)
		}
	}
	x.get("/v1/rooms/s").refused(http.StatusNotFound, "")
	x.get("/v1/rooms/r").is(http.StatusOK, `{"id":"r","timestamp":"*","keys":0,"bytes":"*","sessions":0,"lastChange":"*","owner":"n1"}`)
}

// The tombstones must be in memory for the copy, so waiting for their eviction would not help.
func TestCopyCountsTheTombstonesOfTheRoomThatItReplaces(t *testing.T) {
	var host room.Host
	x := start(t, func(c *Config) { host, c.Host = c.Host, hosttest.WithBudget(c.Host, budget.New(32<<20)) })
	for id, keys := range map[string]int{"r": 10_000, "deleted": 80_000} {
		_, err := host.Create(t.Context(), id, board(t, keys))
		mustSucceed(t, err)
	}
	mustSucceed(t, host.Delete(t.Context(), "deleted", 0))
	x.do("POST", "/v1/rooms/r/copy", `{"to":"deleted"}`).refused(http.StatusRequestEntityTooLarge, "memory limit of 32 MiB")
	x.do("POST", "/v1/rooms/r/copy", `{"to":"new"}`).is(http.StatusCreated, `{"id":"new","timestamp":"*","keys":10000,"bytes":"*","sessions":0,"lastChange":"*","owner":"n1"}`)
}

// board returns a document with some small components.
func board(t *testing.T, keys int) *room.Snapshot {
	t.Helper()
	state := make([]string, keys)
	for i := range state {
		state[i] = fmt.Sprintf(`"%d/a":{"_exists":true}`, i)
	}
	s, err := room.ParseSnapshot([]byte(`{"timestamp":1,"state":{` + strings.Join(state, ",") + `}}`))
	mustSucceed(t, err)
	return s
}

// Timestamps from the clock are half of an export's text, and little of its room.
func TestExportWithTimestampsFitsIntoOneRequest(t *testing.T) {
	x := start(t, func(c *Config) { c.Host = hosttest.WithBudget(c.Host, budget.New(32<<20)) })
	var state, timestamps []string
	for i := range 12_400 {
		state = append(state, fmt.Sprintf(`"%036d/block":{"_exists":true,"position":[1,2],"size":[200,200],"rotateZ":0,"rank":"a0","parentId":null}`, i))
		timestamps = append(timestamps, fmt.Sprintf(`"%036d/block":{"_exists":%[2]d,"position":%[2]d,"size":%[2]d,"rotateZ":%[2]d,"rank":%[2]d,"parentId":%[2]d}`, i, int64(18e13)))
	}
	export := `{"timestamp":180000000000000,"state":{` + strings.Join(state, ",") + `},"timestamps":{` + strings.Join(timestamps, ",") + `}}`
	x.do("PUT", "/v1/rooms/r", export).is(http.StatusCreated, `{"id":"r","timestamp":"*","keys":12400,"bytes":"*","sessions":0,"lastChange":"*","owner":"n1"}`)
}
