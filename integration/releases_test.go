package integration

import (
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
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
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/wire/canvas"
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
		{"78944b9", "data.tar.gz", serveFolder},
		{"78944b9", "export.tar.gz", serveFolder},
		{"78944b9", "export.tar.gz", serveImport},
		{"78944b9", "redis-clean.rdb", serveRedis},
		{"78944b9", "redis-killed.rdb", serveRedis},
		{"78944b9", "redis-cold.rdb", serveColdRedis},
		{"78944b9", "archive.tar.gz", serveArchive},
		{"78944b9", "archive.tar.gz", serveCopyOfArchive},
		{"868c752", "data.tar.gz", serveFolder},
		{"868c752", "export.tar.gz", serveFolder},
		{"868c752", "export.tar.gz", serveImport},
		{"868c752", "redis-clean.rdb", serveRedis},
		{"868c752", "redis-killed.rdb", serveRedis},
		{"868c752", "redis-cold.rdb", serveColdRedis},
		{"868c752", "archive.tar.gz", serveArchive},
		{"868c752", "archive.tar.gz", serveCopyOfArchive},
		{"b2272f7", "data.tar.gz", serveFolder},
		{"b2272f7", "data-killed.tar.gz", serveFolder},
		{"b2272f7", "data-killed.tar.gz", serveExport},
		{"b2272f7", "export.tar.gz", serveFolder},
		{"b2272f7", "export.tar.gz", serveImport},
		{"b2272f7", "redis-clean.rdb", serveRedis},
		{"b2272f7", "redis-killed.rdb", serveRedis},
		{"b2272f7", "redis-cold.rdb", serveColdRedis},
		{"b2272f7", "archive.tar.gz", serveArchive},
		{"b2272f7", "archive.tar.gz", serveCopyOfArchive},
		{"371f3b6", "data.tar.gz", serveFolder},
		{"371f3b6", "data-killed.tar.gz", serveFolder},
		{"371f3b6", "data-killed.tar.gz", serveExport},
		{"371f3b6", "redis-clean.rdb", serveRedis},
		{"371f3b6", "redis-killed.rdb", serveRedis},
		{"371f3b6", "redis-cold.rdb", serveColdRedis},
		{"371f3b6", "archive.tar.gz", serveArchive},
		{"371f3b6", "archive.tar.gz", serveCopyOfArchive},
		{"c9e4cf7", "data.tar.gz", serveFolder},
		{"c9e4cf7", "data-killed.tar.gz", serveFolder},
		{"c9e4cf7", "data-killed.tar.gz", serveExport},
		{"c9e4cf7", "redis-clean.rdb", serveRedis},
		{"c9e4cf7", "redis-killed.rdb", serveRedis},
		{"c9e4cf7", "redis-cold.rdb", serveColdRedis},
		{"c9e4cf7", "archive.tar.gz", serveArchive},
		{"c9e4cf7", "archive.tar.gz", serveCopyOfArchive},
		{"d4013f17", "data.tar.gz", serveFolder},
		{"d4013f17", "data-killed.tar.gz", serveFolder},
		{"d4013f17", "data-killed.tar.gz", serveExport},
		{"d4013f17", "redis-clean.rdb", serveRedis},
		{"d4013f17", "redis-killed.rdb", serveRedis},
		{"d4013f17", "redis-cold.rdb", serveColdRedis},
		{"d4013f17", "archive.tar.gz", serveArchive},
		{"d4013f17", "archive.tar.gz", serveCopyOfArchive},
		{"8336c435", "data.tar.gz", serveFolder},
		{"8336c435", "data-killed.tar.gz", serveFolder},
		{"8336c435", "data-killed.tar.gz", serveExport},
		{"8336c435", "redis-clean.rdb", serveRedis},
		{"8336c435", "redis-killed.rdb", serveRedis},
		{"8336c435", "redis-cold.rdb", serveColdRedis},
		{"8336c435", "archive.tar.gz", serveArchive},
		{"8336c435", "archive.tar.gz", serveCopyOfArchive},
		{"86c516a5", "data.tar.gz", serveFolder},
		{"86c516a5", "data-killed.tar.gz", serveFolder},
		{"86c516a5", "data-killed.tar.gz", serveExport},
		{"86c516a5", "export.tar.gz", serveFolder},
		{"86c516a5", "export.tar.gz", serveImport},
		{"86c516a5", "redis-clean.rdb", serveRedis},
		{"86c516a5", "redis-killed.rdb", serveRedis},
		{"86c516a5", "redis-cold.rdb", serveColdRedis},
		{"86c516a5", "archive.tar.gz", serveArchive},
		{"86c516a5", "archive.tar.gz", serveCopyOfArchive},
	} {
		t.Run(c.release+"/"+c.store, func(t *testing.T) {
			t.Parallel()
			dir := filepath.Join("testdata", "releases", c.release)
			s := c.start(t, filepath.Join(dir, c.store))
			want := readStored(t, dir)
			for id, own := range want.Timestamps[c.store] {
				own.State, own.Authors = want.Rooms[id].State, want.Rooms[id].Authors
				want.Rooms[id] = own
			}
			switch c.store {
			case "export.tar.gz":
				want.Revoked = []string{"eve"}
			case "archive.tar.gz", "redis-cold.rdb":
				want.checkHistory(t, s)
				want.Rooms = want.History.Rooms
			case "redis-clean.rdb", "redis-killed.rdb":
				want.Files = nil // a cluster without an archive has none
			}
			want.checkFiles(t, s)
			want.check(t, s)
			if s.metric(t, "weft_archive_rollbacks_total") > 0 {
				t.Error("the server takes the archive for one that went back in time")
			}
			if s.stop(t); s.exitCode(t) != 0 {
				t.Errorf("exit code %d", s.exitCode(t))
			}
		})
	}
}

