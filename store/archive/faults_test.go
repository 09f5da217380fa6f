package archive_test

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store/archive"
	"github.com/weftsync/weft/store/archive/archivetest"
)

// fillingStore is a store that, while it is full, takes only the objects of the lease. While it is silent, it answers nothing.
type fillingStore struct {
	archivetest.Memory
	full, silent atomic.Bool
}

func (s *fillingStore) around(ctx context.Context, op, key string, call func() error) error {
	switch {
	case s.silent.Load():
		<-ctx.Done()
		return ctx.Err()
	case s.full.Load() && op == "put" && strings.Contains(key, "/"):
		return archive.ErrFull
	}
	return call()
}

func TestIdleNodeNoticesFaultsAndTheirEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		store := new(fillingStore)
		config := archive.Config{Backend: archivetest.Intercepted{Backend: &store.Memory, Around: store.around}}
		_, err := archive.Init(t.Context(), config)
		must(err)
		a, err := archive.Open(t.Context(), config)
		must(err)
		single, err := a.Single(t.Context(), archive.SingleConfig{})
		must(err)
		defer func() { must(single.Close(t.Context())) }()
		wantAfterAMinute := func(unreadable, full bool) {
			t.Helper()
			time.Sleep(time.Minute)
			if got := a.Faults(); (got.Unreadable != nil) != unreadable || (got.Full != nil) != full {
				t.Errorf("the faults are %+v; want unreadable: %v, full: %v", got, unreadable, full)
			}
		}

		store.full.Store(true)
		if single.Save(t.Context(), "plan", new(room.Snapshot)) == nil {
			t.Fatal("a full store took a room")
		}
		wantAfterAMinute(false, true)
		store.full.Store(false)
		wantAfterAMinute(false, false)
		if left, _ := store.List(t.Context(), "probe/", "", 1); len(left) > 0 {
			t.Errorf("%q is left in the store", left)
		}

		store.silent.Store(true)
		wantAfterAMinute(true, false)
		store.silent.Store(false)
		wantAfterAMinute(false, false)
	})
}
