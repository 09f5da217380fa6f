//go:build platform && linux

package platform

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/weftsync/weft/integration/local"
	"github.com/weftsync/weft/internal/testutil/program"
	"github.com/weftsync/weft/internal/testutil/storeserver"
	"github.com/weftsync/weft/internal/wire/canvas"
)

// archivedSite is an archive, and the single nodes that take turns on it. They save only when they must.
type archivedSite struct {
	t         *testing.T
	weft, url string
}

func newArchivedSite(t *testing.T, weft, url string) archivedSite {
	initArchive(t, weft, url)
	return archivedSite{t, weft, url}
}

func (s archivedSite) node(dataDir string, args ...string) *local.Node {
	node, err := local.NewSingle(s.weft, dataDir, append(args, "--auth-jwt-secret", secret, "--archive-url", s.url, "--archive-interval", "1h")...)
	must(s.t, err)
	s.t.Cleanup(node.Stop)
	return node
}

func (s archivedSite) start(dataDir string, args ...string) *local.Node {
	s.t.Helper()
	node := s.node(dataDir, args...)
	must(s.t, node.Start(s.t.Context()))
	return node
}

// refuses starts a node that must exit, and say these things.
func (s archivedSite) refuses(dataDir string, parts ...string) {
	s.t.Helper()
	node := s.node(dataDir)
	err := node.Start(s.t.Context())
	for _, part := range parts {
		if err == nil || !strings.Contains(node.Log.String(), part) {
			s.t.Errorf("got %v, and no %q in:\n%s", err, part, node.Log)
		}
	}
}

// addNote adds a note to the room "board", and waits for its ack.
func addNote(t *testing.T, node *local.Node, name string) {
	t.Helper()
	conn, err := canvas.DialWithRetry(t.Context(), canvas.URL("ws://"+node.Addr, "board", name, mint(t, "board")))
	must(t, err)
	defer func() { _ = conn.CloseNow() }()
	must(t, conn.Send(t.Context(), canvas.Hello))
	must(t, conn.Edit(t.Context(), name, fmt.Sprintf(`[{"%s/Note":{"_exists":true}}]`, name)))
}

// wantNotes checks that the room "board" has exactly these notes.
func wantNotes(t *testing.T, node *local.Node, names ...string) {
	t.Helper()
	_, document, err := program.Get(t.Context(), "http://"+node.Admin+"/v1/rooms/board/document")
	must(t, err)
	state, _, _ := strings.Cut(document, `"timestamps"`)
	for _, name := range names {
		if !strings.Contains(state, `"`+name+`/Note"`) || strings.Count(state, "/Note") != len(names) {
			t.Fatalf("the room has %s, want the notes %v\n%s", document, names, node.Log)
		}
	}
}

func readOnlyFolder(t *testing.T) string {
	dir := t.TempDir()
	must(t, syscall.Mount("none", dir, "tmpfs", syscall.MS_RDONLY, "size=1m"))
	t.Cleanup(func() { _ = syscall.Unmount(dir, syscall.MNT_DETACH) })
	return filepath.Join(dir, "data")
}

func TestDefaultLogWithABucket(t *testing.T) {
	weft, err := program.Weft(t.TempDir())
	must(t, err)
	run := func(name string, test func(*testing.T, archivedSite)) {
		bucket := startBucket(t)
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, newArchivedSite(t, weft, bucket))
		})
	}
	run("a backend's change outlasts the disk", func(t *testing.T, s archivedSite) {
		first := s.start(t.TempDir())
		addNote(t, first, "ada")
		r, err := http.NewRequestWithContext(t.Context(), http.MethodPatch, "http://"+first.Admin+"/v1/rooms/board/document",
			strings.NewReader(`{"documentPatches":[{"backend/Note":{"_exists":true}}]}`))
		must(t, err)
		r.Header.Set("Content-Type", "application/json")
		response, err := http.DefaultClient.Do(r)
		must(t, err)
		must(t, response.Body.Close())
		first.Kill()
		wantNotes(t, s.start(t.TempDir()), "ada", "backend")
	})
	run("an overlapping deploy shares the data folder", func(t *testing.T, s archivedSite) {
		dir := t.TempDir()
		old := s.start(dir)
		addNote(t, old, "ada")
		next := s.start(dir)
		addNote(t, next, "bob")
		old.Stop()
		next.Kill()
		wantNotes(t, s.start(dir), "ada", "bob")
	})
	run("an old log does not undo another machine's work", func(t *testing.T, s archivedSite) {
		dir := t.TempDir()
		first := s.start(dir)
		addNote(t, first, "saved")
		first.Stop()
		must(t, first.Start(t.Context()))
		addNote(t, first, "logged")
		first.Kill()
		must(t, os.Rename(dir, dir+".away")) // the other machine cannot see it
		other := s.start(t.TempDir())
		addNote(t, other, "later")
		other.Stop()
		must(t, os.Rename(dir+".away", dir))
		back := s.start(dir)
		wantNotes(t, back, "saved", "later")
		if aside, _ := filepath.Glob(filepath.Join(dir, "wal", "wal-aside-*")); len(aside) != 1 {
			t.Errorf("the log's changes were kept in %v:\n%s", aside, back.Log)
		}
	})
	run("a read-only root is refused", func(t *testing.T, s archivedSite) {
		running := s.start(t.TempDir())
		dir := readOnlyFolder(t)
		s.refuses(dir, "read-only file system", "--wal off")
		addNote(t, running, "ada") // it was not asked to hand over
		wantNotes(t, s.start(dir, "--wal", "off"), "ada")
	})
}

func TestDefaultLogWithPostgres(t *testing.T) {
	weft, err := program.Weft(t.TempDir())
	must(t, err)
	db := storeserver.Postgres(t)
	owner := newArchivedSite(t, weft, db.URL("postgres"))
	must(t, db.Exec(t.Context(), "CREATE USER restricted PASSWORD 'restricted'; GRANT SELECT, INSERT, UPDATE, DELETE ON weft_objects TO restricted"))
	s := archivedSite{t, weft, asUser(t, owner.url, "restricted")}
	dir := readOnlyFolder(t)
	s.refuses(dir, "CREATE TABLE IF NOT EXISTS weft_wal", "--wal off")

	// A node of 0.9, which has no such table, hands over, and takes the archive back after a clean stop.
	released := archivedSite{t, program.Release(t, "../..", "8336c435"), s.url}
	old := released.start(dir)
	addNote(t, old, "ada")
	must(t, db.Exec(t.Context(), strings.ReplaceAll(documentedSQL(t), "TO weft", "TO restricted")))
	node := s.start(dir)
	old.Stop()
	addNote(t, node, "bob")
	node.Kill()
	must(t, node.Start(t.Context()))
	addNote(t, node, "eve")
	node.Stop()
	wantNotes(t, released.start(dir), "ada", "bob", "eve")
	if out, err := exec.Command(weft, "archive", "verify", "--archive-url", s.url).CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, out)
	}
}
