package wsconn_test

import (
	"context"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gobwas/ws"

	"github.com/weftsync/weft/authz"
	"github.com/weftsync/weft/internal/memory/budget"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/wsconn"
)

const mib = 1 << 20

// A partly received message must make progress, whatever else the client sends.
func TestUnfinishedMessageClosesItsSocket(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for size, most := range map[int]time.Duration{100: 2 * time.Minute, mib: 15 * time.Second} {
			c, _ := connectPair(t, wsconn.Config{})
			closed := alive(c)
			c.raw(frame(ws.OpText, false, strings.Repeat("x", size)))
			began, gotClose := time.Now(), ""
			for gotClose == "" {
				c.raw(frame(ws.OpPong, true, ""))
				select {
				case gotClose = <-closed:
				case <-time.After(time.Second):
				}
				if time.Since(began) > most {
					t.Fatalf("%d bytes: still open after %v", size, most)
				}
			}
			if gotClose != closeBody(1013, "timed out waiting for the rest of a message") {
				t.Errorf("%d bytes: closed with %q", size, gotClose)
			}
		}
	})
}

// A page sends its whole initial state even if it may only read, and repeats it until it gets an ack.
func TestReaderMaySendMoreThanCanBeParsed(t *testing.T) {
	url, _ := start(t, wsconn.WithBudget(newBudget(256*mib), wsconn.Config{Authorizer: authz.AuthorizerFunc(func(_ context.Context, info authz.Info) (room.Grant, error) {
		return room.Grant{Permission: room.Permission(info.Token)}, nil
	})}))
	text := `{"type":"patch","messageId":"m","documentPatches":[{"k":{"_exists":true,"points":[` + strings.Repeat("0,", 2*mib) + `0]}}]}`
	reader := dial(t, url+"/?roomId=r&clientId=r&token=readonly")
	reader.send(text)
	reader.expect(`{"type":"clientCount","count":1}`, `{"type":"ack","messageId":"m","timestamp":0}`,
		`{"type":"patch","clientId":"","documentPatches":[{"k":{"_exists":false}}],"timestamp":0}`)
	writer := dial(t, url+"/?roomId=other&clientId=w&token=readwrite")
	writer.expect(`{"type":"clientCount","count":1}`)
	writer.send(text)
	writer.expectClose(1009, "message has too many values for the server's memory")
}

// newBudget returns a budget that earlier tests' garbage does not count against.
func newBudget(limit int64) *budget.Budget {
	runtime.GC()
	return budget.New(limit)
}

// A claim for memory waits until a stalled socket holding that memory is closed.
func TestIdleMemoryHolderIsEvicted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBudget(80 * mib) // 20 for outgoing frames, 10 for incoming messages
		c, g := connectPair(t, wsconn.WithBudget(b, wsconn.Config{WriteTimeout: time.Hour, MessageTimeout: time.Hour, PongTimeout: time.Hour}))
		g.send(strings.Repeat("x", 19*mib)) // the client does not read it
		diff, err := b.Acquire(t.Context(), budget.Ask{For: budget.Sending, Bytes: 5 * mib})
		if err != nil {
			t.Fatal("refused")
		}
		diff.Release()
		<-g.left
		synctest.Wait()
		if got := b.Used(budget.Sending); got != 0 {
			t.Errorf("%d bytes are counted for a socket that is gone", got)
		}
		c.Close()

		slow, _ := connectPair(t, wsconn.WithBudget(b, wsconn.Config{MessageTimeout: time.Hour, PongTimeout: time.Hour}))
		closed := alive(slow)
		slow.raw(frame(ws.OpText, false, strings.Repeat("x", 7*mib)))
		quick, g := connectPair(t, wsconn.WithBudget(b, wsconn.Config{}))
		go quick.send(strings.Repeat("y", 9*mib))
		if got := len(next(t, g.got)); got != 9*mib {
			t.Errorf("a message of %d bytes came", got)
		}
		if gotClose := <-closed; gotClose != closeBody(1013, "server is low on memory; reconnect later") {
			t.Errorf("closed with %q", gotClose)
		}
		synctest.Wait()
		if got := b.Used(budget.Reading) + b.Used(budget.Handling); got != 0 {
			t.Errorf("%d bytes are still counted for handled messages", got)
		}
	})
}

func TestConnectionsAreRefusedWithoutMemory(t *testing.T) {
	held := make([]byte, 2*mib)
	defer runtime.KeepAlive(held)
	b := newBudget(mib)
	b.Look()
	url, _ := start(t, wsconn.WithBudget(b, wsconn.Config{}))
	_, _, _, err := ws.Dial(t.Context(), url+"/?"+defaultQuery)
	if err == nil || !strings.Contains(err.Error(), "503") {
		t.Fatalf("%v instead of 503", err)
	}
}

// An incomplete message is counted in full, however it is split and whatever buffer it reuses.
func TestIncompleteMessagesAreCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := budget.New(1 << 30)
		c, g := connectPair(t, wsconn.WithBudget(b, wsconn.Config{}))
		const size = 100_000
		for _, piece := range []int{100, 2000, size, size} {
			c.raw(frame(ws.OpText, false, ""))
			for range size / piece {
				c.raw(frame(ws.OpContinuation, false, strings.Repeat("x", piece)))
			}
			synctest.Wait()
			if got := b.Used(budget.Reading); got < size || got > 2*size {
				t.Errorf("in frames of %d bytes, %d are counted as %d", piece, size, got)
			}
			c.raw(frame(ws.OpContinuation, true, ""))
			g.expect(t, strings.Repeat("x", size))
		}
	})
}
