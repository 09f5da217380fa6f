package archive_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/storage/writebehind"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store/archive"
	"github.com/weftsync/weft/store/archive/archivetest"
	. "github.com/weftsync/weft/store/archive/internal/fixture"
	"github.com/weftsync/weft/store/archive/internal/format"
)

func TestOneSlowRequestDoesNotFenceTheHolder(t *testing.T) {
	for slow := range int64(16) {
		synctest.Test(t, func(t *testing.T) {
			s := NewSite(t)
			var countdown atomic.Int64
			c := s.Config
			c.Backend = archivetest.Intercepted{Backend: s.Memory, Around: func(ctx context.Context, _, _ string, call func() error) error {
				if countdown.Add(-1) == 0 {
					flow.Sleep(ctx, 7500*time.Millisecond, nil)
				}
				return call()
			}}
			a, err := archive.Open(t.Context(), c)
			Succeeds(t, err)
			requested, markRequested := context.WithTimeout(t.Context(), time.Minute)
			defer markRequested()
			single, err := a.Single(t.Context(), archive.SingleConfig{OnAsked: func(string) { markRequested() }})
			Succeeds(t, err)
			old := &oneNode{Manager: room.NewManager(room.Config{Storage: single, SaveInterval: time.Hour}), t: t, single: single}
			old.add("r", "a")
			var stopping sync.WaitGroup
			stopping.Go(func() {
				<-requested.Done()
				err = old.stop()
			})
			countdown.Store(slow + 1)
			next := startOneNode(t, s, room.Config{})
			stopping.Wait()
			Succeeds(t, err)
			Equals(t, fmt.Sprint("timestamp after the slow request ", slow), next.add("r", "b"), 2)
		})
	}
}

// meteredBackend is a backend with the optional methods of a database.
type meteredBackend struct {
	archive.Backend
	memory *archivetest.Memory
	freed  bool
}

func (r *meteredBackend) FreeConnections() { r.freed = true }

func (r *meteredBackend) Tag(ctx context.Context, key string) (archive.Tag, error) {
	_, tag, err := r.memory.Get(ctx, key, format.MaxHead)
	return tag, err
}

func TestSingleUsesOptionalBackendMethods(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := NewSite(t)
		b := &meteredBackend{Backend: s.Config.Backend, memory: s.Memory}
		s.Config.Backend = b
		n := startOneNode(t, s, room.Config{})
		n.addToRooms(2, "a", true)
		earlier := s.Memory.Clone()
		var reads atomic.Int64
		s.Intercept(func(op, key string, call func() error) error {
			if op == "get" && (key == format.HeadKey("0") || key == format.HeadKey("1")) {
				reads.Add(1)
			}
			return call()
		})
		for i := range 10 {
			time.Sleep(3010 * time.Millisecond)
			n.addToRooms(1+i%2, fmt.Sprint("key", i), true)
			n.add(fmt.Sprint("new", i), "a")
		}
		Equals(t, "reads of the edited heads", reads.Load(), 0)
		s.Memory.Restore(earlier)
		n.add("another", "a")
		Equals(t, "rollbacks", n.single.Rollbacks(writebehind.Notify{}).Count, 1)
		Succeeds(t, n.stop())
		Equals(t, "the connections are freed", b.freed, true)
	})
}
