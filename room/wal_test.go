package room

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weftsync/weft/internal/storage"
	"github.com/weftsync/weft/internal/storage/wal"
	"github.com/weftsync/weft/internal/wire"
)

// database is a storage with a table for the log.
type database struct {
	fakeStorage
	table
}

func newDatabase() *database { return new(database) }

func (d *database) Traits() storage.Traits {
	return storage.Traits{Loss: storage.Total, Log: func() wal.StorageInfo { return wal.StorageInfo{Segments: &d.table} }}
}

// afterKill returns the database as the next process would find it.
func (d *database) afterKill() *database {
	d.lock.Lock()
	defer d.lock.Unlock()
	d.mu.Lock()
	defer d.mu.Unlock()
	after := newDatabase()
	after.rooms, after.busy, after.rows = maps.Clone(d.rooms), map[string]bool{}, maps.Clone(d.rows)
	return after
}

type table struct {
	away, failedOver, restarted atomic.Bool
	commits                     atomic.Int64
	lock                        sync.Mutex
	rows                        map[int64]string
}

func (t *table) use(do func()) error {
	if t.away.Load() {
		return errors.New("the database is away")
	}
	t.lock.Lock()
	defer t.lock.Unlock()
	if t.rows == nil {
		t.rows = map[int64]string{}
	}
	do()
	return nil
}

func (t *table) Prepare(context.Context) error { return t.use(func() {}) }
func (t *table) Name(n int64) string           { return fmt.Sprint(n) }

func (t *table) List(context.Context) (list []int64, err error) {
	err = t.use(func() { list = slices.Collect(maps.Keys(t.rows)) })
	return list, err
}

func (t *table) Read(_ context.Context, n int64) (data []byte, err error) {
	err = t.use(func() { data = []byte(t.rows[n]) })
	return data, err
}

func (t *table) Append(_ context.Context, n, offset int64, data []byte) error {
	if t.failedOver.Swap(false) {
		return errors.Join(wal.ErrLost, t.use(func() { t.rows[n] = strings.Repeat("\x00", int(offset)) + string(data) }))
	}
	if len(data) > 1<<20 {
		return errors.New("the statement has timed out")
	}
	err := t.use(func() { t.rows[n] = t.rows[n][:offset] + string(data); t.commits.Add(1) })
	if err == nil && t.restarted.Swap(false) {
		return wal.ErrRestarted
	}
	return err
}

func (t *table) Replace(_ context.Context, n int64, data []byte) error {
	return t.use(func() {
		if t.rows[n] = string(data); len(data) == 0 {
			delete(t.rows, n)
		}
	})
}

func (t *table) has(text string) (found bool) {
	_ = t.use(func() { found = strings.Contains(fmt.Sprint(t.rows), text) })
	return found
}

