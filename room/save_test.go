package room

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/wire"
)

// since returns when each save began, in seconds after start.
func (f *fakeStorage) since(start time.Time) (list []float64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, at := range f.times {
		list = append(list, at.Sub(start).Seconds())
	}
	return list
}

func TestSavesAreThrottled(t *testing.T) {
	storage := &fakeStorage{}
	managed(t, Config{Storage: storage}, func(t *testing.T, m *Manager) {
		s, _ := connect(t, m, "r", "c", ReadWrite)
		start := time.Now()
		pass(time.Minute)
		if storage.attempts() != 0 {
			t.Error("a room without a change was saved")
		}
		for range 5 { // a second of edits every 10 seconds
			for range 10 {
				receive(s, put)
				pass(100 * time.Millisecond)
			}
			pass(9 * time.Second)
		}
		if got := storage.since(start); !slices.Equal(got, []float64{62, 72, 82, 92, 102}) {
			t.Errorf("saved at %v", got)
		}
		if storage.saved("r") != 50 {
			t.Errorf("saved %d", storage.saved("r"))
		}
		receive(s, `{"type":"patch","ephemeralPatches":[{}]}`)
		receive(s, `{"type":"reconnect","protocolVersion":2,"lastTimestamp":0}`)
		pass(time.Minute)
		if st := m.Stats(); storage.attempts() != 5 || st.Saves != 5 || st.SaveFailures != 0 || len(st.Unsaved) != 0 {
			t.Errorf("%d saves, stats %+v", storage.attempts(), st)
		}
	})
}

// After a slow save, a room waits longer than the save took.
func TestSlowSavesBackOff(t *testing.T) {
	storage := &fakeStorage{save: func(context.Context, string, *Snapshot) error { time.Sleep(5 * time.Second); return nil }}
	managed(t, Config{Storage: storage}, func(t *testing.T, m *Manager) {
		s, _ := connect(t, m, "r", "c", ReadWrite)
		start := time.Now()
		for range 600 {
			receive(s, put)
			pass(100 * time.Millisecond)
		}
		got := storage.since(start)
		for i := 1; i < len(got); i++ {
			if got[i]-got[i-1] > 26 || i > 1 && got[i]-got[i-1] < 20 {
				t.Errorf("saved at %v", got)
			}
		}
		if len(got) < 3 {
			t.Errorf("saved at %v", got)
		}
		if storage.clash {
			t.Error("two saves at once")
		}
	})
}

// fill creates a room with a document of the given size in bytes.
func fill(t *testing.T, m *Manager, room string, size int) {
	t.Helper()
	s, _ := connect(t, m, room, "c", ReadWrite)
	receive(s, fmt.Sprintf(`{"type":"patch","messageId":"m","documentPatches":[{"k":{"_exists":true,"t":%q}}]}`, strings.Repeat("x", size)))
}

// Slow saves of large rooms do not delay small rooms, and still complete eventually.
func TestSmallRoomsAreSavedFirst(t *testing.T) {
	for concurrency := range 4 { // 0 means the default
		storage := &fakeStorage{save: func(_ context.Context, room string, _ *Snapshot) error {
			if strings.HasPrefix(room, "large") {
				time.Sleep(10 * time.Second)
			}
			return nil
		}}
		managed(t, Config{Storage: storage, SavesAtOnce: concurrency}, func(t *testing.T, m *Manager) {
			for i := range 5 {
				fill(t, m, fmt.Sprint("large", i), 2<<20)
			}
			pass(3 * time.Second) // all saves are due
			fill(t, m, "small", 1)
			pass(3 * time.Second)
			if concurrency != 1 && storage.saved("small") != 1 {
				t.Errorf("%d at once: it is still not saved", concurrency)
			}
			pass(time.Minute)
			if i := slices.Index(storage.saves, "small"); i < 1 || i > max(1, concurrency-1, 3) {
				t.Errorf("%d at once: saved in the order %v", concurrency, storage.saves)
			}
			for i := range 5 {
				if storage.saved(fmt.Sprint("large", i)) != 1 {
					t.Errorf("%d at once: %d is not saved", concurrency, i)
				}
			}
		})
	}
}