// An export keeps the last copy of a deleted room, also when a later release exports into the same folder.
func TestDeletedRoomInExportOfRelease(t *testing.T) {
	t.Parallel()
	weft, export := need(t, weftBinary), unpack(t, "testdata/releases/86c516a5/export.tar.gz")
	s := startWeft(t, t.TempDir())
	mustRun(t, weft, "import", export, "--api-url", s.admin)
	getRooms(t, s, "/discarded/document", http.StatusNotFound, new(any))
	mustRun(t, weft, "export", "--dir", export, "--api-url", s.admin)
	mustRun(t, weft, "restore", "discarded", "--file", filepath.Join(export, ".weft.deleted", "discarded.json"), "--api-url", s.admin)
	var got storedDocument
	getRooms(t, s, "/discarded/document", http.StatusOK, &got)
	if want := `{"a/Note":{"_exists":true,"text":"the last copy"}}`; compact(got.State) != want {
		t.Errorf("the restored room is %s, want %s", compact(got.State), want)
	}
}

func mustRun(t *testing.T, name string, args ...string) {
	t.Helper()
	if out, err := exec.CommandContext(t.Context(), name, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s %q: %v\n%s", name, args, err, out)
	}
}

// unpack returns a copy of the one folder in a tar file.
func unpack(t *testing.T, tar string) string {
	t.Helper()
	dir := t.TempDir()
	mustRun(t, "tar", "xzf", tar, "-C", dir, "--strip-components", "1")
	return dir
}

func serveFolder(t *testing.T, tar string) *server { return startWeft(t, unpack(t, tar), "--files") }

func serveImport(t *testing.T, tar string) *server {
	s := startWeft(t, t.TempDir())
	mustRun(t, need(t, weftBinary), "import", unpack(t, tar), "--verify", "--api-url", s.admin)
	return s
}

func serveExport(t *testing.T, tar string) *server {
	dir := t.TempDir()
	mustRun(t, need(t, weftBinary), "export", "--data-dir", unpack(t, tar), "--dir", dir)
	return startWeft(t, dir, "--files")
}

