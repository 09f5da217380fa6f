package files_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/internal/memory/budget"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/files"
	"github.com/weftsync/weft/store"
	"github.com/weftsync/weft/store/archive"
	"github.com/weftsync/weft/store/archive/archivetest"
)

func TestManyDownloadsReadAFileOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		memory := budget.New(1 << 40)
		s := archived(t, 0, files.Config{}).within(memory)
		photo := random(3 * piece)
		is(t, s.put("photo", photo), nil)
		var reads atomic.Int32
		s.onRead = func(string, string) {
			reads.Add(1)
			time.Sleep(30 * time.Millisecond)
		}
		var class sync.WaitGroup
		for range 30 {
			class.Go(func() {
				if got, err := s.get("photo"); err != nil || !bytes.Equal(got, photo) {
					t.Errorf("got %d bytes: %v", len(got), err)
				}
			})
		}
		class.Wait()
		s.serves("photo", photo)
		if n := reads.Load(); n > 3+3 {
			t.Errorf("three pieces and their record took %d reads", n)
		}

		underWay, _, err := s.Open(t.Context(), "r", "photo")
		is(t, err, nil)
		is(t, s.Delete(t.Context(), "r", "photo"), nil)
		_, err = s.get("photo")
		is(t, err, files.ErrNoFile)
		time.Sleep(time.Second)
		_, err = io.ReadAll(underWay)
		is(t, err, files.ErrNoFile)
		underWay.Close()
		s.add("photo")
		s.serves("photo", []byte("photo"))

		time.Sleep(3 * time.Minute)
		if held := memory.Used(budget.Sending); held != 0 {
			t.Errorf("%d bytes are still held", held)
		}
	})
}

func TestADownloadEndsWhenItsIDGetsOtherBytes(t *testing.T) {
	for _, cached := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			s := archived(t, 0, files.Config{})
			photo := random(3 * piece)
			is(t, s.put("photo", photo), nil)
			if cached {
				s.serves("photo", photo)
			}
			underWay, _, err := s.Open(t.Context(), "r", "photo")
			is(t, err, nil)
			defer underWay.Close()
			is(t, s.Delete(t.Context(), "r", "photo"), nil)
			s.add("photo")
			if cached {
				time.Sleep(time.Second)
			}
			_, err = io.ReadAll(underWay)
			is(t, err, files.ErrNoFile)
		})
	}
}

// counting is a bucket that counts the keys that it lists.
type counting struct {
	archivetest.Memory
	listed atomic.Int32
}

func (c *counting) List(ctx context.Context, prefix, after string, limit int) ([]string, error) {
	keys, err := c.Memory.List(ctx, prefix, after, limit)
	if strings.HasPrefix(prefix, "files/") {
		c.listed.Add(int32(len(keys)))
	}
	return keys, err
}

func TestAnUploadListsOnlyRecentFilesAndKeepsTheLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		bucket := new(counting)
		config := archive.Config{Backend: bucket}
		_, err := archive.Init(t.Context(), config)
		is(t, err, nil)
		node := func() *site {
			a, err := archive.Open(t.Context(), config)
			is(t, err, nil)
			return serve(t, room.Config{Storage: a}, files.Config{MaxRoomBytes: 1000})
		}
		one, other := node(), node()
		for i := range 100 {
			time.Sleep(2 * time.Second)
			bucket.listed.Store(0)
			is(t, one.put(fmt.Sprint(i), random(1)), nil)
			if n := bucket.listed.Load(); n > 5 {
				t.Fatalf("upload %d has listed %d keys", i, n)
			}
		}
		is(t, other.put("large", random(890)), nil)
		time.Sleep(time.Minute)
		is(t, one.put("over", random(11)), files.ErrRoomFull)
		is(t, other.Delete(t.Context(), "r", "large"), nil)
		is(t, one.put("over", random(900)), nil)
	})
}

func TestCopiesBlockNoUpload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := archived(t, 0, files.Config{})
		s.add("a", "b", "c", "d")
		s.onPut = func(_ string, put func() error) error {
			time.Sleep(100 * time.Millisecond)
			return put()
		}
		s.onRead = func(string, string) { time.Sleep(40 * time.Millisecond) }
		upload := func(id string) time.Duration {
			began := time.Now()
			_, _, err := s.Put(t.Context(), "other", id, strings.NewReader(id), int64(len(id)))
			is(t, err, nil)
			return time.Since(began)
		}
		idle := upload("idle")
		var copies sync.WaitGroup
		for i := range 30 {
			copies.Go(func() {
				if err := s.Copy(t.Context(), "r", fmt.Sprint("student", i)); err != nil {
					t.Error(err)
				}
			})
		}
		for i := range 5 {
			if busy := upload(fmt.Sprint(i)); busy > idle*11/10 {
				t.Errorf("an upload takes %v of virtual time during the copies, and %v without", busy, idle)
			}
		}
		copies.Wait()
	})
}

func TestWithoutHistoryAFileIsSparedForAWeekAfterItsLastUse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := serve(t, room.Config{Storage: new(store.Memory)}, files.Config{})
		nights := func(n int, shown string) { // the room is edited every day
			for range n {
				s.show(shown)
				time.Sleep(24*time.Hour + time.Minute)
				s.prunes(files.PruneOptions{})
			}
		}
		s.add("photo", "logo")
		nights(8, "photo logo")
		nights(5, "logo")
		nights(1, "photo logo") // an undo
		nights(6, "logo")
		time.Sleep(24 * time.Hour)
		s.show("logo")
		s.prunes(files.PruneOptions{DryRun: true}, "photo")
		s.prunes(files.PruneOptions{}, "photo")

		s.show("nothing")
		time.Sleep(8 * 24 * time.Hour) // a room that has not changed needs no earlier run
		s.prunes(files.PruneOptions{}, "logo")
	})
}
