package roomhttp

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
	"github.com/weftsync/weft/store"
)

func TestExportListsDeletedRooms(t *testing.T) {
	x := start(t)
	for _, id := range []string{"a1", "a2", "a3", "b"} {
		x.create(id)
	}
	x.do("DELETE", "/v1/rooms/a2?closedFor=never", "").is(400, `"*"`)
	x.do("DELETE", "/v1/rooms/a2?closedFor=1h", "").is(204, "")
	x.get("/v1/export?limit=2").is(200, `{"items":["a1","a2"],"next":"a2"}`)
	x.get("/v1/export?limit=2&after=a2").is(200, `{"items":["a3","b"],"next":null}`)
	x.get("/v1/rooms/a1/export").is(200, `{"timestamp":0,"state":{},"timestamps":{},"record":{"created":true}}`)
	x.get("/v1/rooms/a2/export").is(200, `{"timestamp":"*","state":{},"timestamps":{},"record":{"deleted":"*"}}`)

	narrow := serve(t, x.host, func(c *Config) { c.Access = bearer{} })
	narrow.get("/v1/export", "Authorization", "Bearer "+RoomsRead).is(200, `{"items":["a1","a2","a3"],"next":null}`)
	x.get("/v1/rooms/none/export").is(404, `"*"`)
}

func TestExportShowsBansOnlyWithTheirScope(t *testing.T) {
	x := start(t)
	x.create("a")
	for _, bad := range []string{`{}`, `{"ttl":"-1h"}`, `{"ttl":"1h","why":""}`} {
		x.do("PUT", "/v1/rooms/a/bans/c", bad).is(400, `"*"`)
	}
	x.do("PUT", "/v1/rooms/a/bans/c", `{"ttl":"1h","reason":"spam"}`).is(204, "")
	x.get("/v1/rooms/a/export").is(200, `{"timestamp":0,"state":{},"timestamps":{},"record":{"created":true,"bans":[{"clientId":"c","until":"*","reason":"spam"}]}}`)
	x.do("PUT", "/v1/rooms/a/subjects/u/ban", `{"ttl":"1h"}`).is(204, "")

	reader := serve(t, x.host, func(c *Config) { c.Access = bearer{} })
	got := reader.get("/v1/rooms/a/export", "Authorization", "Bearer "+RoomsRead).is(200, `{"timestamp":0,"state":{},"timestamps":{},"record":{"created":true}}`)
	if left := got.header.Get("Weft-Left-Out"); left != "bans" {
		t.Errorf("left out: %q", left)
	}
}

// failing is a storage whose saves can be made to fail.
type failing struct {
	store.Memory
	broken atomic.Bool
}

func (f *failing) Save(ctx context.Context, id string, s *room.Snapshot) error {
	if f.broken.Load() {
		return errors.New("/a/private/path is full")
	}
	return f.Memory.Save(ctx, id, s)
}

// Neither a request nor its repetition looks as if it were done.
func TestFailedSaveIsAnError(t *testing.T) {
	storage := new(failing)
	rooms := room.NewManager(room.Config{Storage: storage})
	x := serve(t, rooms)
	x.create("r")
	if err := rooms.Ban(t.Context(), "r", "c", time.Hour, ""); err != nil {
		t.Fatal(err)
	}
	storage.broken.Store(true)
	for _, r := range [][3]string{
		{"PUT", "/v1/rooms/new", ""},
		{"PATCH", "/v1/rooms/r/document", `{"documentPatches":[{"a/B":{"_exists":true}}]}`},
		{"POST", "/v1/rooms/r/copy", `{"to":"copy"}`},
		{"POST", "/v1/rooms/r/restore", `{"document":{"timestamp":1,"state":{}}}`},
		{"DELETE", "/v1/rooms/r/bans/c", ""},
		{"DELETE", "/v1/rooms/r/bans", ""},
		{"PUT", "/v1/rooms/r/bans/c", `{"ttl":"1h"}`},
		{"DELETE", "/v1/rooms/r", ""},
	} {
		for range 2 {
			got := x.do(r[0], r[1], r[2])
			if got.status != http.StatusInternalServerError || !strings.Contains(got.body, "could not be saved") || strings.Contains(got.body, "private") {
				t.Errorf("%s %s: %d %s", r[0], r[1], got.status, got.body)
			}
		}
	}
	storage.broken.Store(false)
	if err := rooms.CloseAll(t.Context(), protocol.CloseRestart); err != nil {
		t.Error(err)
	}
}