func serveUndone(t *testing.T, tar string) *server {
	dir := unpack(t, tar)
	mustRun(t, need(t, weftBinary), "undo-renames", dir)
	return startWeft(t, dir)
}

func serveRedis(t *testing.T, dump string) *server { return serveCluster(t, dump) }

// serveColdRedis serves a Redis whose rooms are in the archive beside it.
func serveColdRedis(t *testing.T, dump string) *server {
	return serveCluster(t, dump, archiveFlags(fileURL(unpack(t, filepath.Join(filepath.Dir(dump), "archive.tar.gz"))))...)
}

// serveArchive serves a cluster's archive after the loss of its Redis.
func serveArchive(t *testing.T, tar string) *server {
	return serveCluster(t, "", archiveFlags(fileURL(unpack(t, tar)))...)
}

// serveCopyOfArchive verifies an archive, makes a backup of it, and serves that on a single node.
func serveCopyOfArchive(t *testing.T, tar string) *server {
	weft, original, backup := need(t, weftBinary), fileURL(unpack(t, tar)), fileURL(t.TempDir())
	mustRun(t, weft, "archive", "verify", "--archive-url", original)
	mustRun(t, weft, "archive", "copy", "--archive-url", original, "--to", backup)
	mustRun(t, weft, "archive", "init", "--release", "--archive-url", backup)
	s := launchWeftIn(t, archiveFlags(backup)...)
	awaitReady(t, s)
	return s
}

func fileURL(dir string) string { return (&url.URL{Scheme: "file", Path: dir}).String() }

// archiveFlags keeps the history until [storedRooms.Until].
func archiveFlags(archiveURL string) []string {
	return []string{"--archive-url", archiveURL, "--history-retention", "10000h", "--files"}
}

// serveCluster starts one node on a Redis that has loaded dump, or that is empty if dump is "".
func serveCluster(t *testing.T, dump string, args ...string) *server {
	dir := t.TempDir()
	if dump != "" {
		mustRun(t, "cp", dump, filepath.Join(dir, "dump.rdb"))
	}
	s := launchWeftIn(t, append(args, "--redis-url", "redis://"+launchRedis(t, dir), "--node-name", "checker", "--gossip-listen", freeAddr(t), "--peer-listen", "127.0.0.1:0")...)
	awaitReady(t, s)
	return s
}

// launchRedis starts a Redis on the data in dir, and returns its address.
func launchRedis(t *testing.T, dir string) string {
	if testing.Short() {
		t.Skip("it needs redis-server and some seconds")
	}
	redis, at := local.Need(t, "redis-server"), freeAddr(t)
	_, port, _ := strings.Cut(at, ":")
	db := launch(t, "redis", exec.Command(redis, "--bind", "127.0.0.1", "--port", port, "--dir", dir, "--save", ""), "")
	poll.Until(t, "Redis to load its data", func() bool { return strings.Contains(db.Log.String(), "Ready to accept") })
	return at
}

// storedRooms is what the stores of a release hold.
type storedRooms struct {
	Rooms   map[string]storedDocument
	Deleted []string
	Bans    []struct{ Room, ClientID, Reason string }
	Revoked []string  // clientIds
	Until   time.Time // when the bans, the block on deleted rooms and the record of single changes end
	History storedHistory
	Files   []storedFile // from 0.6 on
	// From 0.10 on, a room's timestamps begin at the clock. This has them by store and room, where they differ from those of Rooms.
	Timestamps map[string]map[string]storedDocument
}

// storedFile is a file whose content is one line, repeated up to its size.
type storedFile struct {
	room, id string
	size     int
}

func (f *storedFile) UnmarshalJSON(list []byte) error {
	return json.Unmarshal(list, &[]any{&f.room, &f.id, &f.size})
}

func (f *storedFile) content() string {
	line := fmt.Sprintf("a file of %d bytes.\n", f.size)
	return strings.Repeat(line, f.size/len(line)+1)[:f.size]
}

