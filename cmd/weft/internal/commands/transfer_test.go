package commands

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"sync"
	"testing"

	"github.com/weftsync/weft/cmd/weft/internal/cli"
	"github.com/weftsync/weft/cmd/weft/internal/clitest"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
	"github.com/weftsync/weft/room/roomhttp"
	"github.com/weftsync/weft/store"
)

// publishedFolder creates a data folder as the published server writes it.
func publishedFolder(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	for name, x := range map[string]string{"plain": "1", "a%2Fb": "2", "team/sketch": "3", "ünï": "4"} {
		writeRoom(t, dir, name, x)
	}
	return dir
}

// writeRoom writes a room's file, with one component that has x.
func writeRoom(t *testing.T, dir, id, x string) {
	t.Helper()
	path := filepath.Join(dir, id+".json")
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	text := `{"timestamp":4,"state":{"a/B":{"_exists":true,"x":` + x + `},"gone/B":{"_exists":false}},"timestamps":{"a/B":{"_exists":1,"x":4},"gone/B":{"_exists":3}}}`
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// documents reads the files of a folder that rooms were exported to.
func documents(t *testing.T, dir string) map[string]any {
	t.Helper()
	f, err := store.OpenFolder(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	all := map[string]any{}
	for _, id := range f.Rooms() {
		s, err := f.LoadStored(t.Context(), id)
		if err != nil {
			t.Fatal(err)
		}
		text, _ := s.MarshalJSON()
		var document map[string]any
		if err := json.Unmarshal(text, &document); err != nil {
			t.Fatal(err)
		}
		delete(document, "forgotten") // every import adds to it
		all[id] = document
	}
	return all
}

// serveRooms serves the API for the rooms of one node.
func serveRooms(t *testing.T, change ...func(*roomhttp.Config)) (*room.Manager, string) {
	t.Helper()
	return serveRoomsWith(t, room.Config{}, change...)
}

// serveRoomsWith is [serveRooms] with a configuration of the rooms.
func serveRoomsWith(t *testing.T, config room.Config, change ...func(*roomhttp.Config)) (*room.Manager, string) {
	t.Helper()
	config.Storage = new(store.Memory)
	rooms := room.NewManager(config)
	t.Cleanup(func() {
		if err := rooms.CloseAll(context.Background(), protocol.CloseNormal); err != nil {
			t.Error(err)
		}
	})
	c := roomhttp.Config{Host: rooms, Node: "n1"}
	for _, f := range change {
		f(&c)
	}
	handler, err := roomhttp.New(c)
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return rooms, server.URL
}

// places makes each kind of empty place for rooms, and returns the flags that name it.
var places = map[string]func(*testing.T) []string{
	"folder": func(t *testing.T) []string { return []string{"--data-dir", filepath.Join(t.TempDir(), "new")} },
	"redis":  func(t *testing.T) []string { return []string{"--redis-url", clitest.StartRedis(t)} },
	"server": func(t *testing.T) []string { return []string{"--api-url", newSite(t).url} },
}

func TestImportSendsARefusedRoomAgain(t *testing.T) {
	node, err := url.Parse(newSite(t).url)
	must(t, err)
	var refused sync.Map
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, was := refused.LoadOrStore(r.Method+r.URL.Path, true); !was && r.Method == http.MethodPut {
			(&roomhttp.Problem{Status: http.StatusServiceUnavailable, Detail: "this node has no memory left"}).Answer(w)
			return
		}
		httputil.NewSingleHostReverseProxy(node).ServeHTTP(w, r)
	}))
	defer front.Close()
	succeeds(t, "rooms: 4 created\n", "import", publishedFolder(t), "--verify", "--api-url", front.URL)
}

