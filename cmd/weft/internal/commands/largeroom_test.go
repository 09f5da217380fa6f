package commands

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/weftsync/weft/internal/memory/budget"
	"github.com/weftsync/weft/internal/testutil/hosttest"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/roomhttp"
	"github.com/weftsync/weft/room/rulesfile"
)

// smallNode serves the API with so little memory that one request may have 4 MiB. rules may be nil.
func smallNode(t *testing.T, rules *room.Rules) (url string) {
	_, url = serveRoomsWith(t, room.Config{Rules: rules}, func(c *roomhttp.Config) { c.Host = hosttest.WithBudget(c.Host, budget.New(16<<20)) })
	return url
}

// largeBoard writes the export of a board with some shapes, their authors, a deleted shape and a singleton.
func largeBoard(t *testing.T, shapes int, fields string) (file string) {
	state, authors := []string{`"gone/shape":{"_exists":false}`, `"SINGLETON/grid":{"_exists":true,"size":8}`}, []string{}
	for i := range shapes {
		state = append(state, fmt.Sprintf(`"%d/shape":{"_exists":true,%s}`, i, fields), fmt.Sprintf(`"%d/color":{"_exists":true,"red":%d}`, i, i))
		authors = append(authors, fmt.Sprintf(`"%d":"user-%d"`, i, i%3))
	}
	file = filepath.Join(t.TempDir(), "board.json")
	text := `{"timestamp":7,"state":{` + strings.Join(state, ",") + `},"timestamps":{"gone/shape":{"_exists":7}},"authors":{` + strings.Join(authors, ",") + `}}`
	must(t, os.WriteFile(file, []byte(text), 0o600))
	return file
}

// wantBoard checks that a server exports the content and the authors of a file.
func wantBoard(t *testing.T, url, file string) {
	t.Helper()
	dir := t.TempDir()
	asks(t, url, 0, "export", "--dir", dir)
	var both [2]struct{ State, Authors map[string]any }
	for i, path := range []string{file, filepath.Join(dir, "board.json")} {
		text, err := os.ReadFile(path)
		must(t, err)
		must(t, json.Unmarshal(text, &both[i]))
	}
	want, got := both[0], both[1]
	for key, component := range want.State {
		if !reflect.DeepEqual(got.State[key], component) {
			t.Fatalf("%s is %.100v", key, got.State[key])
		}
	}
	if len(got.State) != len(want.State) || !reflect.DeepEqual(got.Authors, want.Authors) {
		t.Errorf("the room has %d of %d keys, and the authors %.100v", len(got.State), len(want.State), got.Authors)
	}
}

var longText = `"text":"` + strings.Repeat("x", 34<<10) + `"`

func TestImportOfARoomThatFitsIntoNoRequest(t *testing.T) {
	t.Parallel()
	for name, file := range map[string]string{
		"notes":   largeBoard(t, 3500, `"position":[1,2],"size":[200,200],"rank":"a0","parentId":null,"text":"`+strings.Repeat("x", 250)+`"`),
		"texts":   largeBoard(t, 100, longText),
		"strokes": largeBoard(t, 450, `"points":[`+strings.Repeat("1234.5678,", 500)+`0]`),
	} {
		t.Run(name, func(t *testing.T) {
			url := smallNode(t, nil)
			contains(t, importing(t, url, 0, "import", file, "--verify"), "in parts", "1 created")
			wantBoard(t, url, file)
			contains(t, importing(t, url, 1, "import", file), "--if-exists")
			contains(t, importing(t, url, 0, "import", file, "--resume"), "1 unchanged")
		})
	}
}

// importing runs a command, and returns both of its outputs.
func importing(t *testing.T, url string, status int, args ...string) string {
	t.Helper()
	code, out, stderr := weft.Run(t, nil, append(args, "--api-url", url)...)
	if code != status {
		t.Fatalf("weft %s: status %d: %s%s", args[0], code, out, stderr)
	}
	return out + stderr
}

func TestRestoreOfARoomThatFitsIntoNoRequest(t *testing.T) {
	t.Parallel()
	url, file := smallNode(t, nil), largeBoard(t, 100, longText)
	importing(t, url, 0, "import", largeBoard(t, 100, `"text":"other"`))
	contains(t, importing(t, url, 0, "restore", "board", "--file", file, "--dry-run"), "100 changed")
	contains(t, importing(t, url, 0, "import", file, "--if-exists", "restore"), "in parts", "1 restored")
	wantBoard(t, url, file)

	edit := filepath.Join(t.TempDir(), "edit.json")
	must(t, os.WriteFile(edit, []byte(`[{"1/color":{"_exists":false},"2/shape":{"text":""},"new/shape":{"_exists":true}}]`), 0o600))
	asks(t, url, 0, "patch", "board", "--file", edit)
	if out := importing(t, url, 0, "import", file, "--if-exists", "restore", "--verify"); strings.Contains(out, "in parts") {
		t.Errorf("a few differences take several changes: %s", out)
	}
}

func TestImportInPartsIsResumed(t *testing.T) {
	t.Parallel()
	node, file := smallNode(t, nil), largeBoard(t, 100, longText)
	at, err := url.Parse(node)
	must(t, err)
	var parts atomic.Int32
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost && parts.Add(1) == 3 {
			_, _ = io.Copy(io.Discard, r.Body)
			(&roomhttp.Problem{Status: http.StatusInsufficientStorage, Detail: "the disk is full"}).Answer(w)
			return
		}
		httputil.NewSingleHostReverseProxy(at).ServeHTTP(w, r)
	}))
	defer front.Close()
	contains(t, importing(t, front.URL, 1, "import", file), "--resume", "the disk is full")
	importing(t, node, 0, "import", file, "--resume")
	wantBoard(t, node, file)
}

func TestImportInPartsObeysTheRules(t *testing.T) {
	t.Parallel()
	rules, err := rulesfile.Parse([]byte("maxEntities: 99"), "")
	must(t, err)
	contains(t, importing(t, smallNode(t, rules), 0, "import", largeBoard(t, 100, longText)), "in parts", "one entity too many")
}

func TestRoomThatTheNodeCannotHoldIsNotBegun(t *testing.T) {
	t.Parallel()
	url := smallNode(t, nil)
	contains(t, importing(t, url, 1, "import", largeBoard(t, 200, longText)), "memory limit of 16 MiB")
	asks(t, url, 1, "room", "board")
}
