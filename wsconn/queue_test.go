package wsconn_test

import (
	"errors"
	"fmt"
	"net"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/wsconn"
)

// A client that stops reading is closed with 1013. When it resumes, it gets a gap-free prefix of
// its messages and then the close. The other client misses nothing.
func TestSlowConsumer(t *testing.T) {
	const bound = 1 << 20
	rooms := newFakeRooms()
	reg := prometheus.NewRegistry()
	url := listen(t, newServer(t, wsconn.Config{Rooms: rooms, MaxQueueBytes: bound, Registerer: reg}))
	slow := dial(t, url+"/?"+defaultQuery)
	stalledSession := next(t, rooms.sessions)
	good := dial(t, url+"/?"+defaultQuery)
	goodSession := next(t, rooms.sessions)

	message := func(i int) string { return fmt.Sprintf("%06d%s", i, strings.Repeat("x", 60_000)) }
	sent, open := 0, true
	for ; open && sent < 2000; sent++ { // the kernel buffers megabytes before a write blocks
		stalledSession.send(message(sent))
		goodSession.send(message(sent))
		good.expect(message(sent))
		open = len(stalledSession.left) == 0
	}
	if open {
		t.Fatalf("%d messages were accepted", sent)
	}
	got := 0
	for ; ; got++ {
		text, err := slow.read()
		if errors.Is(err, wsutil.ClosedError{Code: 1013, Reason: "slow consumer"}) {
			break
		}
		if err != nil || text != message(got) {
			t.Fatalf("message %d is %s, %v", got, brief(text), err)
		}
	}
	if got == 0 || got > sent {
		t.Errorf("%d of %d messages arrived", got, sent)
	}
	slow.expectEnd()
	expectCloses(t, reg, map[string]float64{"slow_consumer": 1})
	goodSession.send("still here")
	good.expect("still here")
}

// The bound is exact: the frame being written plus a full queue.
func TestQueueBound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const bound, size = 64_000, 1000
		client, g := connectPair(t, wsconn.Config{MaxQueueBytes: bound})
		text := strings.Repeat("x", size-4) // the header takes 4
		time.Sleep(time.Second)
		taken := -1 // the last one is rejected
		for ; len(g.left) == 0; taken++ {
			g.send(text)
			synctest.Wait()
		}
		if taken != 1+bound/size {
			t.Errorf("%d messages were accepted, want one being written and %d queued", taken, bound/size)
		}
		client.expect(text) // already being written; the queued frames are dropped
		client.expectFrame(ws.OpClose, closeBody(1013, "slow consumer"))
	})
}

// One message may exceed the bound, or a large document could never be opened. Edits may queue
// behind it, but a second such message may not.
func TestOneLargeMessageMayWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, g := connectPair(t, wsconn.Config{MaxQueueBytes: 64_000, PingInterval: time.Hour})
		large := strings.Repeat("L", 1_000_000)
		time.Sleep(time.Second)
		g.send("first")
		synctest.Wait() // it is being written
		g.send(large)
		g.send("edit")
		g.send("edit")
		client.expect("first", large, "edit", "edit")
		synctest.Wait()
		time.Sleep(time.Second)

		g.send(large)
		synctest.Wait() // it is being written
		g.send(large)
		g.send("edit")
		if len(g.left) > 0 {
			t.Fatal("a large message while another is being written closed the socket")
		}
		g.send(large)
		synctest.Wait()
		next(t, g.left)
		client.expect(large)
		client.expectFrame(ws.OpClose, closeBody(1013, "slow consumer"))
	})
}

// Sockets share slots for writing large frames. Clients that stop reading must not keep their slots.
func TestStalledClientsDoNotDelayLargeFrames(t *testing.T) {
	rooms := newFakeRooms()
	url := listen(t, newServer(t, wsconn.Config{Rooms: rooms, WriteTimeout: time.Hour}))
	large := strings.Repeat("L", 16<<20) // more than the kernel buffers
	frame := wire.NewFrame([]byte(large))
	for range runtime.GOMAXPROCS(0) {
		stalled := dial(t, url+"/?"+defaultQuery)
		next(t, rooms.sessions).Socket.Send(frame)
		if _, err := stalled.Read(make([]byte, 1)); err != nil {
			t.Fatal(err)
		}
	}
	good := dial(t, url+"/?"+defaultQuery)
	next(t, rooms.sessions).Socket.Send(frame)
	good.expect(large)
}

func TestOrderIsKept(t *testing.T) {
	rooms := newFakeRooms()
	url := listen(t, newServer(t, wsconn.Config{Rooms: rooms, MaxQueueBytes: 32 << 20})) // holds every message
	client := dial(t, url+"/?"+defaultQuery)
	g := next(t, rooms.sessions)
	const n = 3000
	message := func(i int) string { return fmt.Sprint(i, strings.Repeat("x", i%7*1000)) }
	go func() {
		for i := range n {
			g.send(message(i))
		}
	}()
	for i := range n {
		if i%100 == 0 {
			client.raw(frame(ws.OpPing, true, "between")) // the client skips the pong
		}
		client.expect(message(i))
	}
}

