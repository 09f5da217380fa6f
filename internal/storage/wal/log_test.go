package wal

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/internal/testutil/poll"
)

func advance(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func TestOneSyncServesAllRoomsWithin200ms(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t).start()
		a, b := n.room("a").add(1), n.room("b").add(1)
		if synctest.Wait(); n.synced.Load() != 0 || a.Safe() < a.Last() {
			t.Error("an edit has caused a sync, or waits for a sync")
		}
		if advance(150 * time.Millisecond); n.synced.Load() != b.Last() {
			t.Error("the edits are not synced")
		}
		began := time.Now()
		if must(t, a.Sync(t.Context(), a.add(1).Last())); n.synced.Load() != a.Last() || !time.Now().Equal(began) {
			t.Error("a backend's change is not synced at once")
		}
	})
}

func TestLogIsMarkedWholeOnlyIfComplete(t *testing.T) {
	reboot := func(n *node) {
		must(n.t, os.WriteFile(n.folder.Name(marker), []byte(strings.Replace(n.content(markerName), bootID(), "earlier", 1)), 0o600))
	}
	for name, c := range map[string]struct {
		end   func(n *node)
		whole bool
	}{
		"kill":            {func(n *node) { n.kill() }, true},
		"kill and chmod":  {func(n *node) { n.kill(); must(n.t, os.Chmod(n.folder.lock.file.Name(), 0o660)) }, true},
		"power cut":       {func(n *node) { n.kill(); reboot(n) }, false},
		"stop and reboot": {func(n *node) { must(n.t, n.Close(n.t.Context())); reboot(n) }, true},
		"copy": {func(n *node) {
			n.kill()
			n.dir = n.t.TempDir()
			must(n.t, os.CopyFS(n.dir, os.DirFS(n.folder.dir)))
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t).start()
			n.room("a").add(2)
			c.end(n)
			n.start().room("a").want(2, nil)
			if n.tails.Whole != c.whole || strings.Contains(n.logged.String(), "power cut") == c.whole {
				t.Errorf("whole: %v; said: %s", n.tails.Whole, n.logged)
			}
		})
	}
}

func TestFailingDisk(t *testing.T) {
	for _, recovers := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			n := newNode(t).start()
			a := n.room("a").add(1)
			must(t, n.folder.open[1].Close()) // appends fail from now on
			n.skipAck = true
			logged := a.Last()
			if err := a.Sync(t.Context(), a.add(1).Last()); !errors.Is(err, ErrMissed) || n.Status().Err == nil || <-n.checkpointRequests != "a" {
				t.Fatalf("got %v with the status %+v", err, n.Status())
			}
			advance(time.Minute)
			n.wantLogged("cannot be written")
			if a.Safe() != logged {
				t.Fatalf("the records up to %d are safe, though only %d are stored", a.Safe(), logged)
			}
			must(t, a.AwaitWrite(t.Context(), a.Last()))
			notes := 1
			if recovers {
				must(t, a.save().AwaitSafe(t.Context(), a.Last()))
				advance(time.Minute)
				must(t, errors.Join(a.Sync(t.Context(), a.add(1).Last()), n.Status().Err))
				notes = 3
			}
			n.kill()
			if n.start().room("a").want(notes, nil); n.tails.Whole != recovers {
				t.Errorf("whole: %v", n.tails.Whole)
			}
		})
	}
}

func TestMissedRecordIsSafeOnceASaveHasIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t).start()
		a, b := n.room("a").add(1), n.room("b").add(1)
		must(t, n.folder.open[1].Close()) // appends fail from now on
		n.skipAck = true
		inSave := a.add(1).Last()
		saved := a.beginSave()
		a.add(1)
		saved()
		if a.Safe() < inSave || a.Safe() >= a.Last() || b.Safe() < b.Last() {
			t.Errorf("a is safe up to %d, was saved at %d and is at %d; b is safe up to %d and at %d", a.Safe(), inSave, a.Last(), b.Safe(), b.Last())
		}
	})
}

