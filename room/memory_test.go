package room

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/memory/budget"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room/history"
)

// A diff waits for memory, no message overtakes it, and the wait ends if the session leaves.
func TestLargeDiffsWaitForMemory(t *testing.T) {
	b := budget.New(16 << 20) // including 4 MiB for frames
	managed(t, within(b, Config{}), func(t *testing.T, m *Manager) {
		writer, _ := connect(t, m, "r", "writer", ReadWrite)
		receive(writer, fmt.Sprintf(`{"type":"patch","messageId":"m","documentPatches":[{"k":{"_exists":true,"t":%q}}]}`, strings.Repeat("x", 3<<20)))
		other, _ := b.Acquire(t.Context(), budget.Ask{Class: budget.GoesAhead, For: budget.Sending, Bytes: 3 << 20})
		const hello = `{"type":"reconnect","protocolVersion":2,"lastTimestamp":0}`
		leaver, _ := connect(t, m, "r", "leaver", ReadOnly)
		reader, socket := connect(t, m, "r", "reader", ReadOnly)
		receive(leaver, hello)
		receive(reader, hello)
		synctest.Wait()
		socket.take()
		leaver.Leave()
		synctest.Wait()
		if got := socket.take(); len(got) > 0 {
			t.Fatalf("%d messages came before there was memory for the first", len(got))
		}
		other.Release()
		synctest.Wait()
		if got := socket.take(); len(got) < 2 || len(got[0]) < 3<<20 || !strings.Contains(got[1], `"synced"`) {
			t.Errorf("%d messages came, not the document and what follows it", len(got))
		}
		if got := b.Used(budget.Sending); got != 0 {
			t.Errorf("%d bytes are still counted", got)
		}
	})
}

// Clients joining a large room do not block clients joining a smaller one.
func TestJoinsAreScheduledFairlyByRoom(t *testing.T) {
	b := budget.New(16 << 20) // including 4 MiB for frames
	managed(t, within(b, Config{}), func(t *testing.T, m *Manager) {
		for room, size := range map[string]int{"large": 3 << 20, "smaller": 3 << 19} {
			writer, _ := connect(t, m, room, "writer", ReadWrite)
			receive(writer, fmt.Sprintf(`{"type":"patch","messageId":"m","documentPatches":[{"k":{"_exists":true,"t":%q}}]}`, strings.Repeat("x", size)))
		}
		first, _ := b.Acquire(t.Context(), budget.Ask{Class: budget.GoesAhead, For: budget.Sending, Bytes: 2 << 20})
		second, _ := b.Acquire(t.Context(), budget.Ask{Class: budget.GoesAhead, For: budget.Sending, Bytes: 2 << 20})
		join := func(room, client string) *fakeSocket {
			s, socket := connect(t, m, room, client, ReadOnly)
			receive(s, `{"type":"reconnect","protocolVersion":2,"lastTimestamp":0}`)
			synctest.Wait()
			socket.take()
			return socket
		}
		for _, client := range []string{"a", "b", "c"} {
			join("large", client)
		}
		socket := join("smaller", "d")
		first.Release()
		synctest.Wait()
		if got := socket.take(); len(got) < 2 {
			t.Error("the join waited for another room's joins")
		}
		second.Release()
	})
}

func TestDocumentsAndPresenceAreCounted(t *testing.T) {
	b := budget.New(1 << 30)
	managed(t, within(b, Config{Storage: new(fakeStorage)}), func(t *testing.T, m *Manager) {
		expect := func(when string, document, presence int64) {
			t.Helper()
			for what, least := range map[budget.What]int64{budget.Documents: document, budget.Presence: presence} {
				if got := b.Used(what); got < least || got > 2*least {
					t.Errorf("%s: %d bytes of %v, not about %d", when, got, what, least)
				}
			}
		}
		text := strings.Repeat("x", 1<<20)
		s, _ := connect(t, m, "r", "c", ReadWrite)
		receive(s, fmt.Sprintf(`{"type":"patch","messageId":"m","documentPatches":[{"k":{"_exists":true,"t":%q}}],"ephemeralPatches":[{"p":{"_exists":true,"t":%q}}]}`, text, text[:1<<10]))
		expect("in the room", 1<<20, 1<<10)
		s.Leave()
		expect("when its client has left", 1<<20, 0)
		pass(2 * time.Minute)
		expect("when the room has gone", 0, 0)
		connect(t, m, "r", "c", ReadWrite)
		expect("when it is back", 1<<20, 0)
	})
	expect := b.Used(budget.Documents)
	if expect != 0 {
		t.Errorf("%d bytes are counted at the end", expect)
	}
}

