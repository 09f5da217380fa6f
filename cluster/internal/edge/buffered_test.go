package edge

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
)

// While Redis is unavailable, many sessions that are each within their own limit must not exceed
// the node's limit together.
func TestSessionsShareBufferLimit(t *testing.T) {
	e, _ := offline(t, func(c *Config) { c.MaxBufferBytes = 100_000 })
	const sessions = 20
	text := []byte(`{"type":"patch","messageId":"m","documentPatches":[{"` + strings.Repeat("k", 30_000) + `":{"_exists":true}}]}`)
	var all sync.WaitGroup
	done := make(chan struct{}, sessions)
	var list []room.Session
	for n := range sessions {
		s, err := e.admit(fmt.Sprint("room", n), room.ConnectOptions{Client: "c", Socket: &clustertest.RecordingSocket{}, Grant: room.Grant{Permission: room.ReadWrite}})
		if err != nil {
			t.Fatal(err)
		}
		list = append(list, s)
	}
	for n := range list { // their joins arrive
		e.confirmAll(fmt.Sprint("room", n))
	}
	for _, s := range list {
		all.Go(func() {
			s.Receive(text)
			done <- struct{}{}
		})
	}
	through, deadline := 0, time.Now().Add(time.Minute)
	for through < sessions {
		moved := false
		select {
		case <-done:
			through++
			moved = true
		case <-time.After(50 * time.Millisecond): // no progress
		}
		if got := e.Buffered(); got > 100_000 || time.Now().After(deadline) {
			t.Fatalf("%d bytes in flight after %d messages", got, through)
		}
		if moved {
			continue
		}
		for n := range list {
			e.confirmAll(fmt.Sprint("room", n))
		}
	}
	all.Wait()
}

// A stalled partition's backlog leaves buffer space for the others.
func TestStalledPartitionLeavesSpaceForOthers(t *testing.T) {
	e, _ := offline(t, func(c *Config) { c.MaxBufferBytes = 1_000_000 })
	enter := func(roomID string) room.Session {
		s, err := e.admit(roomID, room.ConnectOptions{Client: "c", Socket: &clustertest.RecordingSocket{}, Grant: writer})
		if err != nil {
			t.Fatal(err)
		}
		e.confirmAll(roomID)
		return s
	}
	text := []byte(`{"type":"patch","messageId":"m","documentPatches":[{"` + strings.Repeat("k", 30_000) + `":{"_exists":true}}]}`)
	var all sync.WaitGroup
	defer all.Wait()
	defer e.CloseAll(wire.CloseRestart)
	stuck := enter("r")
	sent := make(chan struct{})
	all.Go(func() {
		defer close(sent)
		for range 100 {
			stuck.Receive(text)
		}
	})
	poll.Until(t, "its client to wait", func() bool { return e.config.Counts.Throttled.Load() > 0 })
	other := enter("elsewhere")
	for range 5 {
		other.Receive(text) // must not block
	}
	if _, err := e.admit("r", room.ConnectOptions{Client: "d", Socket: &clustertest.RecordingSocket{}, Grant: writer}); !errors.Is(err, ErrOverloaded) {
		t.Errorf("another client of the partition: %v", err)
	}
	select {
	case <-sent:
		t.Error("all 3 MB were accepted")
	default:
	}
}

// With many heavy senders, each may have less in flight, so that a light sender does not wait
// behind a megabyte from each.
func TestManyHeavySendersGetSmallerWindows(t *testing.T) {
	e, _ := offline(t, nil)
	const sessions = 12
	text := []byte(`{"type":"patch","messageId":"m","documentPatches":[{"` + strings.Repeat("k", 10_000) + `":{"_exists":true}}]}`)
	var all sync.WaitGroup
	defer all.Wait()
	defer e.CloseAll(wire.CloseRestart)
	for n := range sessions {
		s, err := e.admit(fmt.Sprint("room", n), room.ConnectOptions{Client: "c", Socket: &clustertest.RecordingSocket{}, Grant: writer})
		if err != nil {
			t.Fatal(err)
		}
		all.Go(func() {
			for range 200 {
				s.Receive(text)
			}
		})
	}
	poll.Until(t, "all senders to block", func() bool { return e.config.Counts.Throttled.Load() == sessions })
	if got, limit := e.Buffered(), int64(e.config.MaxSessionBytes*2); got > limit {
		t.Errorf("%d bytes in flight, want at most %d", got, limit)
	}
}
