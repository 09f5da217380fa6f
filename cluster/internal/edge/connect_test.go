package edge

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
)

// Covers the ways Connect can return, and what the socket receives. After an error it receives
// nothing.
func TestConnectWaitsForTheRoom(t *testing.T) {
	say := func(e *Edge, at uint64, outputs ...replog.Output) {
		s := e.partitions[replog.PartitionOf("r")].rooms["r"].subscribers[0]
		for n := range outputs {
			outputs[n].ID, outputs[n].Room = replog.ID{MS: at, Seq: 0}, "r"
			if outputs[n].Edge != "all" {
				outputs[n].To = s.Session
			}
		}
		e.Receive(&replog.Bundle{Owner: "o.1", Partition: replog.PartitionOf("r"), Epoch: 1, Upto: replog.ID{MS: at, Seq: 0}, Outputs: outputs})
	}
	closed := func(code uint16, reason string) replog.Output {
		return replog.Output{Close: &wire.Close{Code: code, Reason: reason}}
	}
	count := replog.Output{Edge: "all", Frame: wire.ClientCount(1)}
	for _, c := range []struct {
		name   string
		happen func(e *Edge, cancel func())
		is     error
		says   string
		gets   []string
	}{
		{name: "joined", happen: func(e *Edge, _ func()) { say(e, 2, replog.Output{Joined: true}, count) }, gets: []string{`{"type":"clientCount","count":1}`}},
		{name: "joined, and closed at once", happen: func(e *Edge, _ func()) { say(e, 2, replog.Output{Joined: true}, count, closed(4000, "out")) },
			gets: []string{`{"type":"clientCount","count":1}`, "closed: out"}},
		{name: "others send first", happen: func(e *Edge, _ func()) {
			say(e, 1, count)
			say(e, 2, replog.Output{Joined: true})
		}},
		{name: "full", happen: func(e *Edge, _ func()) { say(e, 2, replog.Output{Close: &wire.CloseRoomFull}) }, is: room.ErrFull, says: `join room "r"`},
		{name: "cannot be loaded", happen: func(e *Edge, _ func()) { say(e, 2, closed(wire.CodeInternal, "room cannot be loaded")) }, says: `load room "r"`},
		{name: "node dies", happen: func(e *Edge, _ func()) { e.CloseAll(wire.CloseRestart) }, is: room.ErrClosed},
		{name: "node drains", happen: func(e *Edge, _ func()) { e.ClosePaced(context.Background(), wire.CloseRestart) }, is: room.ErrClosed},
		{name: "something is lost", happen: func(e *Edge, _ func()) { e.Missed() }, says: "updates were missed"},
		{name: "gives up", happen: func(_ *Edge, cancel func()) { cancel() }, is: context.Canceled},
	} {
		t.Run(c.name, func(t *testing.T) {
			e, _ := offline(t, nil)
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				socket := &clustertest.RecordingSocket{}
				var session room.Session
				var err error
				returned := make(chan struct{})
				go func() {
					defer close(returned)
					session, err = e.Connect(ctx, "r", room.ConnectOptions{Client: "c", Socket: socket, Grant: room.Grant{Permission: room.ReadWrite}})
				}()
				synctest.Wait()
				select {
				case <-returned:
					t.Fatal("Connect did not block")
				default:
				}
				c.happen(e, cancel)
				<-returned
				if refused := c.is != nil || c.says != ""; refused != (err != nil) || refused != (session == nil) || c.is != nil && !errors.Is(err, c.is) || refused && !strings.Contains(err.Error(), c.says) {
					t.Errorf("%v, error %v", session, err)
				}
				if got := socket.Recorded(); !slices.Equal(got, c.gets) {
					t.Errorf("the socket gets %q, want %q", got, c.gets)
				}
				if err == nil {
					session.Leave()
				}
				p := &e.partitions[replog.PartitionOf("r")]
				if len(p.rooms) != 0 || e.Sessions() != 0 {
					t.Errorf("%d rooms, %d sessions are left", len(p.rooms), e.Sessions())
				}
				var kinds []replog.ItemKind
				for _, it := range p.sender.Waiting {
					if it.Kind == replog.ItemDisconnect && it.Close.Code == 0 { // a leave with a cause
						it.Kind = replog.ItemLeave
					}
					kinds = append(kinds, it.Kind)
				}
				if !slices.Equal(kinds, []replog.ItemKind{replog.ItemJoin, replog.ItemLeave}) {
					t.Errorf("the log gets items of the kinds %v", kinds)
				}
			})
		})
	}
}

// A departing node closes its sockets at the drain rate, faster if time is short, and all at once
// if no time is left.
func TestSocketClosesArePaced(t *testing.T) {
	for _, c := range []struct{ left, minTime, maxTime time.Duration }{
		{time.Minute, 2900 * time.Millisecond, 3200 * time.Millisecond},
		{2 * time.Second, 1400 * time.Millisecond, 1600 * time.Millisecond},
		{0, 0, 0},
	} {
		e, end := offline(t, func(c *Config) { c.DrainRate = 100 })
		synctest.Test(t, func(t *testing.T) {
			defer end()
			const sockets = 300
			var recorder []*clustertest.RecordingSocket
			for range sockets {
				socket := &clustertest.RecordingSocket{}
				s, err := e.admit("r", room.ConnectOptions{Client: "c", Socket: socket})
				if err != nil {
					t.Fatal(err)
				}
				s.enterLocked()
				recorder = append(recorder, socket)
			}
			ctx, cancel := context.WithTimeout(t.Context(), c.left)
			defer cancel()
			began := time.Now()
			e.ClosePaced(ctx, wire.CloseRestart)
			if took := time.Since(began); took < c.minTime || took > c.maxTime {
				t.Errorf("with %v left it took %v", c.left, took)
			}
			for _, socket := range recorder {
				if got := socket.Recorded(); len(got) != 1 || !strings.HasPrefix(got[0], "closed") {
					t.Fatalf("a socket received %q", got)
				}
			}
		})
	}
}
