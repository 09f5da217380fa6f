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

	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/testutil/hosttest"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store/archive"
	"github.com/weftsync/weft/store/archive/archivetest"
	. "github.com/weftsync/weft/store/archive/internal/fixture"
	"github.com/weftsync/weft/store/archive/internal/format"
	"github.com/weftsync/weft/store/storetest"
)

// oneNode is a manager on an archive. It saves a client's edits only when it is told to.
type oneNode struct {
	*room.Manager
	t      *testing.T
	single *archive.Single
	fenced chan error
}

func startOneNode(t *testing.T, s *Site, c room.Config) *oneNode {
	t.Helper()
	n := &oneNode{t: t, fenced: make(chan error, 1)}
	var err error
	n.single, err = s.Open().Single(t.Context(), archive.SingleConfig{Name: "n", OnFenced: func(err error) { n.fenced <- err }})
	Succeeds(t, err)
	c.Storage, c.SaveInterval = n.single, time.Hour
	n.Manager = room.NewManager(c)
	t.Cleanup(func() { _ = n.stop() }) // a test may have fenced it
	return n
}

func (n *oneNode) stop() error {
	return errors.Join(n.CloseAll(context.Background(), wire.CloseNormal), n.single.Close(context.Background()))
}

type discardSocket struct{}

func (discardSocket) Send(wire.Frame)  {}
func (discardSocket) Close(wire.Close) {}

// send has a client send a patch, and returns the room's timestamp afterwards.
func (n *oneNode) send(id, member, patch string) int64 {
	n.t.Helper()
	s, err := n.Connect(n.t.Context(), id, room.ConnectOptions{Socket: discardSocket{}, Client: "ada", Grant: room.Grant{Permission: room.ReadWrite}})
	Succeeds(n.t, err)
	defer s.Leave()
	s.Receive(fmt.Appendf(nil, `{"type":"patch",%q:[%s]}`, member, patch))
	info, err := n.Info(n.t.Context(), id)
	Succeeds(n.t, err)
	return info.Timestamp
}

func (n *oneNode) add(id, key string) int64 {
	n.t.Helper()
	return n.send(id, "documentPatches", fmt.Sprintf(`{%q:{"_exists":true,"text":"secret"}}`, key))
}

func TestSingleIsAStorage(t *testing.T) {
	if testing.Short() {
		t.Skip("saves large documents")
	}
	storetest.Run(t, func(t *testing.T) room.Storage { return startOneNode(t, NewSite(t), room.Config{}).single })
}

func TestManagerOnASingleIsAHost(t *testing.T) {
	hosttest.Run(t, func(t *testing.T, app *hosttest.App) []room.Host {
		return []room.Host{startOneNode(t, NewSite(t), room.Config{
			FilterPatch: app.FilterPatch, OnSessionJoined: app.OnSessionJoined, OnSessionRemoved: app.OnSessionRemoved, OnDocumentPatch: app.OnDocumentPatch,
		}).Manager}
	})
}

func TestEvictedRoomIsDescribedAsBefore(t *testing.T) {
	m := startOneNode(t, NewSite(t), room.Config{}).Manager
	hosttest.RunIdle(t, []room.Host{m}, hosttest.Evicting(t, m))
}

func TestSingleResumesAfterACleanStop(t *testing.T) {
	b := NewSite(t)
	n := startOneNode(t, b, room.Config{})
	n.add("r", "a")
	Succeeds(t, n.single.SetMemo(t.Context(), "name", "text"))
	Succeeds(t, n.stop())

	n = startOneNode(t, b, room.Config{})
	if memos, _, err := n.single.Memos(t.Context(), ""); err != nil || memos["name"] != "text" {
		t.Errorf("memos %v, %v", memos, err)
	}
	b.Requests()
	for _, id := range []string{"r", "new"} {
		n.send(id, "ephemeralPatches", `{"cursor":{"_exists":true}}`)
		Succeeds(t, n.Flush(t.Context(), id))
	}
	if puts := b.Requests()["put"]; puts != 0 {
		t.Errorf("presence caused %d writes", puts)
	}
	if old, fresh := n.add("r", "b"), n.add("new", "b"); old != 2 || fresh != 1 {
		t.Errorf("timestamps %d and %d", old, fresh)
	}
	// The edit is stored inline in the head, which works only if the archive is given the change.
	b.Requests()
	Succeeds(t, n.Flush(t.Context(), "r"))
	if puts := b.Requests()["put"]; puts != 1 {
		t.Errorf("an edit caused %d writes", puts)
	}
}

func TestSecondSingleFencesTheFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := NewSite(t)
		first := startOneNode(t, b, room.Config{})
		first.add("r", "a")
		Succeeds(t, first.Flush(t.Context(), "r"))
		lost := map[string]int64{"r": first.add("r", "b"), "unsaved": first.add("unsaved", "a")}

		second := startOneNode(t, b, room.Config{})
		if err := first.Flush(t.Context(), "r"); !errors.Is(err, archive.ErrFenced) || !errors.Is(<-first.fenced, archive.ErrFenced) {
			t.Errorf("the first node saved with %v", err)
		}
		Succeeds(t, second.stop()) // a clean stop does not make up for the crash
		third := startOneNode(t, b, room.Config{})
		for id, issued := range lost {
			if next := third.add(id, "c"); next <= issued {
				t.Errorf("room %s issued timestamp %d again", id, next)
			}
		}
	})
}

func TestSingleRefusesAClustersArchive(t *testing.T) {
	a := NewSite(t)
	Succeeds(t, a.Attach(t.Context(), ""))
	_, err := a.Single(t.Context(), archive.SingleConfig{})
	FailsWith(t, err, archive.ErrUnfit, "init --release")
}

func TestSingleRecoversALateWriteOfItsPredecessor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := NewSite(t)
		first := startOneNode(t, b, room.Config{})
		first.add("r", "a")
		Succeeds(t, first.Flush(t.Context(), "r"))
		first.add("r", "late")
		late, err := first.Document(t.Context(), "r")
		Succeeds(t, err)

		second := startOneNode(t, b, room.Config{})
		second.add("r", "b")
		Succeeds(t, b.Writer("r").Write(t.Context(), archive.Update{Snapshot: late}))
		Succeeds(t, second.Flush(t.Context(), "r"))
		if s, err := b.Load(t.Context(), "r"); err != nil || s.Len() != 3 {
			t.Errorf("the archive lacks a component: %v", err)
		}
	})
}

func TestSingleWhileTheArchiveIsDown(t *testing.T) {
	b := NewSite(t)
	n := startOneNode(t, b, room.Config{})
	n.add("r", "a")
	b.Intercept(func(op, _ string, call func() error) error {
		if op == "get" {
			return ErrInjected
		}
		return call()
	})
	if timestamp := n.add("r", "b"); timestamp != 2 {
		t.Errorf("timestamp %d", timestamp)
	}
	_, err := n.Info(t.Context(), "other")
	if !errors.As(err, new(*room.NotAsked)) {
		t.Errorf("a room that is not loaded: %v", err)
	}
	var refusal interface{ CloseSocket() wire.Close }
	if _, err := n.Connect(t.Context(), "other", room.ConnectOptions{}); !errors.As(err, &refusal) || refusal.CloseSocket().Code != wire.CodeTryLater {
		t.Errorf("a client is refused with %v", err)
	}
	_ = n.Flush(t.Context(), "r") // see the status
	if s, ok := n.ArchiveStatus(); !ok || s.Pending != 1 || !errors.Is(s.Err, ErrInjected) {
		t.Errorf("%+v", s)
	}
	b.Intercept(nil)
	Succeeds(t, n.Flush(t.Context(), "r"))
	if s, _ := n.ArchiveStatus(); s.Pending != 0 || s.Lag != 0 || s.Err != nil {
		t.Errorf("%+v", s)
	}
}

