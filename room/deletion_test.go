package room

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/weftsync/weft/internal/memory/budget"
)

func largeRooms() *sizedStorage {
	storage := &sizedStorage{size: 10 << 20, loads: make(chan struct{})}
	close(storage.loads)
	return storage
}

func TestLargeRoomsThatAreDeletedDoNotPileUp(t *testing.T) {
	for name, c := range map[string]struct {
		limit    int64
		onlyRead bool
		want     []string
	}{
		"memory is short":        {96 << 20, false, []string{"b"}},
		"memory is plentiful":    {1 << 30, false, []string{"a", "b"}},
		"the other is only read": {96 << 20, true, []string{"a", "b"}},
	} {
		t.Run(name, func(t *testing.T) {
			managed(t, within(budget.New(c.limit), Config{Storage: largeRooms(), IdleTimeout: time.Hour}), func(t *testing.T, m *Manager) {
				_, err := m.Info(t.Context(), "a")
				if !c.onlyRead {
					err = errors.Join(err, m.Delete(t.Context(), "a", 0))
				}
				if err = errors.Join(err, m.Delete(t.Context(), "b", 0)); err != nil || !slices.Equal(m.RoomIDs(), c.want) {
					t.Errorf("%q are in memory: %v", m.RoomIDs(), err)
				}
			})
		})
	}
}

func TestLargeRoomOpensAheadOfWaitingDeletions(t *testing.T) {
	storage := largeRooms()
	managed(t, within(budget.New(96<<20), Config{Storage: storage}), func(t *testing.T, m *Manager) {
		var deletions errgroup.Group
		for _, id := range []string{"a", "b", "c", "d"} {
			deletions.Go(func() error { return m.Delete(t.Context(), id, 0) })
		}
		synctest.Wait()
		if connect(t, m, "other", "c", ReadOnly); storage.begun.Load() != 2 {
			t.Errorf("%d rooms were loaded, not only the first to be deleted and the other", storage.begun.Load())
		}
		if err := deletions.Wait(); err != nil {
			t.Error(err)
		}
	})
}

// goneStorage has lost every room by the time it is saved.
type goneStorage struct{ *sizedStorage }

func (goneStorage) Save(context.Context, string, *Snapshot) error { return ErrGone }

func TestWaitingDeletionKeepsNoRoomThatIsGone(t *testing.T) {
	b := budget.New(96 << 20)
	managed(t, within(b, Config{Storage: goneStorage{largeRooms()}}), func(t *testing.T, m *Manager) {
		s, _ := connect(t, m, "r", "c", ReadWrite)
		receive(s, `{"type":"patch","messageId":"m","documentPatches":[{"new/block":{"_exists":true}}]}`)
		r, _ := m.Existing("r")
		other, _ := b.Acquire(t.Context(), budget.Ask{Class: budget.GoesAhead, For: budget.Work, Bytes: 96 << 20})
		end, deleted := other.Release, make(chan error)
		go func() { deleted <- m.Delete(t.Context(), "r", 0) }()
		synctest.Wait()
		if err := r.Flush(t.Context()); !errors.Is(err, ErrGone) {
			t.Errorf("the save: %v", err)
		}
		if err := m.dropIfGone(t.Context(), "r", false); err != nil || len(m.RoomIDs()) > 0 {
			t.Errorf("%q are in memory: %v", m.RoomIDs(), err)
		}
		end()
		if err := <-deleted; err != nil {
			t.Error(err)
		}
	})
}