// The larger a constantly changing room is, the less often it is saved.
func TestLargeRoomsAreSavedLessOften(t *testing.T) {
	storage := &fakeStorage{}
	managed(t, Config{Storage: storage, SaveInterval: 10 * time.Millisecond}, func(t *testing.T, m *Manager) {
		saves := func(size int) int {
			room := fmt.Sprint(size)
			fill(t, m, room, size)
			pass(time.Second)
			before := storage.attempts()
			s, _ := connect(t, m, room, "other", ReadWrite)
			for range 100 {
				receive(s, put)
				pass(10 * time.Millisecond)
			}
			return storage.attempts() - before
		}
		small, large, larger := saves(1), saves(3<<20), saves(9<<20)
		if small < 40 || large > 11 || larger > 4 || larger == 0 {
			t.Errorf("in a second %d saves of a small room, %d of a large and %d of a larger one", small, large, larger)
		}
	})
}

func TestFailedSavesAreRetried(t *testing.T) {
	out := &logs{}
	var broken atomic.Bool
	broken.Store(true)
	storage := &fakeStorage{save: func(context.Context, string, *Snapshot) error {
		if broken.Load() {
			return errDisk
		}
		return nil
	}}
	managed(t, Config{Storage: storage, Logger: out.logger()}, func(t *testing.T, m *Manager) {
		s, _ := connect(t, m, "r", "c", ReadWrite)
		start := time.Now()
		receive(s, put)
		pass(100 * time.Second)
		if got := storage.since(start); !slices.Equal(got, []float64{2, 3, 5, 9, 17, 33, 63, 93}) {
			t.Errorf("tried at %v", got)
		}
		u := m.Stats().Unsaved
		if len(u) != 1 || u[0].Room != "r" || u[0].Failures != 8 || !errors.Is(u[0].Err, errDisk) || u[0].Since.Sub(start) != 2*time.Second {
			t.Errorf("unsaved %+v", u)
		}
		for range 100 { // edits do not speed up retries
			receive(s, put)
			pass(100 * time.Millisecond)
		}
		if got := storage.attempts(); got != 8 {
			t.Errorf("%d attempts", got)
		}
		broken.Store(false)
		pass(20 * time.Second)
		if st := m.Stats(); storage.saved("r") != 101 || len(st.Unsaved) != 0 || st.Saves != 1 || st.SaveFailures != 8 {
			t.Errorf("saved %d, stats %+v", storage.saved("r"), st)
		}
		receive(s, put)
		pass(2 * time.Second)
		if storage.saved("r") != 102 {
			t.Error("not back to the usual interval")
		}
	})
	if n := strings.Count(out.String(), "not saved"); n != 8 || !strings.Contains(out.String(), "saved after earlier failures") {
		t.Errorf("logged %d failures: %s", n, out)
	}
}

// A save that hangs until its timeout gets the same backoff as one that fails immediately, even
// though the room keeps changing.
func TestHungSavesAreRetried(t *testing.T) {
	var broken atomic.Bool
	broken.Store(true)
	storage := &fakeStorage{save: func(ctx context.Context, _ string, _ *Snapshot) error {
		if broken.Load() {
			<-ctx.Done()
			return ctx.Err()
		}
		return nil
	}}
	managed(t, Config{Storage: storage}, func(t *testing.T, m *Manager) {
		s, _ := connect(t, m, "r", "c", ReadWrite)
		start := time.Now()
		for range 140 {
			receive(s, put)
			pass(time.Second)
		}
		// Each attempt takes 30 s, followed by a backoff of 1, 2, 4… s.
		if got := storage.since(start); !slices.Equal(got, []float64{2, 33, 65, 99, 137}) {
			t.Errorf("tried at %v", got)
		}
		broken.Store(false)
		pass(time.Minute)
		if storage.saved("r") != 140 {
			t.Errorf("saved %d", storage.saved("r"))
		}
	})
}

func TestPanickingStorage(t *testing.T) {
	out := &logs{}
	n := 0
	storage := &fakeStorage{save: func(context.Context, string, *Snapshot) error {
		if n++; n == 1 {
			panic("secret")
		}
		return nil
	}}
	managed(t, Config{Storage: storage, Logger: out.logger()}, func(t *testing.T, m *Manager) {
		s, _ := connect(t, m, "r", "c", ReadWrite)
		receive(s, put)
		pass(2 * time.Second)
		if u := m.Stats().Unsaved; len(u) != 1 || !strings.Contains(u[0].Err.Error(), "storage panicked") {
			t.Errorf("unsaved %+v", u)
		}
		pass(time.Second)
		if storage.saved("r") != 1 {
			t.Error("not saved after the panic")
		}
	})
	if strings.Contains(out.String(), "secret") {
		t.Errorf("logged %s", out)
	}
}