// Written frames are released while the socket stays open.
func TestWrittenFramesAreReleased(t *testing.T) {
	client, g := connectPair(t, wsconn.Config{})
	g.send("first")
	large := wire.NewFrame(make([]byte, 1<<20))
	memory := weak.Make(&large.Wire()[0])
	g.Socket.Send(large)
	for range 5 {
		g.send("behind")
	}
	client.expect("first")
	for range 6 {
		if _, err := client.read(); err != nil {
			t.Fatal(err)
		}
	}
	poll.Until(t, "the frame is collected", func() bool { runtime.GC(); return memory.Value() == nil })
	g.send("still here")
	client.expect("still here")
}

// tap records the content and time of each write to a connection.
type tap struct {
	net.Conn
	mu     sync.Mutex
	writes []written
}

type written struct {
	at    time.Duration
	texts []string // of the frames
}

func (c *tap) Write(b []byte) (int, error) {
	w := written{at: time.Duration(time.Now().UnixNano())}
	for rest := strings.NewReader(string(b)); rest.Len() > 0; {
		f, err := ws.ReadFrame(rest)
		if err != nil {
			w.texts = append(w.texts, err.Error()) // the upgrade response
			break
		}
		w.texts = append(w.texts, string(f.Payload))
	}
	c.mu.Lock()
	c.writes = append(c.writes, w)
	c.mu.Unlock()
	return c.Conn.Write(b)
}

// since returns the writes after the first skip, with times relative to began.
func (c *tap) since(began time.Time, skip int) (out []written) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, w := range c.writes[skip:] {
		out = append(out, written{w.at - time.Duration(began.UnixNano()), w.texts})
	}
	return out
}

// Server loads, in frames per second sent to clients other than the session under test.
const (
	light = 12_000
	half  = 27_000
	heavy = 80_000
)

// gather runs f with a session whose client reads immediately, while the server delivers load frames per second to
// another client. It returns the writes to the session's client, with their times.
func gather(t *testing.T, delay time.Duration, load int, f func(*fakeSession, *client)) (out []written) {
	synctest.Test(t, func(t *testing.T) {
		rooms := newFakeRooms()
		var line *tap
		server := newServer(t, wsconn.Config{Rooms: rooms, GatherDelay: delay})
		client := dialPipe(t, server, defaultQuery, func(c net.Conn) net.Conn {
			line = &tap{Conn: c}
			return line
		})
		g := next(t, rooms.sessions)
		go readAll(client)
		stop := busy(t, server, rooms, load)
		defer stop()
		time.Sleep(500 * ms) // between two bursts of the load
		skip, began := len(line.since(time.Now(), 0)), time.Now()
		f(g, client)
		time.Sleep(100 * ms)
		out = line.since(began, skip)
		client.Conn.Close()
	})
	return out
}

func readAll(c *client) {
	for {
		if _, err := ws.ReadFrame(c); err != nil {
			return
		}
	}
}

// busy makes a server deliver perSecond frames per second to a dedicated client until stop is
// called.
func busy(t *testing.T, server *wsconn.Server, rooms *fakeRooms, perSecond int) (stop func()) {
	t.Helper()
	client := dialPipe(t, server, defaultQuery)
	g := next(t, rooms.sessions)
	go readAll(client)
	tick := time.NewTicker(7 * ms)
	ended := make(chan struct{})
	go func() {
		for {
			for range perSecond * 7 / 1000 {
				g.send("")
			}
			select {
			case <-tick.C:
			case <-ended:
				return
			}
		}
	}()
	return func() {
		tick.Stop()
		close(ended)
		client.Conn.Close()
	}
}

func expectWrites(t *testing.T, got []written, want ...written) {
	t.Helper()
	if !slices.EqualFunc(got, want, func(a, b written) bool { return a.at == b.at && slices.Equal(a.texts, b.texts) }) {
		t.Errorf("\n got %v\nwant %v", got, want)
	}
}

const ms = time.Millisecond

// Under light load every message goes out immediately: there is time to write each separately.
func TestNothingIsGatheredUnderALightLoad(t *testing.T) {
	got := gather(t, 0, light, func(g *fakeSession, _ *client) {
		for i := range 3 {
			g.send(fmt.Sprint(i))
			synctest.Wait()
			time.Sleep(1 * ms)
		}
	})
	expectWrites(t, got, written{0, []string{"0"}}, written{1 * ms, []string{"1"}}, written{2 * ms, []string{"2"}})
}