func TestRoomsAreEvictedEarlyUnderMemoryPressure(t *testing.T) {
	held := make([]byte, 4<<20)
	runtime.GC()
	b := budget.New(1 << 20)
	b.Look()
	runtime.KeepAlive(held)
	r := &Room{config: Config{IdleTimeout: time.Minute, env: driver.NewEnv("", b)}}
	if got := r.idleTimeout(); got != time.Minute {
		t.Errorf("a room without storage stayed for %v", got)
	}
	r.config.Storage = new(fakeStorage)
	if got := r.idleTimeout(); got != time.Second {
		t.Errorf("it stays for %v", got)
	}
}

// sizedStorage reports its rooms' size and blocks each load until it is released.
type sizedStorage struct {
	size  int64
	loads chan struct{} // each value releases one load
	begun atomic.Int32
}

func (s *sizedStorage) StoredSize(string) int64                       { return s.size }
func (s *sizedStorage) Save(context.Context, string, *Snapshot) error { return nil }
func (s *sizedStorage) Load(context.Context, string) (*Snapshot, error) {
	s.begun.Add(1)
	<-s.loads
	return ParseSnapshot([]byte(`{"timestamp":1,"state":{"` + strings.Repeat("x", int(s.size)) + `":{}}}`))
}

func (s *sizedStorage) ListRooms(_ context.Context, _, after string, _ int) (list []Stored, err error) {
	for i := range 10 {
		if id := fmt.Sprint(i); id > after {
			list = append(list, Stored{ID: id})
		}
	}
	return list, nil
}

// Large rooms requested at the same time are loaded one by one, and only as many as fit in memory.
// List also reads them one by one, but keeps none.
func TestLargeRoomsAreLoadedWhenThereIsMemory(t *testing.T) {
	const mib = 1 << 20
	s := &sizedStorage{size: 2 * mib}
	managed(t, within(budget.New(12*mib), Config{Storage: s}), func(t *testing.T, m *Manager) {
		s.loads = make(chan struct{})
		var refused atomic.Int32
		for i := range 10 {
			m.tasks.Go(func() {
				_, err := m.Connect(context.Background(), fmt.Sprint(i), ConnectOptions{Socket: &fakeSocket{}, Client: "c", Grant: Grant{Permission: ReadOnly}})
				var closer interface{ CloseSocket() wire.Close }
				switch {
				case err == nil:
				case errors.As(err, &closer) && closer.CloseSocket().Code == wire.CodeTryLater:
					refused.Add(1)
				default:
					t.Error(err)
				}
			})
		}
		synctest.Wait()
		var listed []Info
		m.tasks.Go(func() {
			var err error
			if listed, _, err = m.List(context.Background(), ListOptions{}); err != nil {
				t.Error(err)
			}
		})
		synctest.Wait()
		if n := s.begun.Load(); n != 1 {
			t.Errorf("%d large rooms are being read at once", n)
		}
		close(s.loads)
		synctest.Wait()
		if n, loaded := int(refused.Load()), len(m.live()); n < 5 || n > 8 || loaded != 10-n {
			t.Errorf("of ten rooms that each need a sixth of the memory, %d were refused and %d loaded", n, loaded)
		}
		if len(listed) != 10 {
			t.Errorf("%d of ten rooms are listed", len(listed))
		}
	})
}

// unsizedStorage hides the sizes of a storage's rooms.
type unsizedStorage struct{ Storage }