// A change while the room is being saved is in the next save.
func TestChangeDuringASave(t *testing.T) {
	storage := &fakeStorage{save: func(context.Context, string, *Snapshot) error { time.Sleep(100 * time.Millisecond); return nil }}
	managed(t, Config{Storage: storage}, func(t *testing.T, m *Manager) {
		s, socket := connect(t, m, "r", "c", ReadWrite)
		socket.take()
		receive(s, put)
		pass(2*time.Second + 50*time.Millisecond)
		receive(s, put) // not blocked by the save
		wantSent(t, socket, ack("1"), ack("2"))
		pass(100 * time.Millisecond)
		if storage.saved("r") != 1 {
			t.Errorf("saved %d", storage.saved("r"))
		}
		pass(2*time.Second + 100*time.Millisecond)
		if storage.saved("r") != 2 {
			t.Errorf("saved %d", storage.saved("r"))
		}
	})
}

// A flush waits for other flushes but not for background saves. If it times out, the room is still
// saved on its normal schedule.
func TestFlushWaitsForFlushes(t *testing.T) {
	storage := &fakeStorage{save: func(_ context.Context, room string, _ *Snapshot) error {
		if room != "r" {
			time.Sleep(10 * time.Second)
		}
		return nil
	}}
	managed(t, Config{Storage: storage}, func(t *testing.T, m *Manager) {
		for i := range 2 * m.config.SavesAtOnce {
			s, _ := connect(t, m, fmt.Sprint("slow", i), "c", ReadWrite)
			receive(s, put)
		}
		s, _ := connect(t, m, "r", "c", ReadWrite)
		pass(3 * time.Second)
		receive(s, put)
		began := time.Now()
		if err := existing(t, m, "r").Flush(t.Context()); err != nil || time.Since(began) != 0 {
			t.Errorf("error %v after %v", err, time.Since(began))
		}
		pass(time.Minute)

		var flushes sync.WaitGroup
		for i := range maxConcurrentFlushes {
			s, _ := connect(t, m, fmt.Sprint("slow", i), "c", ReadWrite)
			receive(s, put)
			slow := existing(t, m, fmt.Sprint("slow", i))
			flushes.Go(func() {
				if err := slow.Flush(t.Context()); err != nil {
					t.Error(err)
				}
			})
		}
		synctest.Wait()
		receive(s, put)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := existing(t, m, "r").Flush(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("error %v", err)
		}
		flushes.Wait()
		pass(10 * time.Second)
		if n := storage.saved("r"); n != 2 {
			t.Errorf("saved %d", n)
		}
	})
}