// Rooms come out as they went in, wherever they are kept.
func TestImportAndExport(t *testing.T) {
	for name, where := range places {
		t.Run(name, func(t *testing.T) {
			from, to, at := publishedFolder(t), filepath.Join(t.TempDir(), "out"), where(t)
			succeeds(t, "rooms: 4 created\n", append([]string{"import", from, "--verify"}, at...)...)
			succeeds(t, "rooms: 4 exported\n", append([]string{"export", "--dir", to}, at...)...)
			if got, want := documents(t, to), documents(t, from); !reflect.DeepEqual(got, want) {
				t.Errorf("got  %v\nwant %v", got, want)
			}
			some := filepath.Join(t.TempDir(), "some")
			succeeds(t, "rooms: 1 exported\n", append([]string{"export", "team/sketch", "--dir", some}, at...)...)
			if got := documents(t, some); len(got) != 1 || got["team/sketch"] == nil {
				t.Errorf("got %v", got)
			}
		})
	}
}

func succeeds(t *testing.T, want string, args ...string) {
	t.Helper()
	if code, out, stderr := weft.Run(t, nil, args...); code != cli.ExitOK || stderr != "" || out != want {
		t.Errorf("%q: status %d, %q, %q; want %q", args, code, out, stderr, want)
	}
}

func TestImportExistingRooms(t *testing.T) {
	from, to := publishedFolder(t), t.TempDir()
	writeRoom(t, to, "plain", "100")
	at := []string{"import", from, "--data-dir", to}
	was := documents(t, to)

	succeeds(t, "created   a%2Fb\nrestored  plain\ncreated   team/sketch\ncreated   ünï\nnothing was changed; expected result: 3 created, 1 restored\n", append(at, "--dry-run", "--if-exists", "restore")...)
	if now := documents(t, to); !reflect.DeepEqual(now, was) {
		t.Errorf("a dry run produced %v from %v", now, was)
	}
	code, out, stderr := weft.Run(t, nil, at...)
	if code != cli.ExitFailed || out != "rooms: 3 created, 1 failed\n" || !strings.Contains(stderr, `"plain": the room already exists`) {
		t.Errorf("status %d, %q, %q", code, out, stderr)
	}
	// An interrupted import resumes. Rooms already imported count as done, even if they were edited
	// since.
	if code, out, _ := weft.Run(t, nil, append(at, "--resume")...); code != cli.ExitFailed || out != "rooms: 3 unchanged, 1 failed\n" {
		t.Errorf("status %d, %q", code, out)
	}
	succeeds(t, "rooms: 4 skipped\n", append(at, "--if-exists", "skip")...)
	if now := documents(t, to)["plain"]; !reflect.DeepEqual(now, was["plain"]) {
		t.Errorf("the skipped room changed to %v", now)
	}
	succeeds(t, "rooms: 1 restored, 3 unchanged\n", append(at, "--if-exists", "restore", "--verify")...)
	now, _ := documents(t, to)["plain"].(map[string]any)
	if state := now["state"].(map[string]any)["a/B"]; now["timestamp"].(float64) <= 4 || !reflect.DeepEqual(state, map[string]any{"_exists": true, "x": 1.0}) {
		t.Errorf("got %v", now)
	}
}

func TestImportBrokenFile(t *testing.T) {
	from, to := publishedFolder(t), t.TempDir()
	if err := os.WriteFile(filepath.Join(from, "broken.json"), []byte("{"), 0o600); err != nil {
		t.Fatal(err)
	}
	code, out, stderr := weft.Run(t, nil, "import", from, "--data-dir", to, "--json")
	var report struct {
		Rooms []struct{ Room, Result, Error string }
	}
	if err := json.Unmarshal([]byte(out), &report); err != nil {
		t.Fatal(err)
	}
	if code != cli.ExitFailed || len(report.Rooms) != 5 || report.Rooms[1].Room != "broken" || report.Rooms[1].Result != "failed" || !strings.Contains(stderr, "broken.json") {
		t.Errorf("status %d, %s, %s", code, out, stderr)
	}
	if got := documents(t, to); len(got) != 4 {
		t.Errorf("got %v", got)
	}
}

