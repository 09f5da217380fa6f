package roomhttp

import (
	"bytes"
	"compress/gzip"
	"net/http"
	"strings"
	"testing"

	"github.com/weftsync/weft/internal/budget"
)

// Repeating such a request would not help, so its status is final.
func TestWhatCanNeverFitIsRefusedForGood(t *testing.T) {
	x := start(t, func(c *Config) { c.Budget = budget.New(32 << 20) })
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