// storedHistory is what the archive of a release holds.
type storedHistory struct {
	Rooms map[string]storedDocument // the same states as in the other stores, with other timestamps
	// Room has a named version, which was saved at Timestamp with State, and the history Items.
	Room, Version string
	Timestamp     int64
	State         map[string]any
	Items         []historyItem
}

type historyItem struct {
	Kind, ClientID, Subject   string
	From, To                  int64
	StartedAt, EndedAt        time.Time
	Created, Changed, Deleted int
}

type storedDocument struct {
	Timestamp  float64
	State      map[string]any
	Timestamps map[string]any    // nil if the release could not tell; State then has no tombstones
	Authors    map[string]string // from 0.4 on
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

// getRooms decodes the answer to a GET below /v1/rooms, which must have the given status.
func getRooms(t *testing.T, s *server, path string, status int, answer any) {
	t.Helper()
	code, body, err := get(s.admin + "/v1/rooms" + path)
	if err != nil || code != status || json.Unmarshal([]byte(body), answer) != nil {
		t.Fatalf("%s: status %d, %.200s, %v", path, code, body, err)
	}
}

// checkHistory reads the named version, and the history if it is not too old to be kept.
func (want storedRooms) checkHistory(t *testing.T, s *server) {
	h := want.History
	room := "/" + url.PathEscape(h.Room)
	moments := []string{"version=" + url.QueryEscape(h.Version)}
	if time.Now().Before(want.Until) {
		moments = append(moments, fmt.Sprint("at=", h.Timestamp))
		var got struct{ Items []historyItem }
		if getRooms(t, s, room+"/history", http.StatusOK, &got); !reflect.DeepEqual(got.Items, h.Items) {
			t.Errorf("the history of room %q is %+v, want %+v", h.Room, got.Items, h.Items)
		}
	}
	for _, moment := range moments {
		var got storedDocument
		if getRooms(t, s, room+"/document?"+moment, http.StatusOK, &got); !reflect.DeepEqual(got.State, h.State) {
			t.Errorf("room %q with %s is %.500s, want %.500s", h.Room, moment, compact(got.State), compact(h.State))
		}
	}
}

func (want storedRooms) checkFiles(t *testing.T, s *server) {
	for _, file := range want.Files {
		code, body, err := get(s.admin + "/v1/rooms/" + url.PathEscape(file.room) + "/files/" + file.id)
		if err != nil || code != http.StatusOK || body != file.content() {
			t.Errorf("file %q of room %q: status %d, %d of %d bytes, %.100q, %v", file.id, file.room, code, len(body), file.size, body, err)
		}
	}
}

func (want storedRooms) check(t *testing.T, s *server) {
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
	getRooms(t, s, "?limit=100", http.StatusOK, &list)
	var listed []string
	for _, item := range list.Items {
		listed = append(listed, item.ID)
	}
	if slices.Sort(listed); !slices.Equal(listed, slices.Sorted(maps.Keys(want.Rooms))) {
		t.Errorf("the rooms are %q", listed)
	}
	for id, document := range want.Rooms {
		var got storedDocument
		getRooms(t, s, "/"+url.PathEscape(id)+"/document", http.StatusOK, &got)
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
		getRooms(t, s, "/"+url.PathEscape(id)+"/document", http.StatusNotFound, new(any))
	}
	if time.Now().After(want.Until) {
		return
	}
	for _, id := range want.Deleted {
		refused(id, "checker", http.StatusGone)
	}
	for _, client := range want.Revoked {
		refused("plain", client, http.StatusForbidden)
	}
	for _, ban := range want.Bans {
		refused(ban.Room, ban.ClientID, http.StatusForbidden)
		var got struct{ Reason string }
		if getRooms(t, s, "/"+url.PathEscape(ban.Room)+"/bans/"+ban.ClientID, http.StatusOK, &got); got.Reason != ban.Reason {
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
