package archive_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/hosttest"
	"github.com/weftsync/weft/room/protocol"
	"github.com/weftsync/weft/store/archive"
	"github.com/weftsync/weft/store/archive/archivetest"
	"github.com/weftsync/weft/store/storetest"
)

// oneNode is a manager on an archive. It saves a page's edits only when it is told to.
type oneNode struct {
	*room.Manager
	t      *testing.T
	single *archive.Single
	fenced chan error
}

func openForSingle(t *testing.T, b archive.Backend) *archive.Archive {
	t.Helper()
	if _, err := archive.Init(t.Context(), archive.Config{Backend: b}); err != nil {
		t.Fatal(err)
	}
	a, err := archive.Open(t.Context(), archive.Config{Backend: b})
	if err != nil {
		t.Fatal(err)
	}
	return a
}

func startOneNode(t *testing.T, b archive.Backend, c room.Config) *oneNode {
	t.Helper()
	n := &oneNode{t: t, fenced: make(chan error, 1)}
	var err error
	n.single, err = openForSingle(t, b).Single(t.Context(), archive.SingleConfig{Name: "n", OnFenced: func(err error) { n.fenced <- err }})
	n.must(err)
	c.Storage, c.SaveInterval = n.single, time.Hour
	n.Manager = room.NewManager(c)
	t.Cleanup(func() { _ = n.stop() }) // a test may have fenced it
	return n
}

func (n *oneNode) stop() error {
	return errors.Join(n.CloseAll(context.Background(), protocol.CloseNormal), n.single.Close(context.Background()))
}

func (n *oneNode) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

type deafSocket struct{}

func (deafSocket) Send(protocol.Frame)  {}
func (deafSocket) Close(protocol.Close) {}

// send has a page send a patch, and returns the room's timestamp afterwards.
func (n *oneNode) send(id, member, patch string) int64 {
	n.t.Helper()
	s, err := n.Connect(n.t.Context(), id, room.ConnectOptions{Socket: deafSocket{}, Client: "ada", Grant: room.Grant{Permission: room.ReadWrite}})
	n.must(err)
	defer s.Leave()
	s.Receive(fmt.Appendf(nil, `{"type":"patch",%q:[%s]}`, member, patch))
	info, err := n.Info(n.t.Context(), id)
	n.must(err)
	return info.Timestamp
}

func (n *oneNode) add(id, key string) int64 {
	n.t.Helper()
	return n.send(id, "documentPatches", fmt.Sprintf(`{%q:{"_exists":true,"text":"secret"}}`, key))
}

// flaky is a backend that counts its writes and can be down.
type flaky struct {
	archivetest.Memory
	down atomic.Bool
	puts atomic.Int64
}

var errFlaky = errors.New("the backend is down")

func (f *flaky) Get(ctx context.Context, key string, most int64) ([]byte, archive.Tag, error) {
	if f.down.Load() {
		return nil, "", errFlaky
	}
	return f.Memory.Get(ctx, key, most)
}

func (f *flaky) Put(ctx context.Context, key string, body []byte, was archive.Tag) (archive.Tag, error) {
	f.puts.Add(1)
	return f.Memory.Put(ctx, key, body, was)
}

func TestSingleIsAStorage(t *testing.T) {
	if testing.Short() {
		t.Skip("saves large documents")
	}
	storetest.Run(t, func(t *testing.T) room.Storage { return startOneNode(t, new(archivetest.Memory), room.Config{}).single })
}

func TestManagerOnASingleIsAHost(t *testing.T) {
	hosttest.Run(t, func(t *testing.T, app *hosttest.App) []room.Host {
		return []room.Host{startOneNode(t, new(archivetest.Memory), room.Config{
			FilterPatch: app.FilterPatch, OnSessionJoined: app.OnSessionJoined, OnSessionRemoved: app.OnSessionRemoved, OnDocumentPatch: app.OnDocumentPatch,
		}).Manager}
	})
}

func TestSingleGoesOnAfterACleanStop(t *testing.T) {
	b := new(flaky)
	n := startOneNode(t, b, room.Config{})
	n.add("r", "a")
	n.must(n.single.SetMemo(t.Context(), "name", "text"))
	n.must(n.stop())

	n = startOneNode(t, b, room.Config{})
	if memos, _, err := n.single.Memos(t.Context(), ""); err != nil || memos["name"] != "text" {
		t.Errorf("memos %v, %v", memos, err)
	}
	before := b.puts.Load()
	for _, id := range []string{"r", "new"} {
		n.send(id, "ephemeralPatches", `{"cursor":{"_exists":true}}`)
		n.must(n.Flush(t.Context(), id))
	}
	if puts := b.puts.Load() - before; puts != 0 {
		t.Errorf("presence caused %d writes", puts)
	}
	if old, fresh := n.add("r", "b"), n.add("new", "b"); old != 2 || fresh != 1 {
		t.Errorf("timestamps %d and %d", old, fresh)
	}
	// The head alone takes an edit, which it can only if it is given the change.
	before = b.puts.Load()
	n.must(n.Flush(t.Context(), "r"))
	if puts := b.puts.Load() - before; puts != 1 {
		t.Errorf("an edit caused %d writes", puts)
	}
}

func TestSecondSingleFencesTheFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := new(archivetest.Memory)
		first := startOneNode(t, b, room.Config{})
		first.add("r", "a")
		first.must(first.Flush(t.Context(), "r"))
		lost := map[string]int64{"r": first.add("r", "b"), "unsaved": first.add("unsaved", "a")}

		second := startOneNode(t, b, room.Config{})
		if err := first.Flush(t.Context(), "r"); !errors.Is(err, archive.ErrFenced) || !errors.Is(<-first.fenced, archive.ErrFenced) {
			t.Errorf("the first node saved with %v", err)
		}
		second.must(second.stop()) // a clean stop does not make up for the crash
		third := startOneNode(t, b, room.Config{})
		for id, issued := range lost {
			if next := third.add(id, "c"); next <= issued {
				t.Errorf("room %s issued timestamp %d again", id, next)
			}
		}
	})
}

func TestSingleRefusesAClustersArchive(t *testing.T) {
	a := openForSingle(t, new(archivetest.Memory))
	if err := a.Attach(t.Context(), ""); err != nil {
		t.Fatal(err)
	}
	if _, err := a.Single(t.Context(), archive.SingleConfig{}); !errors.Is(err, archive.ErrUnfit) || !strings.Contains(err.Error(), "init --release") {
		t.Error(err)
	}
}

func TestSingleTakesALateWriteOfItsPredecessor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := new(archivetest.Memory)
		first := startOneNode(t, b, room.Config{})
		first.add("r", "a")
		first.must(first.Flush(t.Context(), "r"))
		first.add("r", "late")
		late, err := first.Document(t.Context(), "r")
		first.must(err)

		second := startOneNode(t, b, room.Config{})
		second.add("r", "b")
		a := openForSingle(t, b)
		second.must(a.Writer("r").Write(t.Context(), archive.Update{Snapshot: late}))
		second.must(second.Flush(t.Context(), "r"))
		if s, err := a.Load(t.Context(), "r"); err != nil || s.Len() != 3 {
			t.Errorf("the archive lacks a component: %v", err)
		}
	})
}

func TestSingleWhileTheArchiveIsDown(t *testing.T) {
	b := new(flaky)
	n := startOneNode(t, b, room.Config{})
	n.add("r", "a")
	b.down.Store(true)
	if timestamp := n.add("r", "b"); timestamp != 2 {
		t.Errorf("timestamp %d", timestamp)
	}
	_, err := n.Info(t.Context(), "other")
	if !errors.As(err, new(*room.NotAsked)) {
		t.Errorf("a room that is not loaded: %v", err)
	}
	var refusal interface{ CloseSocket() protocol.Close }
	if _, err := n.Connect(t.Context(), "other", room.ConnectOptions{}); !errors.As(err, &refusal) || refusal.CloseSocket().Code != protocol.CodeTryLater {
		t.Errorf("a page is refused with %v", err)
	}
	_ = n.Flush(t.Context(), "r") // see the status
	if s, ok := n.ArchiveStatus(); !ok || s.Pending != 1 || !errors.Is(s.Err, errFlaky) {
		t.Errorf("%+v", s)
	}
	b.down.Store(false)
	n.must(n.Flush(t.Context(), "r"))
	if s, _ := n.ArchiveStatus(); s.Pending != 0 || s.Lag != 0 || s.Err != nil {
		t.Errorf("%+v", s)
	}
}

func TestSingleErasesHistory(t *testing.T) {
	b := new(archivetest.Memory)
	n := startOneNode(t, b, room.Config{})
	n.add("r", "a")
	n.must(n.Flush(t.Context(), "r"))
	before, err := b.List(t.Context(), "data/", "", 100)
	n.must(err)
	n.add("r", "b")
	n.must(n.Erase(t.Context(), "r", time.Hour, room.Guard{}))
	for _, key := range before {
		if _, _, err := b.Get(t.Context(), key, 1<<20); !errors.Is(err, archive.ErrNotFound) {
			t.Errorf("%s: %v", key, err)
		}
	}
	s, err := openForSingle(t, b).Load(t.Context(), "r")
	n.must(err)
	if text, _ := s.MarshalJSON(); len(before) == 0 || s.Len() != 2 || strings.Contains(string(text), "secret") {
		t.Errorf("%d objects became %s", len(before), text)
	}
}
