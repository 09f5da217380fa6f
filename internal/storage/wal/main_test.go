package wal

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/testutil/program"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// node is a log in a folder, with rooms whose files are texts.
type node struct {
	*Log
	t                  *testing.T
	dir                string
	home               StorageInfo
	memory             int64
	files              map[string]string
	logged             *program.Log
	checkpointRequests chan string
	skipAck            bool // an edit does not wait for its ack
}

func newNode(t *testing.T) *node {
	return &node{t: t, dir: t.TempDir(), files: map[string]string{}, checkpointRequests: make(chan string, 1000)}
}

func (n *node) tryStart(segmentBytes int64) (err error) {
	n.logged, n.home.Segments = new(program.Log), NewFolder(n.dir)
	n.Log, err = Open(n.t.Context(), Config{StorageInfo: n.home, Logger: slog.New(slog.NewTextHandler(n.logged, nil)), segmentBytes: segmentBytes, Memory: n.memory, Resume: func() {}, RequestCheckpoint: func(room string) {
		select {
		case n.checkpointRequests <- room:
		default:
		}
	}})
	if err == nil {
		n.t.Cleanup(n.kill)
	}
	return err
}

func (n *node) start() *node {
	n.t.Helper()
	must(n.t, n.tryStart(0))
	return n
}

// kill leaves the folder as the end of the process would.
func (l *Log) kill() {
	l.closing.Do(func() {
		l.stop()
		l.tasks.Wait()
		_ = l.flush(context.Background()) // on a busy machine, an append may not have waited for its write
		l.folder.close()
		l.ballast.close()
	})
}

func (n *node) wantLogged(parts ...string) {
	n.t.Helper()
	for _, part := range parts {
		if !strings.Contains(n.logged.String(), part) {
			n.t.Errorf("the log lacks %q:\n%s", part, n.logged)
		}
	}
}

// content returns all files of the folder whose names match a pattern.
func (n *node) content(pattern string) string {
	var all []byte
	paths, _ := filepath.Glob(filepath.Join(n.dir, pattern))
	for _, path := range paths {
		data, _ := os.ReadFile(path)
		all = append(all, data...)
	}
	return string(all)
}

type liveRoom struct {
	*Writer
	node     *node
	state    *engine.State
	replayed Replayed
}

const someTime = 170_000_000_000_000

func (n *node) stored(id string) (s *document.Snapshot) {
	if text, ok := n.files[id]; ok {
		var err error
		s, err = document.ParseSnapshot([]byte(text))
		must(n.t, err)
	}
	return s
}

func (n *node) room(id string) *liveRoom {
	w, replayed, err := n.Load(n.t.Context(), id, n.stored(id), true)
	must(n.t, err)
	r := &liveRoom{w, n, engine.NewState(replayed.Snapshot, engine.Limits{}), replayed}
	r.state.KeepChanges()
	r.apply(engine.Event{Kind: engine.Join, Client: "tab", Grant: engine.Grant{Permission: engine.ReadWrite, Subject: "ada"}})
	return r
}

func (r *liveRoom) apply(e engine.Event) {
	before := r.state.Version()
	e.Session, e.Now = "session", someTime
	if r.state.Apply(e); r.state.Version() != before {
		r.Append(engine.DocumentOf(r.state), r.state.Changes())
		if !r.node.skipAck {
			must(r.node.t, r.AwaitSafe(r.node.t.Context(), r.Last()))
		}
	}
}

func (r *liveRoom) edit(patches string) {
	if m, err := patch.Parse([]byte(patches), patch.NoLimits); err == nil {
		r.apply(engine.Event{Kind: engine.Received, Message: m})
	}
}

// add adds notes whose text names the room.
func (r *liveRoom) add(count int) *liveRoom {
	for range count {
		r.edit(fmt.Sprintf(`[{"n%d/Note":{"_exists":true,"text":"words of %s"}}]`, r.snapshot().Len(), r.room))
	}
	return r
}

func (r *liveRoom) snapshot() *document.Snapshot { return r.state.Document().Snapshot() }

// beginSave writes the file, and returns the step that tells the log.
func (r *liveRoom) beginSave() func() {
	saved := r.Checkpoint(r.snapshot(), r.Position())
	r.node.files[r.room] = string(document.AppendJSON(nil, r.snapshot()))
	return saved
}

func (r *liveRoom) save() *liveRoom {
	r.beginSave()()
	return r
}

func (r *liveRoom) want(notes int, lost error) *liveRoom {
	r.node.t.Helper()
	if got := r.snapshot().Len(); got != notes || !errors.Is(r.replayed.Lost, lost) {
		r.node.t.Fatalf("room %s has %d notes and has lost: %v; want %d and %v", r.room, got, r.replayed.Lost, notes, lost)
	}
	return r
}