func TestSingleErasesHistory(t *testing.T) {
	b := NewSite(t)
	n := startOneNode(t, b, room.Config{})
	n.add("r", "a")
	Succeeds(t, n.Flush(t.Context(), "r"))
	before := b.Keys("data/")
	n.add("r", "b")
	Succeeds(t, n.Erase(t.Context(), "r", time.Hour, room.Guard{}))
	for _, key := range before {
		if _, _, err := b.Memory.Get(t.Context(), key, 1<<20); !errors.Is(err, archive.ErrNotFound) {
			t.Errorf("%s: %v", key, err)
		}
	}
	s := b.MustLoad("r")
	if text, _ := s.MarshalJSON(); len(before) == 0 || s.Len() != 2 || strings.Contains(string(text), "secret") {
		t.Errorf("%d objects became %s", len(before), text)
	}
}

// addToRooms adds a component to each of the first rooms.
func (n *oneNode) addToRooms(rooms int, key string, saved bool) {
	for i := range rooms {
		if n.add(fmt.Sprint(i), key); saved {
			Succeeds(n.t, n.Flush(n.t.Context(), fmt.Sprint(i)))
		}
	}
}

// wantComponents checks the number of components that the archive has of each of the first rooms.
func wantComponents(s *Site, rooms, components int) {
	s.T.Helper()
	s.Intercept(nil)
	for i := range rooms {
		Equals(s.T, fmt.Sprint("components of room ", i), s.MustLoad(fmt.Sprint(i)).Len(), components)
	}
}

// slowDown makes every request slow.
func slowDown(s *Site) {
	s.Intercept(func(_, _ string, call func() error) error {
		time.Sleep(300 * time.Millisecond)
		return call()
	})
}

func TestStopDoesNotWaitForUnchangedRooms(t *testing.T) {
	const rooms, edited = 300, 5
	for name, idleFor := range map[string]time.Duration{"in memory": 0, "about to leave memory": time.Minute} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := NewSite(t)
				n := startOneNode(t, s, room.Config{})
				n.addToRooms(rooms, "a", true)
				time.Sleep(idleFor / 2)
				n.addToRooms(edited, "b", false)
				slowDown(s)
				time.Sleep(idleFor / 2)
				synctest.Wait()
				s.Requests()
				ctx, cancel := context.WithTimeout(t.Context(), 8*time.Second)
				defer cancel()
				Succeeds(t, n.CloseAll(ctx, wire.CloseRestart))
				Succeeds(t, n.single.Close(ctx))
				if reads := s.Requests()["get"]; reads > rooms/2 {
					t.Errorf("the stop took %d reads", reads)
				}
				wantComponents(s, edited, 2)
				Equals(t, "timestamp after a clean stop", startOneNode(t, s, room.Config{}).add("0", "c"), 3)
			})
		})
	}
}

func TestStopIsCleanThoughAReadBackHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var hangs atomic.Bool
		s := NewSite(t)
		s.Config.Backend = archivetest.Intercepted{Backend: s.Memory, Around: func(ctx context.Context, op, key string, call func() error) error {
			if hangs.Load() && op == "get" && strings.HasPrefix(key, "data/") {
				flow.Sleep(ctx, time.Hour, nil)
			}
			return call()
		}}
		n := startOneNode(t, s, room.Config{})
		n.add("r", "a")
		hangs.Store(true)
		Succeeds(t, n.stop())
		hangs.Store(false)
		Equals(t, "timestamp after a clean stop", startOneNode(t, s, room.Config{}).add("r", "b"), 2)
	})
}

func TestStopRewritesAllRoomsAfterARollback(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const rooms = 30 // more than are read back
		s := NewSite(t)
		n := startOneNode(t, s, room.Config{})
		n.addToRooms(rooms, "a", true)
		earlier := s.Memory.Clone()
		time.Sleep(time.Second)
		n.addToRooms(rooms, "b", true)
		s.Memory.Restore(earlier)
		slowDown(s)
		Succeeds(t, n.stop())
		wantComponents(s, rooms, 2)
	})
}

func TestStopRepairsADamagedRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := NewSite(t)
		n := startOneNode(t, s, room.Config{})
		n.addToRooms(1, "a", true)
		s.Set(format.HeadKey("0"), []byte("damaged"))
		Succeeds(t, n.stop())
		wantComponents(s, 1, 1)
	})
}
