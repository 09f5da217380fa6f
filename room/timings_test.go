package room

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"time"
)

// observed records its observations, in seconds.
type observed []float64

func (o *observed) Observe(seconds float64) { *o = append(*o, seconds) }

func TestTimingsCoverOnlyEdits(t *testing.T) {
	var acks, broadcasts, saves observed
	storage := &fakeStorage{save: func(context.Context, string, *Snapshot) error { time.Sleep(3 * time.Second); return nil }}
	managed(t, Config{Storage: storage, Timings: Timings{Ack: &acks, Broadcast: &broadcasts, Save: &saves}}, func(t *testing.T, m *Manager) {
		s, _ := connect(t, m, "r", "c", ReadWrite)
		receive(s, put) // no other session to broadcast to
		other, socket := connect(t, m, "r", "d", ReadOnly)
		socket.onSend = func(string) { time.Sleep(time.Second) }
		receive(s, put)
		receive(s, `{"type":"patch","ephemeralPatches":[{"a":{"_exists":true}}]}`)
		receive(s, `{"type":"reconnect","protocolVersion":2,"lastTimestamp":0}`)
		socket.onSend = nil
		receive(other, put) // read-only: acknowledged but not broadcast
		if !slices.Equal(acks, []float64{0, 1, 0}) || !slices.Equal(broadcasts, []float64{1}) {
			t.Errorf("acks %v, broadcasts %v", acks, broadcasts)
		}
		pass(time.Minute)
		if !slices.Equal(saves, []float64{3}) {
			t.Errorf("saves %v", saves)
		}
	})
}

func TestOldestUnsavedChange(t *testing.T) {
	var well atomic.Bool
	storage := &fakeStorage{}
	storage.save = func(context.Context, string, *Snapshot) error {
		if time.Sleep(time.Second); well.Load() {
			return nil
		}
		return errors.New("broken")
	}
	managed(t, Config{Storage: storage}, func(t *testing.T, m *Manager) {
		age := func() time.Duration {
			if at := m.Stats().OldestChange; !at.IsZero() {
				return time.Since(at)
			}
			return -1
		}
		want := func(d time.Duration) {
			t.Helper()
			if got := age(); got != d {
				t.Errorf("the oldest change is %v old, want %v", got, d)
			}
		}
		s, _ := connect(t, m, "r", "c", ReadWrite)
		want(-1)
		receive(s, put)
		pass(2500 * time.Millisecond) // a save is in progress
		receive(s, put)
		want(2500 * time.Millisecond)
		pass(time.Second) // it has failed
		want(3500 * time.Millisecond)
		well.Store(true)
		pass(time.Second) // another has begun
		receive(s, put)
		pass(700 * time.Millisecond) // it has finished, with all but the last change
		want(700 * time.Millisecond)
		pass(time.Minute)
		want(-1)
	})
}