func TestRoomThatCannotBeSavedAffectsNoOtherRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const segment = 1000
		n := newNode(t)
		must(t, n.tryStart(segment))
		stuck, busy := n.room("stuck"), n.room("busy")
		for range 30 {
			stuck.add(1)
			busy.add(20).save()
			advance(trimInterval)
		}
		if got := len(n.content("*.wal")); got > 20*segment || int64(got) != n.Status().Bytes || len(n.checkpointRequests) == 0 {
			t.Errorf("the log has %d bytes and the status %+v; %d rooms were hurried", got, n.Status(), len(n.checkpointRequests))
		}
		waiting, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		for stuck.Admit(waiting) == nil {
			stuck.add(1)
		}
		if n.Status().Bytes > (waitThreshold+1)*segment {
			t.Errorf("the status is %+v", n.Status())
		}
		must(t, errors.Join(stuck.Sync(t.Context(), stuck.Last()), stuck.AdmitRemoval(t.Context())))
		must(t, errors.Join(busy.Admit(t.Context()), busy.Sync(t.Context(), busy.add(1).Last())))
		stuck.save()
		busy.save()
		if advance(time.Minute); n.content("*.wal") != "" || n.Status().Err != nil {
			t.Errorf("all is saved, and the status is %+v", n.Status())
		}
	})
}

func TestOneProcessUsesAFolder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old := newNode(t)
		old.home = StorageInfo{ID: "id", Location: "s3://live"}
		a := old.start().room("a").add(1)
		advance(5 * time.Second)
		next := *old
		for _, next.home = range []StorageInfo{{}, {ID: "id", Location: "s3://staging"}} {
			if err := next.tryStart(0); !errors.Is(err, ErrUnfit) || !strings.Contains(err.Error(), "another process") {
				t.Fatalf("got %v", err)
			}
		}
		must(t, Preflight(t.Context(), NewFolder(old.dir), "id"))
		if err := Preflight(t.Context(), NewFolder(old.dir), "other"); !errors.Is(err, ErrUnfit) {
			t.Fatalf("got %v", err)
		}
		next.home = old.home // it has fenced the old node, which was frozen
		next.start().room("a").want(1, nil).add(2)
		old.skipAck = true
		a.add(1)
		if advance(time.Minute); a.Safe() >= a.Last() {
			t.Error("the fenced node may acknowledge an edit")
		}
		if err := old.Close(t.Context()); !errors.Is(err, errTaken) {
			t.Errorf("got %v", err)
		}
		next.kill()
		next.home.ID = "other"
		if err := next.tryStart(0); !errors.Is(err, ErrUnfit) || !strings.Contains(err.Error(), "another archive") {
			t.Fatalf("got %v", err)
		}
		next.home = old.home
		next.start().room("a").want(3, nil)
	})
}

func TestStalledDiskDelaysOnlyAcksAndIsReported(t *testing.T) {
	n := newNode(t).start()
	n.skipAck = true
	a := n.room("a")
	n.folder.mu.Lock() // no write returns
	a.add(3)
	if a.Safe() >= a.Last() || n.Status().Lag == 0 {
		t.Errorf("an edit that is not written may be acknowledged, or the status is %+v", n.Status())
	}
	n.mu.Lock()
	n.batches[0].began = time.Now().Add(-time.Minute)
	n.mu.Unlock()
	poll.Until(t, "the warning", func() bool { return strings.Contains(n.logged.String(), "is slow") })
	if s := n.Status(); s.Slow < time.Minute || s.Err == nil {
		t.Errorf("the status is %+v", s)
	}
	n.folder.mu.Unlock()
	must(t, a.Sync(t.Context(), a.Last()))
	must(t, n.Status().Err)
	n.kill()
	n.start().room("a").want(3, nil)
}

func TestNodeGoesOnWhenTheProcessThatTookItsFolderHasGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		n.home = StorageInfo{ID: "id", Location: "file:///archive"}
		n.skipAck = true
		a := n.start().room("a").add(1)
		other := *n
		other.start()
		advance(5 * time.Second)
		a.add(1)
		other.kill()
		if err := a.Sync(t.Context(), a.Last()); !errors.Is(err, ErrMissed) || a.Safe() >= a.Last() {
			t.Errorf("got %v", err)
		}
		must(t, a.save().AwaitSafe(t.Context(), a.Last()))
	})
}
