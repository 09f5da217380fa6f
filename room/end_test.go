package room

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/wire"
)

// A briefly full disk loses no data as long as there is time to retry.
func TestCloseAllRetries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		free := time.Now().Add(10 * time.Second)
		storage := &fakeStorage{save: func(context.Context, string, *Snapshot) error {
			if time.Now().Before(free) {
				return errDisk
			}
			return nil
		}}
		m := NewManager(Config{Storage: storage, SaveInterval: time.Hour})
		s, _ := connect(t, m, "r", "c", ReadWrite)
		receive(s, put)
		connect(t, m, "unchanged", "c", ReadWrite)
		if got := m.Unsaved(); !slices.Equal(got, []string{"r"}) {
			t.Errorf("unsaved: %q", got)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		if err := m.CloseAll(ctx, wire.CloseRestart); err != nil || storage.saved("r") != 1 {
			t.Errorf("saved %d, %v", storage.saved("r"), err)
		}
		if took := time.Until(free); took < -time.Second || len(m.Unsaved()) != 0 {
			t.Errorf("%v after the disk was free; unsaved: %q", -took, m.Unsaved())
		}
	})
}

// The error gives the cause, not just the timeout.
func TestCloseAllSaysWhyAtItsDeadline(t *testing.T) {
	storage := &fakeStorage{save: func(context.Context, string, *Snapshot) error { return errDisk }}
	synctest.Test(t, func(t *testing.T) {
		m := NewManager(Config{Storage: storage, SaveInterval: time.Hour})
		s, _ := connect(t, m, "r", "c", ReadWrite)
		receive(s, put)
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		if err := m.CloseAll(ctx, wire.CloseRestart); !errors.Is(err, errDisk) {
			t.Error(err)
		}
	})
}

// Neither a room busy with a message nor a storage that ignores its context stops the other rooms
// from being saved or the process from exiting.
func TestCloseAllDoesNotWaitForever(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for seconds")
	}
	busy, release := make(chan struct{}), make(chan struct{})
	storage := &fakeStorage{}
	m := NewManager(Config{Storage: storage, SaveInterval: time.Hour})
	s, _ := connect(t, m, "r", "c", ReadWrite)
	receive(s, put)
	stuck, _ := connect(t, m, "stuck", "c", ReadWrite)
	m.beforeApply = func(*wire.Message) {
		m.beforeApply = nil
		close(busy)
		<-release
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		receive(stuck, put)
	}()
	<-busy
	if got := m.Unsaved(); !slices.Equal(got, []string{"r", "stuck"}) {
		t.Errorf("unsaved: %q", got)
	}
	if got := m.Stats().Rooms; got != 2 { // Stats does not block either
		t.Errorf("%d rooms", got)
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	closed := make(chan error, 1)
	go func() { closed <- m.CloseAll(ctx, wire.CloseRestart) }()
	poll.Until(t, "the idle room to be saved", func() bool { return storage.saved("r") > 0 })
	cancel()
	if err := <-closed; !errors.Is(err, ErrStillSaving) || storage.saved("r") != 1 {
		t.Errorf("saved %d, %v", storage.saved("r"), err)
	}
	close(release)
	<-ended
	if err := m.CloseAll(t.Context(), wire.CloseRestart); err != nil || storage.saved("stuck") != 1 {
		t.Errorf("saved %d, %v", storage.saved("stuck"), err)
	}
}
