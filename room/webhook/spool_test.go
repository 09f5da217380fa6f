package webhook

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/store/archive"
	"github.com/weftsync/weft/store/archive/archivetest"
)

func succeeds(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newArchive(t *testing.T, b archive.Backend) *archive.Archive {
	_, err := archive.Init(t.Context(), archive.Config{Backend: b})
	succeeds(t, err)
	a, err := archive.Open(t.Context(), archive.Config{Backend: b})
	succeeds(t, err)
	return a
}

// runNode is the life of a process with a queue in dir. A nil spool is left alone.
func runNode(t *testing.T, dir string, spool Spool, r *receiver, work func(*File)) {
	t.Helper()
	q := openQueue(t, dir)
	defer closeQueue(t, q)
	if spool != nil {
		succeeds(t, q.Collect(t.Context(), spool))
	}
	_, stop := sending(t, q, r)
	work(q)
	stop()
	if spool != nil {
		succeeds(t, q.Deposit(t.Context(), spool))
	}
}

func refusing() *receiver {
	return &receiver{answer: func(string, string) (int, error) { return http.StatusServiceUnavailable, nil }}
}

// Each process is a letter, which names its folder. The endpoint is down for a small letter. A process with a * does not
// have the spool, like an earlier release or one on a copy of the archive.
func TestBacklogArrivesOnce(t *testing.T) {
	for _, processes := range []string{"a B", "a A", "a b C", "a b A", "a B A", "a a B", "a A B", "a A* A", "a a* B", "a b a B A"} {
		t.Run(processes, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a, up := newArchive(t, new(archivetest.Memory)), new(receiver)
				dirs := map[string]string{"a": t.TempDir(), "b": t.TempDir(), "c": t.TempDir()}
				events := 0
				for _, process := range strings.Fields(processes) {
					r, folder := up, strings.ToLower(process[:1])
					if folder == process[:1] {
						r = refusing()
					}
					var spool Spool = a.Spool()
					if strings.HasSuffix(process, "*") {
						spool = nil
					}
					runNode(t, dirs[folder], spool, r, func(q *File) {
						if spool == nil && r != up {
							return // its own events would be lost with its folder
						}
						for _, wait := range []time.Duration{time.Minute, time.Second} { // the first is parked by then
							events++
							happen(q, "plan", events)
							time.Sleep(wait)
						}
					})
				}
				if up.taken() != events || len(up.of("")) != events {
					t.Errorf("of %d events, %d arrived, in %d requests", events, up.taken(), len(up.of("")))
				}
			})
		})
	}
}

func TestLargeBacklogKeepsItsOrderAndPositions(t *testing.T) {
	ahead, behind := Endpoint{URL: "https://ahead.example"}, Endpoint{URL: "https://behind.example"}
	names := []string{ahead.Name(), behind.Name()}
	store := new(archivetest.Memory)
	spool := newArchive(t, store).Spool()
	old, next := openQueue(t, t.TempDir()), openQueue(t, t.TempDir())
	defer closeQueue(t, old)
	defer closeQueue(t, next)
	_, err := old.Serve(t.Context(), names)
	succeeds(t, err)
	for n := range 3000 {
		happen(old, fmt.Sprint(strings.Repeat("r", 500), n%7), n)
	}
	places := map[string]Cursor{names[0]: cursorOf(2900), names[1]: cursorOf(10)}
	for name, place := range places {
		succeeds(t, old.Advance(t.Context(), name, place))
	}
	succeeds(t, old.SwitchOff(t.Context(), names[0], "fingerprint"))
	succeeds(t, old.Park(t.Context(), names[1], Parked{Event: Event{Room: "failed"}, State: Failed, Tries: 9}))
	succeeds(t, old.Deposit(t.Context(), spool))
	if parts, _ := store.List(t.Context(), "webhooks/", "", 10); len(parts) < 2 {
		t.Fatalf("the backlog has the parts %q", parts)
	}

	succeeds(t, next.Collect(t.Context(), spool))
	resumed, err := next.Serve(t.Context(), names)
	succeeds(t, err)
	idsAfter := func(q *File, after Cursor) (ids []string) {
		events, _, err := q.Read(t.Context(), after, 3000)
		succeeds(t, err)
		for _, e := range events {
			ids = append(ids, e.ID())
		}
		return ids
	}
	for _, name := range names {
		if got, want := idsAfter(next, resumed[name]), idsAfter(old, places[name]); !slices.Equal(got, want) {
			t.Errorf("%s gets %d events, want the same %d as before", name, len(got), len(want))
		}
	}
	failed, _, _ := next.Parked(t.Context(), names[1], Failed, 2)
	if off, _ := next.Off(t.Context()); off[names[0]] != "fingerprint" || len(failed) != 1 || failed[0].Tries != 9 {
		t.Errorf("disabled: %v; failed: %v", off, failed)
	}
}

func TestSpoolIsCleanedUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := new(archivetest.Memory)
		a := newArchive(t, store)
		wantObjects := func(want int) {
			t.Helper()
			if keys, _ := store.List(t.Context(), "webhooks/", "", 10); len(keys) != want {
				t.Errorf("the archive has %q, want %d objects", keys, want)
			}
		}
		once := func(q *File) {
			happen(q, "plan", 1)
			time.Sleep(time.Second)
		}
		runNode(t, t.TempDir(), a.Spool(), new(receiver), once)
		wantObjects(0)

		_, err := store.Put(t.Context(), "webhooks/0-damaged.000000", []byte("{"), "")
		succeeds(t, err)
		runNode(t, t.TempDir(), a.Spool(), refusing(), once)
		succeeds(t, a.Tend(t.Context(), time.Now().Add(6*24*time.Hour)))
		wantObjects(1)
		succeeds(t, a.Tend(t.Context(), time.Now().Add(8*24*time.Hour)))
		wantObjects(0)
	})
}
