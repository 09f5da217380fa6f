package integration

import (
	"compress/gzip"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weftsync/weft/integration/local"
	"github.com/weftsync/weft/internal/canvas"
	"github.com/weftsync/weft/internal/poll"
)

// What a release stored opens whole. See testdata/releases/README.md.
func TestStoresOfReleases(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		release, store string
		start          func(t *testing.T, path string) *server
	}{
		{"b0cd30d", "data.tar.gz", serveFolder},
		{"b0cd30d", "data.tar.gz", serveExport},
		{"b0cd30d", "data-renamed.tar.gz", serveUndone},
		{"b0cd30d", "redis-clean.rdb", serveRedis},
		{"b0cd30d", "redis-killed.rdb", serveRedis},
		{"97a0a69", "data.tar.gz", serveFolder},
		{"97a0a69", "redis-clean.rdb", serveRedis},
		{"97a0a69", "redis-killed.rdb", serveRedis},
	} {
		t.Run(c.release+"/"+c.store, func(t *testing.T) {
			t.Parallel()
			dir := filepath.Join("testdata", "releases", c.release)
			s := c.start(t, filepath.Join(dir, c.store))
			readStored(t, dir).check(t, s)
			if s.stop(t); s.exitCode(t) != 0 {
				t.Errorf("exit code %d", s.exitCode(t))
			}
		})
	}
}

func mustRun(t *testing.T, name string, args ...string) {
	t.Helper()
	if out, err := exec.CommandContext(t.Context(), name, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s %q: %v\n%s", name, args, err, out)
	}
}

// unpack returns a copy of the data folder in an archive.
func unpack(t *testing.T, archive string) string {
	t.Helper()
	dir := t.TempDir()
	mustRun(t, "tar", "xzf", archive, "-C", dir)
	return filepath.Join(dir, "data")
}

func serveFolder(t *testing.T, archive string) *server { return startWeft(t, unpack(t, archive)) }

func serveExport(t *testing.T, archive string) *server {
	dir := t.TempDir()
	mustRun(t, need(t, weftBinary), "export", "--data-dir", unpack(t, archive), "--dir", dir)
	return startWeft(t, dir)
}

func serveUndone(t *testing.T, archive string) *server {
	dir := unpack(t, archive)
	mustRun(t, need(t, weftBinary), "undo-renames", dir)
	return startWeft(t, dir)
}

func serveRedis(t *testing.T, dump string) *server {
	if testing.Short() {
		t.Skip("it needs redis-server and some seconds")
	}
	redis := local.Need(t, "redis-server")
	dir, at := t.TempDir(), freeAddr(t)
	mustRun(t, "cp", dump, filepath.Join(dir, "dump.rdb"))
	_, port, _ := strings.Cut(at, ":")
	db := launch(t, "redis", exec.Command(redis, "--bind", "127.0.0.1", "--port", port, "--dir", dir, "--save", ""), "")
	poll.Until(t, "Redis to load its data", func() bool { return strings.Contains(db.Log.String(), "Ready to accept") })
	s := launchWeftIn(t, "--redis-url", "redis://"+at, "--node-name", "checker", "--gossip-listen", freeAddr(t), "--peer-listen", "127.0.0.1:0")
	awaitReady(t, s)
	return s
}

// storedRooms is what the stores of a release hold.
type storedRooms struct {
	Rooms   map[string]storedDocument
	Deleted []string
	Bans    []struct{ Room, ClientID, Reason string }
	Until   time.Time // when the bans and the block on deleted rooms end
}

type storedDocument struct {
	Timestamp  float64
	State      map[string]any
	Timestamps map[string]any // nil if the release could not tell; State then has no tombstones
}