func TestClientsReceiveOnlyCommittedChanges(t *testing.T) {
	db := newDatabase()
	managed(t, Config{Storage: db, WAL: WALInStorage}, func(t *testing.T, m *Manager) {
		ada, adas := connect(t, m, "r", "ada", ReadWrite)
		cy, _ := connect(t, m, "r", "cy", ReadWrite)
		_, bobs := connect(t, m, "r", "bob", ReadWrite)
		pass(time.Second)
		adas.take()
		bobs.take()
		cursor := func(name string, x int) string {
			return fmt.Sprintf(`"ephemeralPatches":[{"%s/C":{"_exists":true,"x":%d}}]}`, name, x)
		}
		from := func(name string) string { return `{"type":"patch","clientId":"` + name + `",` }
		const head, edit = `{"type":"patch","messageId":"m",`, `"documentPatches":[{"a":{"_exists":true}}],`

		db.away.Store(true)
		receive(ada, put)
		receive(ada, head+cursor("ada", 1))
		receive(ada, head+edit+cursor("ada", 2))
		receive(ada, head+cursor("ada", 3))
		receive(cy, head+cursor("cy", 1))
		for n := range 20 {
			other, _ := connect(t, m, fmt.Sprint(n), "dan", ReadWrite)
			receive(other, put)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		if _, err := m.Document(ctx, "r"); !errors.Is(err, context.DeadlineExceeded) || m.Stats().WALErr == nil {
			t.Errorf("a read gave %v, and the log's error is %v", err, m.Stats().WALErr)
		}
		wantSent(t, adas, from("cy")+cursor("cy", 1))
		wantSent(t, bobs, from("ada")+cursor("ada", 1), from("cy")+cursor("cy", 1))

		db.away.Store(false)
		pass(2 * time.Second)
		wantSent(t, adas, ack("1"), ack("1"), ack("2"), ack("2"))
		wantSent(t, bobs, from("ada")+edit+`"timestamp":1}`, from("ada")+edit+`"timestamp":2,`+cursor("ada", 2), from("ada")+cursor("ada", 3))
		if got := db.commits.Load(); got > 2 || m.Stats().WALErr != nil {
			t.Errorf("21 rooms took %d commits; the log's error is %v", got, m.Stats().WALErr)
		}

		receive(ada, put)
		if err := m.Disconnect(t.Context(), "r", ada.ID(), wire.CloseRestart); err != nil {
			t.Fatal(err)
		}
		wantSent(t, adas, ack("3"))
		ada, adas = connect(t, m, "r", "ada", ReadWrite)
		pass(time.Second)
		adas.take()
		receive(ada, put)
		if err := m.CloseAll(t.Context(), wire.CloseRestart); err != nil || db.has("_exists") {
			t.Errorf("a stop gave %v, and left %v", err, db.rows)
		}
		wantSent(t, adas, ack("4"))
	})
}

func TestWaitingForTheLogIsBounded(t *testing.T) {
	db := newDatabase()
	managed(t, Config{Storage: db, WAL: WALInStorage, MaxWaitingBytes: 1000}, func(t *testing.T, m *Manager) {
		ada, adas := connect(t, m, "r", "ada", ReadWrite)
		db.away.Store(true)
		for range 100 {
			receive(ada, put)
		}
		wantClosed(t, adas, wire.CloseSlowConsumer)
		large := Write{Patches: []byte(`[{"a":{"text":"` + strings.Repeat("x", 1<<20) + `"}}]`)}
		for range 40 {
			ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
			_, err := m.Write(ctx, "r", large)
			if cancel(); !errors.Is(err, context.DeadlineExceeded) {
				t.Fatalf("got %v", err)
			}
		}
		if got := m.Stats().WALBytes >> 20; got != 32 {
			t.Errorf("%d MiB wait for the database", got)
		}
		bob, _ := connect(t, m, "r", "bob", ReadWrite)
		before := m.Stats().WALBytes
		go receive(bob, `{"type":"reconnect","protocolVersion":2,"documentPatches":[{"b":{"_exists":true}}]}`)
		if pass(time.Second); m.Stats().WALBytes != before {
			t.Error("offline edits have passed the bound")
		}
		db.away.Store(false)
		if pass(2 * time.Second); !db.has(`{"b":`) {
			t.Error("the large records hold up the log")
		}
	})
}

func TestCheckpointsWithALog(t *testing.T) {
	for interval, want := range map[time.Duration]time.Duration{0: time.Minute, 5 * time.Second: 5 * time.Second} {
		db := newDatabase()
		managed(t, Config{Storage: db, WAL: WALInStorage, SaveInterval: interval}, func(t *testing.T, m *Manager) {
			connect(t, m, "r", "ada", ReadWrite)
			if _, err := m.Write(t.Context(), "r", Write{Patches: []byte(`[{"a":{"_exists":true}}]`)}); err != nil || !db.has("_exists") {
				t.Fatalf("a backend's write gave %v before it was in the log", err)
			}
			if pass(want - time.Millisecond); db.attempts() != 0 {
				t.Error("the room was saved early")
			}
			if pass(3 * time.Second); db.saved("r") != 1 || db.has("_exists") {
				t.Error("the room was not saved, or is still in the log")
			}
		})
	}
}

// crashed returns a database whose log has one change of each of ten rooms.
func crashed(t *testing.T) (after *database) {
	db := newDatabase()
	managed(t, Config{Storage: db, WAL: WALInStorage}, func(t *testing.T, m *Manager) {
		for n := range 10 {
			s, _ := connect(t, m, fmt.Sprint(n), "ada", ReadWrite)
			receive(s, fmt.Sprintf(`{"type":"patch","documentPatches":[{"a/B":{"_exists":true,"text":"secret %d"}}]}`, n))
		}
		pass(time.Second)
		after = db.afterKill()
	})
	return after
}

func TestRoomsThatNobodyOpensAreSavedAfterACrash(t *testing.T) {
	for _, place := range []string{WALInStorage, "", t.TempDir()} {
		for _, stops := range []bool{false, true} {
			db := crashed(t)
			managed(t, Config{Storage: db, WAL: place}, func(t *testing.T, m *Manager) {
				if !stops {
					pass(5 * time.Second)
				} else if err := m.CloseAll(t.Context(), wire.CloseRestart); err != nil {
					t.Fatal(err)
				}
				for n := range 10 {
					if db.saved(fmt.Sprint(n)) != 1 || db.clash || db.has("secret") || !stops && len(m.RoomIDs()) > 0 {
						t.Fatalf("log %q, stop %v: room %d is at %d; loaded: %v", place, stops, n, db.saved(fmt.Sprint(n)), m.RoomIDs())
					}
				}
			})
		}
	}
}

func TestUnreadableRoomKeepsItsChangesInTheLog(t *testing.T) {
	db := crashed(t)
	db.load = func(_ context.Context, id string) error {
		if id == "3" {
			return ErrBadSnapshot
		}
		return nil
	}
	managed(t, Config{Storage: db, WAL: WALInStorage}, func(t *testing.T, m *Manager) {
		pass(time.Minute)
		if err := m.Erase(t.Context(), "4", time.Hour, Guard{}); err != nil || db.has("secret 4") {
			t.Errorf("an erasure gave %v, and left %v", err, db.rows)
		}
		if err := m.CloseAll(t.Context(), wire.CloseRestart); err == nil || !strings.Contains(err.Error(), `room "3", whose changes stay`) {
			t.Errorf("a stop gave %v", err)
		}
	})
	managed(t, Config{Storage: db}, func(t *testing.T, m *Manager) {
		if _, err := m.Document(t.Context(), "3"); !errors.Is(err, ErrBadSnapshot) {
			t.Errorf("got %v", err)
		}
		connect(t, m, "5", "ada", ReadWrite)
		db.load = nil
		if s, err := m.Document(t.Context(), "3"); err != nil || s.Len() != 1 {
			t.Errorf("got %v, %v", s, err)
		}
	})
}

func TestNoRoomOpensBeforeTheLog(t *testing.T) {
	db := crashed(t)
	db.away.Store(true)
	managed(t, Config{Storage: db, WAL: WALInStorage}, func(t *testing.T, m *Manager) {
		if _, err := m.Room(t.Context(), "1"); err == nil || m.OpenWAL(t.Context()) == nil {
			t.Fatal("a room has opened without its changes")
		}
		db.away.Store(false)
		s, socket := connect(t, m, "1", "ada", ReadWrite)
		socket.take()
		receive(s, reconnectAt(1))
		wantSent(t, socket, `{"type":"synced","timestamp":1}`)
	})
}

func TestErasureFindsRowsThatAFailoverHasBroughtBack(t *testing.T) {
	db := crashed(t)
	replica := db.afterKill()
	managed(t, Config{Storage: db, WAL: WALInStorage}, func(t *testing.T, m *Manager) {
		pass(time.Minute)
		err := errors.Join(db.use(func() { db.rows = replica.rows }), m.Erase(t.Context(), "4", time.Hour, Guard{}))
		if err != nil || db.has("secret 4") {
			t.Errorf("an erasure gave %v, and left %v", err, db.rows)
		}
	})
}

func TestRoomsAreSavedBeforeTheFirstAckAfterAFailover(t *testing.T) {
	db := newDatabase()
	managed(t, Config{Storage: db, WAL: WALInStorage}, func(t *testing.T, m *Manager) {
		ada, adas := connect(t, m, "r", "ada", ReadWrite)
		receive(ada, put)
		pass(time.Second)
		adas.take()
		db.failedOver.Store(true)
		adas.onSend = func(string) {
			if db.saved("r") != 2 {
				t.Error("an edit that follows a hole is acknowledged")
			}
		}
		receive(ada, put)
		pass(time.Second)
		wantSent(t, adas, ack("2"))
	})
}

func TestRestartOfTheDatabaseSavesNoRoomAndShowsInTheTimings(t *testing.T) {
	db := newDatabase()
	var acks observed
	managed(t, Config{Storage: db, WAL: WALInStorage, Timings: Timings{Ack: &acks}}, func(t *testing.T, m *Manager) {
		ada, adas := connect(t, m, "r", "ada", ReadWrite)
		adas.take()
		db.away.Store(true)
		db.restarted.Store(true)
		receive(ada, put)
		pass(3 * time.Second)
		if s := m.Stats(); s.WALLag != 3*time.Second || s.WALSlow == 0 {
			t.Errorf("the lag is %v, and the log is slow by %v", s.WALLag, s.WALSlow)
		}
		db.away.Store(false)
		pass(250 * time.Millisecond)
		wantSent(t, adas, ack("1"))
		if len(acks) != 1 || acks[0] < 3 || db.attempts() != 0 {
			t.Errorf("the acks took %v s, with %d saves", acks, db.attempts())
		}
		if pass(time.Minute); m.Stats().WALSlow != 0 {
			t.Error("the log still counts as slow")
		}
	})
}

func TestLogOfARestoredDatabaseIsReplayed(t *testing.T) {
	dump, db := crashed(t), newDatabase()
	managed(t, Config{Storage: db, WAL: WALInStorage}, func(t *testing.T, m *Manager) {
		ada, _ := connect(t, m, "r", "ada", ReadWrite)
		_ = db.use(func() { db.rows[1] = dump.rows[slices.Max(slices.Collect(maps.Keys(dump.rows)))] })
		db.failedOver.Store(true)
		receive(ada, put)
		pass(10 * time.Second)
		if db.saved("4") != 1 || db.saved("r") != 1 || db.has("secret") {
			t.Errorf("the rooms are at %d and %d, and the log has %v", db.saved("4"), db.saved("r"), db.rows)
		}
	})
}

func TestErasureOfAMissingRoomPurgesItsQuarantinedChanges(t *testing.T) {
	db := crashed(t)
	db.rows = map[int64]string{-1: db.rows[slices.Max(slices.Collect(maps.Keys(db.rows)))]}
	managed(t, Config{Storage: db, WAL: WALInStorage}, func(t *testing.T, m *Manager) {
		if err := m.Erase(t.Context(), "4", time.Hour, Guard{}); !errors.Is(err, ErrNoRoom) || db.has("secret 4") || !db.has("secret 5") {
			t.Errorf("an erasure gave %v, and left %v", err, db.rows)
		}
	})
}
