package weft_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/klauspost/compress/zstd"

	"github.com/weftsync/weft"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/webhook"
	"github.com/weftsync/weft/store/archive"
	"github.com/weftsync/weft/store/archive/archivetest"
)

// The endpoint is down while the old server runs, and the new server has another data folder.
func TestWebhooksOutlastADeploy(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for final deliveries")
	}
	t.Parallel()
	for _, deploy := range []string{"stop first", "overlapping"} {
		t.Run(deploy, func(t *testing.T) {
			t.Parallel()
			var mu sync.Mutex
			var got []room.NoticeKind
			endpoint := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				var event webhook.Payload
				if r.URL.RawQuery == "old" || json.NewDecoder(r.Body).Decode(&event) != nil {
					w.WriteHeader(http.StatusServiceUnavailable)
					return
				}
				mu.Lock()
				defer mu.Unlock()
				got = append(got, event.Type)
			}))
			t.Cleanup(endpoint.Close)
			store := new(archivetest.Memory)
			_, err := archive.Init(t.Context(), archive.Config{Backend: store})
			must(t, err)
			start := func(name, dir string) *weft.Server {
				a, err := archive.Open(t.Context(), archive.Config{Backend: store})
				must(t, err)
				return open(t, weft.Config{
					Storage: a, DataDir: dir, NoLog: true, Webhooks: []webhook.Endpoint{{URL: endpoint.URL + "?" + name, Secret: hookSecret}},
					Tune: func(s *weft.Settings) { s.Webhooks.AllowPrivate = true },
				})
			}

			old := start("old", t.TempDir())
			write(t, old, "plan", note("a", "confidential"))
			if deploy == "stop first" {
				must(t, old.Close(t.Context()))
				if text := spooledText(t, store); !strings.Contains(text, "plan") || strings.Contains(text, "confidential") {
					t.Errorf("the archive should have the events, and no content in them: %s", text)
				}
			}
			next := start("new", "")
			must(t, next.Rooms().Erase(t.Context(), "plan", 0, room.Guard{}))
			if text := spooledText(t, store); text != "" {
				t.Errorf("after an erasure, the archive has the room's events: %s", text)
			}
			poll.Until(t, "the old server's events, and the new one's", func() bool {
				mu.Lock()
				defer mu.Unlock()
				return slices.Contains(got, room.RoomCreated) && slices.Contains(got, room.DocumentChanged) && slices.Contains(got, room.RoomDeleted)
			})
		})
	}
}

// spooledText returns the undelivered webhooks in an archive.
func spooledText(t *testing.T, store *archivetest.Memory) string {
	decoder, err := zstd.NewReader(nil)
	must(t, err)
	defer decoder.Close()
	keys, err := store.List(t.Context(), "webhooks/", "", 100)
	must(t, err)
	var text []byte
	for _, key := range keys {
		body, _, err := store.Get(t.Context(), key, 1<<20)
		must(t, err)
		text, err = decoder.DecodeAll(body, text)
		must(t, err)
	}
	return string(text)
}
