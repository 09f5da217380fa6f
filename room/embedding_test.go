package room_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/internal/testutil/program"
	"github.com/weftsync/weft/internal/wire/canvas"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
)

// table is an application's storage, which knows nothing of crashes.
type table struct {
	rows   sync.Map
	frozen atomic.Bool // saves are lost, as if the process had died before them
}

func (t *table) Load(_ context.Context, id string) (*room.Snapshot, error) {
	if text, ok := t.rows.Load(id); ok {
		return room.ParseSnapshot(text.([]byte))
	}
	return nil, nil
}

func (t *table) Save(_ context.Context, id string, s *room.Snapshot) error {
	text, err := s.MarshalJSON()
	if !t.frozen.Load() {
		t.rows.Store(id, text)
	}
	return err
}

// tab is a page that keeps what it is sent.
type tab struct {
	room.Session
	got program.Log
}

func (p *tab) Send(f protocol.Frame) { fmt.Fprintf(&p.got, "%s\n", f.Text()) }
func (*tab) Close(protocol.Close)    {}

func openTab(t *testing.T, rooms *room.Manager, client string, seen int64) *tab {
	t.Helper()
	p := new(tab)
	var err error
	if p.Session, err = rooms.Connect(t.Context(), "r", room.ConnectOptions{Socket: p, Client: client, Grant: room.Grant{Permission: room.ReadWrite}}); err != nil {
		t.Fatal(err)
	}
	p.Receive(fmt.Appendf(nil, `{"type":"reconnect","lastTimestamp":%d,"protocolVersion":2}`, seen))
	return p
}

func (p *tab) add(name string) {
	p.Receive([]byte(canvas.Patch(name, `[{"`+name+`/Note":{"_exists":true}}]`)))
}

func TestOwnStorageIssuesNoTimestampTwice(t *testing.T) {
	for _, c := range []struct {
		name                     string
		saved, log, backendFirst bool
	}{
		{name: "saved before", saved: true},
		{name: "never saved"},
		{name: "the log is gone", saved: true, log: true},
		{name: "a backend writes first", saved: true, backendFirst: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				storage := new(table)
				start := func() *room.Manager {
					config := room.Config{Storage: storage}
					if c.log {
						config.WAL = t.TempDir()
					}
					return room.NewManager(config)
				}
				must := func(err error) {
					t.Helper()
					if err != nil {
						t.Fatal(err)
					}
				}
				storage.frozen.Store(!c.saved)
				rooms := start()
				first := openTab(t, rooms, "first", 0)
				first.add("base")
				must(rooms.Flush(t.Context(), "r"))
				storage.frozen.Store(true)
				first.add("lost")
				seen := open(rooms, "r").Snapshot().Timestamp()
				must(rooms.CloseAll(t.Context(), protocol.CloseRestart))

				time.Sleep(time.Second)
				rooms = start()
				defer rooms.CloseAll(t.Context(), protocol.CloseRestart)
				if c.backendFirst {
					_, err := rooms.Write(t.Context(), "r", room.Write{Patches: []byte(`[{"new/Note":{"_exists":true}}]`)})
					must(err)
				} else {
					openTab(t, rooms, "second", 0).add("new")
				}
				if now := open(rooms, "r").Snapshot().Timestamp(); now <= seen {
					t.Errorf("timestamp %d is issued after %d was seen", now, seen)
				}
				first = openTab(t, rooms, "first", seen)
				time.Sleep(time.Second)
				if got := first.got.String(); !strings.Contains(got, `"resync"`) || !strings.Contains(got, "new/Note") {
					t.Errorf("the returning page got:\n%s", got)
				}
			})
		})
	}
}

func TestSlowCallbacksBlockNoClient(t *testing.T) {
	for _, people := range []int{1, 4} {
		synctest.Test(t, func(t *testing.T) {
			const edits, pause = 200, time.Second / 30
			var calls atomic.Int32
			rooms := room.NewManager(room.Config{OnDocumentPatch: func(room.DocumentPatch) {
				time.Sleep(100 * time.Millisecond)
				calls.Add(1)
			}})
			began := time.Now()
			var drags sync.WaitGroup
			for i := range people {
				p := openTab(t, rooms, fmt.Sprint(i), 0)
				drags.Go(func() {
					for n := range edits {
						p.add(fmt.Sprint(i, "-", n))
						time.Sleep(pause)
					}
				})
			}
			drags.Wait()
			if took := time.Since(began); took > edits*pause*11/10 {
				t.Errorf("%d people took %v of virtual time for a drag of %v", people, took, edits*pause)
			}
			if err := rooms.CloseAll(t.Context(), protocol.CloseRestart); err != nil || int(calls.Load()) != people*edits {
				t.Errorf("%d calls at the end: %v", calls.Load(), err)
			}
		})
	}
}

func TestCallbackMayCloseItsManager(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var rooms *room.Manager
		closed := make(chan error)
		rooms = room.NewManager(room.Config{OnSessionRemoved: func(room.SessionRemoved) { closed <- rooms.CloseAll(t.Context(), protocol.CloseRestart) }})
		openTab(t, rooms, "last", 0).Leave()
		if err := <-closed; err != nil {
			t.Error(err)
		}
	})
}