func readStored(t *testing.T, dir string) (want storedRooms) {
	t.Helper()
	file, err := os.Open(filepath.Join(dir, "expected.json.gz"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	text, err := gzip.NewReader(file)
	if err == nil {
		err = json.NewDecoder(text).Decode(&want)
	}
	if err != nil || len(want.Rooms) == 0 {
		t.Fatalf("%s has %d rooms: %v", file.Name(), len(want.Rooms), err)
	}
	return want
}

func (want storedRooms) check(t *testing.T, s *server) {
	ask := func(path string, status int, answer any) {
		t.Helper()
		code, body, err := get(s.admin + "/v1/rooms" + path)
		if err != nil || code != status || json.Unmarshal([]byte(body), answer) != nil {
			t.Fatalf("%s: status %d, %.200s, %v", path, code, body, err)
		}
	}
	refused := func(room, client string, status int) {
		t.Helper()
		c, err := dial(s.url(room, client, token(room, true, time.Hour)))
		if err == nil {
			c.drop()
		}
		if no := new(canvas.Refusal); !errors.As(err, &no) || no.Status != status {
			t.Errorf("%s joins room %q: %v, want status %d", client, room, err, status)
		}
	}

	var list struct{ Items []struct{ ID string } }
	ask("?limit=100", http.StatusOK, &list)
	var listed []string
	for _, item := range list.Items {
		listed = append(listed, item.ID)
	}
	if slices.Sort(listed); !slices.Equal(listed, slices.Sorted(maps.Keys(want.Rooms))) {
		t.Errorf("the rooms are %q", listed)
	}
	for id, document := range want.Rooms {
		var got storedDocument
		ask("/"+url.PathEscape(id)+"/document", http.StatusOK, &got)
		if document.Timestamps == nil {
			got.State, got.Timestamps = existing(got.State), nil
		}
		if !reflect.DeepEqual(got, document) {
			t.Errorf("room %q is %.500s, want %.500s", id, compact(got), compact(document))
		}
		c := join(t, s, id, "checker")
		if diff, _ := c.mustSync(t, 0); !sameJS(existing(diff), existing(document.State)) {
			t.Errorf("a client of room %q gets %.500s", id, compact(diff))
		}
		if next := c.mustPatch(t, "m", `[{"new/Note":{"_exists":true}}]`); next <= document.Timestamp {
			t.Errorf("room %q issues %v after %v", id, next, document.Timestamp)
		}
		c.leave()
	}
	for _, id := range want.Deleted {
		ask("/"+url.PathEscape(id)+"/document", http.StatusNotFound, new(any))
	}
	if time.Now().After(want.Until) {
		return
	}
	for _, id := range want.Deleted {
		refused(id, "checker", http.StatusGone)
	}
	for _, ban := range want.Bans {
		refused(ban.Room, ban.ClientID, http.StatusForbidden)
		var got struct{ Reason string }
		if ask("/"+url.PathEscape(ban.Room)+"/bans/"+ban.ClientID, http.StatusOK, &got); got.Reason != ban.Reason {
			t.Errorf("%s is banned for %q, not %q", ban.ClientID, got.Reason, ban.Reason)
		}
	}
}

// existing returns the components that are not deleted.
func existing(state map[string]any) map[string]any {
	state = maps.Clone(state)
	maps.DeleteFunc(state, func(_ string, v any) bool { return v.(map[string]any)["_exists"] == false })
	return state
}

// A server that is started on an export or on a copy of its folder cannot know what the original
// went on to issue.
func TestBackupServedAsAFolderRepeatsNoTimestamp(t *testing.T) {
	t.Parallel()
	dir, export, copied := t.TempDir(), t.TempDir(), t.TempDir()
	edit := func(dir string) float64 {
		s := startWeft(t, dir)
		defer s.stop(t)
		c := join(t, s, "r", "c")
		defer c.leave()
		return c.mustPatch(t, "m", `[{"k/A":{"_exists":true}}]`)
	}
	edit(dir)
	for range 2 {
		mustRun(t, need(t, weftBinary), "export", "--data-dir", dir, "--dir", export)
	}
	mustRun(t, "cp", "-Rp", dir+"/.", copied)
	if got := edit(dir); got != 2 {
		t.Errorf("after a clean restart the second edit has timestamp %v", got)
	}
	for name, backup := range map[string]string{"export": export, "copy": copied} {
		if got := edit(backup); got <= 2 {
			t.Errorf("the %s issues %v again", name, got)
		}
	}
}