// Rooms far below [budget.SmallRoom] fill the memory like large ones.
func TestOrdinaryRoomsStayWithinTheBudget(t *testing.T) {
	const limit, size = 16 << 20, 400 << 10
	sized := &sizedStorage{size: size, loads: make(chan struct{})}
	close(sized.loads)
	for name, storage := range map[string]Storage{"with sizes": sized, "without sizes": unsizedStorage{sized}} {
		b := budget.New(limit)
		managed(t, within(b, Config{Storage: storage}), func(t *testing.T, m *Manager) {
			join := func(id string) (Session, error) {
				return m.Connect(t.Context(), id, ConnectOptions{Socket: &fakeSocket{}, Client: "c", Grant: Grant{Permission: ReadOnly}})
			}
			sessions := make([]Session, 100)
			var joins sync.WaitGroup
			for n := range sessions {
				joins.Go(func() {
					var err error
					if sessions[n], err = join(fmt.Sprint(n)); err != nil && !errors.Is(err, ErrNoMemory) {
						t.Error(err)
					}
				})
			}
			joins.Wait()
			if used := b.Used(budget.Documents); used < limit*2/3 || b.Full() || !m.config.env.Memory.Refusing() {
				t.Fatalf("%s: the rooms take %d of %d bytes", name, used, limit)
			}
			if _, err := join(m.RoomIDs()[0]); err != nil {
				t.Errorf("%s: a second page of an open room: %v", name, err)
			}
			if err := m.Ban(t.Context(), "closed", "c", time.Hour, ""); errors.Is(err, ErrNoMemory) {
				t.Errorf("%s: a ban: %v", name, err)
			}
			for _, s := range slices.DeleteFunc(sessions, func(s Session) bool { return s == nil })[:5] {
				s.Leave()
			}
			pass(3 * time.Second)
			if _, err := join("late"); err != nil {
				t.Errorf("%s: after pages have left: %v", name, err)
			}
		})
	}
}

// A node that is full of boards which nobody has edited has memory for their first edits.
func TestBoardCountsWithTheIndexesOfItsFirstEdit(t *testing.T) {
	shapes := make([]string, 2000)
	for n := range shapes {
		shapes[n] = fmt.Sprintf(`"%036d/block":{"_exists":true,"tag":"note","position":[%[1]d,0],"size":[200,200],"flip":[false,false],"rank":"a%[1]d","parentId":null}`, n)
	}
	board, err := ParseSnapshot([]byte(`{"timestamp":1,"state":{` + strings.Join(shapes, ",") + "}}"))
	b, storage := budget.New(1<<30), new(fakeStorage)
	if err = errors.Join(err, storage.Save(t.Context(), "r", board)); err != nil {
		t.Fatal(err)
	}
	managed(t, within(b, Config{Storage: storage}), func(t *testing.T, m *Manager) {
		s, _ := connect(t, m, "r", "c", ReadWrite)
		documents, pending := b.Used(budget.Documents), b.Used(budget.Indexes)
		receive(s, `{"type":"patch","messageId":"m","documentPatches":[{"new/block":{"_exists":true}}]}`)
		if grown := b.Used(budget.Documents) - documents; grown < pending/2 || grown > pending*11/10 {
			t.Errorf("the board has grown by %d bytes, and %d were set aside", grown, pending)
		}
	})
	if pending := b.Used(budget.Indexes); pending != 0 {
		t.Errorf("%d bytes are set aside at the end", pending)
	}
}

// A room whose last page left while there was memory to spare does not keep a new one out.
// The first edit builds indexes that are larger than their estimate, but the session has added only one shape.
func TestFirstEditOnAFullNodeClosesNoSession(t *testing.T) {
	shapes := make([]string, 2000)
	for n := range shapes {
		shapes[n] = fmt.Sprintf(`"%036d/block":{"_exists":true,"tag":"sticky-note","position":[%[1]d,0],"size":[200,200],"rotateZ":0,`+
			`"flip":[false,false],"rank":"a%[1]d","resizeMode":"default","parentId":null,"layerId":null}`, n)
	}
	board, err := ParseSnapshot([]byte(`{"timestamp":1,"state":{` + strings.Join(shapes, ",") + "}}"))
	const limit = 64 << 20
	b, storage := budget.New(limit), new(fakeStorage)
	if err = errors.Join(err, storage.Save(t.Context(), "r", board)); err != nil {
		t.Fatal(err)
	}
	managed(t, within(b, Config{Storage: storage}), func(t *testing.T, m *Manager) {
		s, socket := connect(t, m, "r", "c", ReadWrite)
		b.Keep(budget.Documents, limit)
		receive(s, `{"type":"patch","messageId":"m","documentPatches":[{"new/block":{"_exists":true}}]}`)
		wantClosed(t, socket)
	})
}