// Commands do not bypass a server that is using a folder or Redis.
func TestTransferCannotBypassRunningServer(t *testing.T) {
	dir := t.TempDir()
	weft.Start(t, clitest.WithSecret, "--data-dir", dir)
	for _, args := range [][]string{{"export", "--dir", t.TempDir(), "--data-dir", dir}, {"import", t.TempDir(), "--data-dir", dir}, {"export", "--dir", dir, "--data-dir", t.TempDir()}} {
		if code, _, stderr := weft.Run(t, nil, args...); code != cli.ExitFailed || !strings.Contains(stderr, "use that server's API") {
			t.Errorf("%q: status %d, %s", args, code, stderr)
		}
	}
	address := clitest.StartRedis(t)
	shared := weft.Launch(t, clitest.WithSecret, clitest.Node("--redis-url", address, "--node-name", "one")...).Ready(t)
	code, _, stderr := weft.Run(t, nil, "export", "--redis-url", address, "--dir", t.TempDir())
	if code != cli.ExitFailed || !strings.Contains(stderr, "in use by running nodes, such as one") {
		t.Errorf("status %d, %s", code, stderr)
	}
	shared.End(t)
}

func TestInvalidLocations(t *testing.T) {
	dir := t.TempDir()
	for want, args := range map[string][]string{
		"dir: an output folder":                           {"export"},
		"api-url: cannot be set together with data-dir":   {"export", "--dir", dir, "--api-url", "http://x", "--data-dir", dir},
		"data-dir: cannot be set together with redis-url": {"export", "--dir", dir, "--redis-url", "redis://x", "--data-dir", dir},
		"a folder is required":                            {"import", "--data-dir", dir},
		`if-exists: "no" is not one of`:                   {"import", dir, "--if-exists", "no"},
		"redis-url: ":                                     {"import", dir, "--redis-url", "x"},
	} {
		if code, out, stderr := weft.Run(t, nil, args...); code != cli.ExitSetting || out != "" || !strings.Contains(stderr, want) {
			t.Errorf("%q: status %d, %q, %q; want %q", args, code, out, stderr, want)
		}
	}
	// A variable meant for the server does not make a command bypass it.
	code, _, stderr := weft.Run(t, map[string]string{"WEFT_DATA_DIR": dir, "WEFT_API_URL": "http://" + clitest.FreeAddr(t)}, "export", "--dir", dir)
	if code != cli.ExitFailed || !strings.Contains(stderr, "does not answer") {
		t.Errorf("status %d, %q", code, stderr)
	}
	if code, _, stderr := weft.Run(t, nil, "import", filepath.Join(dir, "none"), "--data-dir", dir); code != cli.ExitFailed || !strings.Contains(stderr, "none") {
		t.Errorf("status %d, %q", code, stderr)
	}
	// A folder that cannot be created is a failure, not a usage error.
	none := filepath.Join(clitest.WriteFile(t, ""), "none")
	for _, args := range [][]string{{"export", "--dir", none, "--data-dir", dir}, {"import", dir, "--data-dir", none}} {
		if code, _, stderr := weft.Run(t, nil, args...); code != cli.ExitFailed || !strings.Contains(stderr, "cannot be created") {
			t.Errorf("%q: status %d, %q", args, code, stderr)
		}
	}
}

func TestPrefixThatCouldTakeAnotherCustomer(t *testing.T) {
	t.Parallel()
	url, archive := weft.Start(t, clitest.WithSecret, "--rules", "{}").Admin, "file://"+t.TempDir()
	weft.Run(t, nil, "archive", "init", "--archive-url", archive)
	for command, refuses := range map[string]bool{
		"export --dir " + t.TempDir(): true, "usage": true, "delete --yes": true,
		"archive copy --archive-url " + archive + " --to " + t.TempDir(): true,
		"rooms": false, "check": false, "files prune": false,
	} {
		code, _, stderr := weft.Run(t, map[string]string{"WEFT_API_URL": url}, append(strings.Fields(command), "--prefix", "c1")...)
		if refuses && (code != 2 || !strings.Contains(stderr, "prefix: must not end in a letter or digit")) || !refuses && code != 0 {
			t.Errorf("%s: status %d, %s", command, code, stderr)
		}
	}
}