// Under medium load, messages are gathered for part of the maximum time.
func TestGatheringGrowsWithTheLoad(t *testing.T) {
	got := gather(t, 0, half, func(g *fakeSession, _ *client) {
		for i := range 5 {
			g.send(fmt.Sprint(i))
			synctest.Wait()
			time.Sleep(700 * time.Microsecond)
		}
	})
	expectWrites(t, got, written{0, []string{"0"}}, written{2 * ms, []string{"1", "2"}}, written{4 * ms, []string{"3", "4"}})
}

// When a heavy load ends, gathering does, too.
func TestGatheringEndsWithTheLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rooms := newFakeRooms()
		var line *tap
		server := newServer(t, wsconn.Config{Rooms: rooms})
		client := dialPipe(t, server, defaultQuery, func(c net.Conn) net.Conn {
			line = &tap{Conn: c}
			return line
		})
		g := next(t, rooms.sessions)
		go readAll(client)
		stop := busy(t, server, rooms, heavy)
		time.Sleep(500 * ms)
		stop()
		time.Sleep(time.Second)
		skip, began := len(line.since(time.Now(), 0)), time.Now()
		for i := range 2 {
			g.send(fmt.Sprint(i))
			synctest.Wait()
		}
		time.Sleep(time.Second)
		expectWrites(t, line.since(began, skip), written{0, []string{"0"}}, written{0, []string{"1"}})
		client.Conn.Close()
	})
}

// Under heavy load the first message after a quiet spell goes out immediately, and any that follow share one write at
// the room's next flush. Flushes are 4 ms and one slot apart; here at 3 ms, 8 ms, …
func TestGathering(t *testing.T) {
	got := gather(t, 0, heavy, func(g *fakeSession, _ *client) {
		for i, pause := range []time.Duration{1 * ms, 1 * ms, 2 * ms, 1 * ms, 20 * ms, 4 * ms, 0} {
			g.send(fmt.Sprint(i))
			synctest.Wait()
			time.Sleep(pause)
		}
	})
	expectWrites(t, got,
		written{0, []string{"0"}},
		written{3 * ms, []string{"1", "2"}},
		written{8 * ms, []string{"3", "4"}},
		written{25 * ms, []string{"5"}},
		written{30 * ms, []string{"6"}}, // it has just missed its room's flush: the next slot
	)
}

func TestGatheringLonger(t *testing.T) {
	got := gather(t, 10*ms, heavy, func(g *fakeSession, _ *client) {
		for i := range 9 {
			g.send(fmt.Sprint(i))
			synctest.Wait()
			time.Sleep(3 * ms)
		}
	})
	expectWrites(t, got,
		written{0, []string{"0"}},
		written{15 * ms / 2, []string{"1", "2"}},
		written{20 * ms, []string{"3", "4", "5", "6"}},
		written{65 * ms / 2, []string{"7", "8"}},
	)
}

func TestGatheringOff(t *testing.T) {
	got := gather(t, -1, heavy, func(g *fakeSession, _ *client) {
		for i := range 3 {
			g.send(fmt.Sprint(i))
			synctest.Wait()
			time.Sleep(1 * ms)
		}
	})
	expectWrites(t, got, written{0, []string{"0"}}, written{1 * ms, []string{"1"}}, written{2 * ms, []string{"2"}})
}

// A pong or a close is written immediately and flushes the queued frames.
func TestControlFramesDoNotWait(t *testing.T) {
	got := gather(t, 0, heavy, func(g *fakeSession, c *client) {
		g.send("0")
		synctest.Wait()
		time.Sleep(1 * ms)
		g.send("1")
		synctest.Wait()
		time.Sleep(1 * ms)
		c.raw(frame(ws.OpPing, true, "ping"))
		synctest.Wait()
		g.send("2")
		synctest.Wait()
		time.Sleep(ms / 2) // still before the room's flush
		g.Socket.Close(wire.CloseNormal)
	})
	expectWrites(t, got,
		written{0, []string{"0"}},
		written{2 * ms, []string{"ping", "1"}},
		written{5 * ms / 2, []string{"2", closeBody(1000, "closed by the server")}},
	)
}

// Writes are bounded in size. If enough is queued to fill another, it follows immediately.
func TestGatheringIsBounded(t *testing.T) {
	text := strings.Repeat("x", 30_000)
	got := gather(t, 0, heavy, func(g *fakeSession, _ *client) {
		for range 7 {
			g.send(text)
			synctest.Wait()
		}
	})
	if len(got) < 3 || got[0].at != 0 || len(got[0].texts) != 1 {
		t.Fatalf("%d writes", len(got))
	}
	n := 0
	for _, w := range got {
		n += len(w.texts)
		if len(w.texts) > 2 {
			t.Errorf("%d messages of %d bytes in one write", len(w.texts), len(text))
		}
		if w.at > 8*ms {
			t.Errorf("a write after %v", w.at)
		}
	}
	if n != 7 {
		t.Errorf("%d messages", n)
	}
}