func TestIdleRoomsAreEvictedToMakeSpace(t *testing.T) {
	const limit = 16 << 20
	b, storage := budget.New(limit), &sizedStorage{size: 400 << 10, loads: make(chan struct{})}
	close(storage.loads)
	managed(t, within(b, Config{Storage: storage, IdleTimeout: time.Hour}), func(t *testing.T, m *Manager) {
		for n := range 10 {
			s, _ := connect(t, m, fmt.Sprint(n), "c", ReadOnly)
			s.Leave()
		}
		b.Keep(budget.Presence, limit*8/10-int(b.Used(budget.Documents)+b.Used(budget.Indexes)))
		connect(t, m, "new", "c", ReadOnly)
		if synctest.Wait(); !slices.Equal(m.RoomIDs(), []string{"new"}) {
			t.Errorf("%q are in memory", m.RoomIDs())
		}
	})
}

// When memory is scarce, a session that piles up replies behind its diff is closed. One that has
// only broadcasts and a single long reply waiting is not.
func TestRepliesBehindADiffAreInTheBudget(t *testing.T) {
	b := budget.New(64 << 20)
	managed(t, within(b, Config{Storage: large(t)}), func(t *testing.T, m *Manager) {
		writer, _ := connect(t, m, "r", "writer", ReadWrite)
		greedy, greedySocket := connect(t, m, "r", "greedy", ReadOnly)
		honest, honestSocket := connect(t, m, "r", "honest", ReadOnly)
		release := hold(m)
		defer release()
		receive(greedy, reconnect)
		receive(honest, reconnect)
		write := fmt.Sprintf(`{"type":"patch","messageId":"m","documentPatches":[{"a":{"t":%q}}]}`, strings.Repeat("x", 200_000))
		const ask = `{"type":"patch","messageId":"m","documentPatches":[{"a":{"t":0}}]}`
		receive(writer, write)
		receive(greedy, ask)
		receive(greedy, ask)
		wantClosed(t, greedySocket)

		b.Keep(budget.Documents, 50<<20)
		receive(honest, ask)
		receive(writer, write)
		receive(greedy, ask)
		wantClosed(t, greedySocket, wire.CloseSlowConsumer)
		wantClosed(t, honestSocket)
		release()
		synctest.Wait()
		if got := b.Used(budget.Sending); got != 0 {
			t.Errorf("%d bytes are still counted", got)
		}
	})
}

// Short messages need no free memory, but a session cannot use them to grow a room without end.
func TestShortMessagesDoNotOutgrowTheBudget(t *testing.T) {
	const limit = 64 << 20
	for _, list := range []string{"documentPatches", "ephemeralPatches"} {
		b := budget.New(limit)
		managed(t, within(b, Config{}), func(t *testing.T, m *Manager) {
			grower, growing := connect(t, m, "r", "grower", ReadWrite)
			editor, editing := connect(t, m, "r", "editor", ReadWrite)
			const patch = `{"type":"patch","messageId":"m",%q:[{"%d":{"_exists":true,"t":%q}}]}`
			text := strings.Repeat("x", 900)
			add := func(from int) {
				for i := from; i < from+500; i++ {
					receive(grower, fmt.Sprintf(patch, list, i, text))
					receive(editor, fmt.Sprintf(patch, list, -1, text[i%100:]))
				}
			}
			add(0)
			wantClosed(t, growing)
			b.Keep(budget.Documents, limit)
			add(500)
			wantClosed(t, growing, wire.CloseNoMemory)
			wantClosed(t, editing)
		})
	}
}

func within(b *budget.Budget, c Config) Config { return driver.Within(driver.NewEnv("", b), c) }

// largeArchive has a room of 14 MiB under every id.
type largeArchive struct{ Archive }

func (largeArchive) LoadAfforded(_ context.Context, _ string, afford func(int) error) (*Snapshot, error) {
	if err := afford(14 << 20); err != nil {
		return nil, err
	}
	return ParseSnapshot([]byte(`{"timestamp":1,"state":{"k":{"_exists":true,"t":"` + strings.Repeat("x", 14<<20) + `"}}}`))
}
func (largeArchive) SaveProgress(context.Context, string, Progress) (*Snapshot, error) {
	return nil, nil
}
func (largeArchive) Record() history.Record                           { return nil }
func (largeArchive) DueCheck() func(context.Context, func(int) error) { return nil }

func TestIdleRoomsAreReadBackWhileALoadWaitsForTheirMemory(t *testing.T) {
	managed(t, within(budget.New(100<<20), Config{Storage: largeArchive{}}), func(t *testing.T, m *Manager) {
		for _, id := range strings.Fields("a b c d e f") {
			if _, err := m.Info(t.Context(), id); err != nil {
				t.Fatalf("%s: %v", id, err)
			}
			pass(3 * time.Second)
		}
	})
}