func TestFlush(t *testing.T) {
	storage := &fakeStorage{save: func(context.Context, string, *Snapshot) error { time.Sleep(time.Second); return nil }}
	managed(t, Config{Storage: storage}, func(t *testing.T, m *Manager) {
		s, _ := connect(t, m, "r", "c", ReadWrite)
		r := existing(t, m, "r")
		if err := r.Flush(t.Context()); err != nil || storage.attempts() != 0 {
			t.Errorf("%d saves without changes, %v", storage.attempts(), err)
		}
		receive(s, put)
		pass(2*time.Second + 500*time.Millisecond) // during a save
		receive(s, put)
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		if err := r.Flush(ctx); err == nil || !strings.Contains(err.Error(), `save room "r"`) {
			t.Errorf("error %v", err)
		}
		if err := r.Flush(t.Context()); err != nil || storage.saved("r") != 2 || storage.clash {
			t.Errorf("saved %d, %v; two at once: %v", storage.saved("r"), err, storage.clash)
		}
		pass(time.Minute)
		if storage.attempts() != 2 {
			t.Errorf("%d saves", storage.attempts())
		}
	})
	managed(t, Config{}, func(t *testing.T, m *Manager) { // without a storage there is nothing to fail
		s, _ := connect(t, m, "r", "c", ReadWrite)
		receive(s, put)
		if err := existing(t, m, "r").Flush(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

func TestSavesContinueFromWhatWasLoaded(t *testing.T) {
	begin, err := ParseSnapshot([]byte(`{"timestamp":41,"state":{"a":{"_exists":true}},"timestamps":{"a":{"_exists":41}}}`))
	if err != nil {
		t.Fatal(err)
	}
	storage := &fakeStorage{rooms: map[string]*Snapshot{"r": begin}, busy: map[string]bool{}}
	managed(t, Config{Storage: storage}, func(t *testing.T, m *Manager) {
		s, socket := connect(t, m, "r", "c", ReadWrite)
		pass(time.Minute)
		receive(s, `{"type":"reconnect","protocolVersion":2,"lastTimestamp":50}`)
		wantSent(t, socket, one, string(wire.Resync(41).Text()), string(wire.Synced(41).Text()))
		if storage.attempts() != 0 {
			t.Error("saved without a change")
		}
		receive(s, put)
		pass(2 * time.Second)
		if got := storage.saved("r"); got != meta.Clock(time.Now().Add(-2*time.Second)) { // 42 to 50 were already issued
			t.Errorf("saved %d", got)
		}
	})
}

// Rooms that changed together are not saved together, and none is saved late.
func TestChangesThatFollowALossAreSavedAtOnce(t *testing.T) {
	begin, err := ParseSnapshot([]byte(`{"timestamp":41,"state":{"a":{"_exists":true}},"timestamps":{"a":{"_exists":41}}}`))
	if err != nil {
		t.Fatal(err)
	}
	storage := &fakeStorage{rooms: map[string]*Snapshot{"r": begin.Forget(100)}, busy: map[string]bool{}}
	managed(t, Config{Storage: trusted(storage), SaveInterval: time.Hour}, func(t *testing.T, m *Manager) {
		s, _ := connect(t, m, "r", "c", ReadWrite)
		for _, step := range []struct {
			message string
			saved   int64
		}{
			{put, 100},
			{put, 100},
			{`{"type":"reconnect","protocolVersion":2,"lastTimestamp":50}`, 100},
			{`{"type":"patch","messageId":"c-resync-1","documentPatches":[{"b":{"_exists":true}}]}`, 102},
			{put, 102},
		} {
			receive(s, step.message)
			if pass(time.Second); storage.saved("r") != step.saved {
				t.Fatalf("after %s the storage has %d, want %d", step.message, storage.saved("r"), step.saved)
			}
		}
	})
}

func TestWorkThatIsResentDuringASaveIsSavedNext(t *testing.T) {
	storage := &fakeStorage{rooms: map[string]*Snapshot{"r": new(Snapshot).Forget(100)}, busy: map[string]bool{}}
	storage.save = func(context.Context, string, *Snapshot) error { time.Sleep(time.Second); return nil }
	managed(t, Config{Storage: trusted(storage), SaveInterval: time.Hour}, func(t *testing.T, m *Manager) {
		for _, client := range []string{"a", "b"} {
			s, _ := connect(t, m, "r", client, ReadWrite)
			receive(s, `{"type":"reconnect","protocolVersion":2,"lastTimestamp":50}`)
			receive(s, `{"type":"patch","messageId":"`+client+`-resync-1","documentPatches":[{"`+client+`":{"_exists":true}}]}`)
			pass(time.Second / 2)
		}
		if pass(time.Minute); storage.saved("r") != 101 {
			t.Errorf("the storage has %d", storage.saved("r"))
		}
	})
}

func TestSavesAreSpread(t *testing.T) {
	storage := &fakeStorage{}
	managed(t, Config{Storage: storage, SaveInterval: 8 * time.Second}, func(t *testing.T, m *Manager) {
		var asked time.Duration
		m.jitter = func(limit time.Duration) time.Duration { asked = limit; return limit }
		s, _ := connect(t, m, "r", "c", ReadWrite)
		receive(s, put)
		if asked != 2*time.Second {
			t.Errorf("up to %v early", asked)
		}
		pass(6 * time.Second)
		if storage.saved("r") != 1 {
			t.Error("it was not saved early")
		}
	})
	m := NewManager(Config{})
	for range 1000 {
		if d := m.jitter(time.Second); d < 0 || d > time.Second {
			t.Fatalf("early by %v", d)
		}
	}
}
