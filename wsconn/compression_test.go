package wsconn_test

import (
	"bytes"
	"compress/flate"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/gobwas/ws"

	"github.com/weftsync/weft/internal/memory/budget"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/wsconn"
)

const (
	browserOffer = "permessage-deflate; client_max_window_bits"
	agreed       = "permessage-deflate; server_no_context_takeover; client_no_context_takeover"
	emptyBlock   = "\x00\x00\x00\xff\xff"
)

// offer connects through a pipe with the given header lines, and returns the server's answer.
func offer(t testing.TB, server *wsconn.Server, lines ...string) (*client, string) {
	t.Helper()
	return offerAs(t, server, "", lines...)
}

// offerAs is offer with a User-Agent.
func offerAs(t testing.TB, server *wsconn.Server, agent string, lines ...string) (*client, string) {
	t.Helper()
	near, far := net.Pipe()
	near.SetDeadline(time.Now().Add(time.Minute))
	r := upgradeRequest(defaultQuery)
	r.Header["Sec-Websocket-Extensions"] = lines
	r.Header.Set("User-Agent", agent)
	return upgradePipe(t, server, near, far, r)
}

// connectCompressing returns a client that has negotiated compression, and its session.
func connectCompressing(t testing.TB, config wsconn.Config) (*client, *fakeSession) {
	t.Helper()
	rooms := newFakeRooms()
	config.Rooms, config.Compression = rooms, true
	c, _ := offer(t, newServer(t, config), browserOffer)
	return c, next(t, rooms.sessions)
}

// deflate compresses a message as a client does.
func deflate(text string) string {
	var out strings.Builder
	w, _ := flate.NewWriter(&out, flate.BestSpeed)
	_, _ = io.WriteString(w, text)
	_ = w.Flush()
	return out.String()[:out.Len()-4]
}

// marked is a masked frame with RSV1 set.
func marked(op ws.OpCode, fin bool, payload string) []byte {
	b := frame(op, fin, payload)
	b[0] |= 0x40
	return b
}

func packed(data string) []byte { return marked(ws.OpText, true, data) }

// shapes returns n bytes that compress like a document.
func shapes(n int) string {
	var b strings.Builder
	for i := 0; b.Len() < n; i++ {
		fmt.Fprintf(&b, `{"shape":%d,"x":%d},`, i, i*7919%1000)
	}
	return b.String()[:n]
}

func TestCompressionOffers(t *testing.T) {
	const name = "permessage-deflate"
	server := newServer(t, wsconn.Config{Rooms: newFakeRooms(), Compression: true})
	for lines, want := range map[string]string{
		"": "", "x-webkit-deflate-frame": "", name: agreed, browserOffer: agreed, agreed: agreed,
		name + `; client_max_window_bits="9"`:         agreed,
		name + "; server_max_window_bits=15":          agreed + "; server_max_window_bits=15",
		name + "; server_max_window_bits=14":          "",
		name + "; server_max_window_bits":             "",
		name + "; client_max_window_bits=7":           "",
		name + "; server_no_context_takeover=1":       "",
		name + "; unknown":                            "",
		browserOffer + "; client_max_window_bits":     "",
		name + "; server_max_window_bits=10, " + name: agreed,
		name + "; unknown\nother, " + name:            agreed,
	} {
		c, got := offer(t, server, strings.Split(lines, "\n")...)
		c.Close()
		if got != want {
			t.Errorf("%q: got %q, want %q", lines, got, want)
		}
	}
	c, got := offer(t, newServer(t, wsconn.Config{Rooms: newFakeRooms()}), browserOffer)
	if got != "" {
		t.Errorf("got %q without Compression", got)
	}
	c.raw(packed(deflate("x")))
	if code, _, err := c.closeReason(); code != 1002 {
		t.Errorf("a compressed message without Compression: close %d, %v", code, err)
	}
}

func TestEarlySafari15GetsNoCompression(t *testing.T) {
	const mac, webKit = "Mozilla/5.0 (Macintosh; Intel Mac OS X 10_15_2)", " AppleWebKit/605.1.15 (KHTML, like Gecko) "
	iOS := func(version string) string {
		return "Mozilla/5.0 (iPhone; CPU iPhone OS " + version + " like Mac OS X)"
	}
	for agent, want := range map[string]string{
		mac + webKit + "Version/15.0 Safari/605.1.15":                              "",
		mac + webKit + "Version/15.3.1 Safari/605.1.15":                            "",
		iOS("15_2") + webKit + "Version/15.2 Mobile/15E148 Safari/604.1":           "",
		iOS("15_3_1") + webKit + "CriOS/98.0.4758.85 Mobile/15E148 Safari/604.1":   "",
		"Mozilla/5.0 (iPad; CPU OS 15_1 like Mac OS X)" + webKit + "Mobile/15E148": "",
		mac + webKit + "Version/15.4 Safari/605.1.15":                              agreed,
		mac + webKit + "Version/26.1 Safari/605.1.15":                              agreed,
		iOS("15_4") + webKit + "Version/15.4 Mobile/15E148 Safari/604.1":           agreed,
		iOS("16_1") + webKit + "CriOS/115.0.5790.84 Mobile/15E148 Safari/604.1":    agreed,
		mac + " AppleWebKit/537.36 (KHTML, like Gecko) Chrome/115.0.0.0":           agreed,
	} {
		if _, got := offerAs(t, newServer(t, wsconn.Config{Rooms: newFakeRooms(), Compression: true}), agent, browserOffer); got != want {
			t.Errorf("%s: got %q, want %q", agent, got, want)
		}
	}
}

func TestCompressedMessagesArrive(t *testing.T) {
	const limit = 300_000
	b := newBudget(1 << 30)
	c, g := connectCompressing(t, wsconn.WithBudget(b, wsconn.Config{MaxMessageBytes: limit}))
	const hello, final = "\xf2\x48\xcd\xc9\xc9\x07\x00", "\xf3\x48\xcd\xc9\xc9\x07\x00" // RFC 7692, 7.2.3
	for data, want := range map[string]string{
		"": "", "\x00": "", hello: "Hello", final: "Hello", final + "\x00": "Hello",
		final + "\xf2\x00\x11\x00\x00":           "HelloHello", // refers back across a final block
		"\x00\x05\x00\xfa\xffHello\x00":          "Hello",
		strings.Repeat(emptyBlock, 2000) + hello: "Hello",
	} {
		c.raw(packed(data))
		g.expect(t, want)
	}
	for _, n := range []int{1, 4096, 16 << 10, 16<<10 + 1, 32 << 10, 256 << 10, limit} {
		text := shapes(n)
		data := deflate(text)
		c.raw(packed(data))
		c.raw(slices.Concat(marked(ws.OpText, false, data[:len(data)/2]), frame(ws.OpPong, true, "p"),
			frame(ws.OpContinuation, false, ""), frame(ws.OpContinuation, true, data[len(data)/2:])))
		c.send("plain")
		g.expect(t, text, text, "plain")
	}
	text := shapes(limit - len("Hello"))
	c.raw(packed(deflate(text) + emptyBlock[1:] + "\x03\x00" + hello))
	g.expect(t, text+"Hello")
	poll.Until(t, "the memory is free", func() bool { return b.Used(budget.Reading) == 0 })
}

func TestBadCompressedMessages(t *testing.T) {
	const limit = 1 << 20
	for name, bad := range map[string]struct {
		script []byte
		code   int
	}{
		"marked continuation":  {slices.Concat(marked(ws.OpText, false, ""), marked(ws.OpContinuation, true, "\x00")), 1002},
		"marked ping":          {marked(ws.OpPing, true, ""), 1002},
		"another reserved bit": {[]byte{0xe1, 0x80, 0, 0, 0, 0}, 1002},
		"not deflate":          {packed("\xff\xff\xff"), 1007},
		"cut short":            {packed(deflate(shapes(5000))[:300]), 1007},
		"earlier context":      {packed("\xf2\x00\x11\x00\x00"), 1007},
		"not UTF-8":            {packed(deflate("a\xc3")), 1007},
		"one byte too long":    {packed(deflate(strings.Repeat("x", limit+1))), 1009},
		"empty blocks":         {packed(strings.Repeat(emptyBlock, 100_000) + "\x00"), 1009},
		"final blocks":         {packed(strings.Repeat("\x03\x00", 5000) + "\x00"), 1009},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBudget(1 << 30)
			c, g := connectCompressing(t, wsconn.WithBudget(b, wsconn.Config{MaxMessageBytes: limit}))
			c.raw(bad.script)
			if code, reason, err := c.closeReason(); code != bad.code || len(g.got) > 0 {
				t.Fatalf("close %d %q, %v, after %d messages; want %d", code, reason, err, len(g.got), bad.code)
			}
			poll.Until(t, "the memory is free", func() bool { return b.Used(budget.Reading) == 0 })
		})
	}
}

func TestBombGetsNoMemory(t *testing.T) {
	bomb := packed(strings.Repeat(deflate(strings.Repeat("x", 1<<20))+emptyBlock[1:], 256) + "\x00")
	c, _ := connectCompressing(t, wsconn.Config{})
	before := allocated()
	c.raw(bomb)
	c.expectClose(1009, wire.CloseTooBig.Reason)
	if used := allocated() - before; used > 16<<20 {
		t.Errorf("allocated %d bytes", used)
	}
}

func TestRateLimitCountsInflatedBytes(t *testing.T) {
	c, g := connectCompressing(t, wsconn.Config{MaxMessageBytes: 100_000, MaxBytesPerSecond: 1})
	text := strings.Repeat("x", 60_000)
	c.raw(packed(deflate(text)))
	g.expect(t, text)
	c.raw(packed(deflate(text)))
	c.expectClose(1013, "rate limit exceeded; try again later")
}

func TestLargeFramesAreCompressedOnce(t *testing.T) {
	rooms, b := newFakeRooms(), newBudget(1<<30)
	server := newServer(t, wsconn.WithBudget(b, wsconn.Config{Rooms: rooms, Compression: true}))
	text := shapes(700_000)
	large := wire.NewFrame([]byte(text))
	send := func(lines ...string) *client {
		c, _ := offer(t, server, lines...)
		g := next(t, rooms.sessions)
		g.Socket.Send(wire.Synced(1))
		g.Socket.Send(large)
		g.send("after")
		c.expect(string(wire.Synced(1).Text()))
		return c
	}
	plain := send()
	plain.expect(text, "after")
	clients := []*client{send(browserOffer), send(browserOffer), send(browserOffer)}
	var h ws.Header
	for _, c := range clients {
		var err error
		if h, err = ws.ReadHeader(c); err != nil || !h.Rsv1() || h.Length > int64(len(text)/3) {
			t.Fatalf("header %+v, %v", h, err)
		}
	}
	poll.Until(t, "the budget holds one copy", func() bool { return b.Used(budget.Sending) == int64(ws.HeaderSize(h))+h.Length })
	for _, c := range clients {
		data := make([]byte, h.Length)
		if _, err := io.ReadFull(c, data); err != nil {
			t.Fatal(err)
		}
		got, err := io.ReadAll(flate.NewReader(bytes.NewReader(append(data, "\x00\x00\xff\xff\x03\x00"...))))
		if err != nil || string(got) != text {
			t.Fatalf("inflated to %s, %v", brief(string(got)), err)
		}
		c.expect("after")
	}
	poll.Until(t, "the memory is free", func() bool { return b.Used(budget.Sending) == 0 })
}

// FuzzInflate sends arbitrary data as a compressed message in two fragments. What the standard
// library inflates to valid text must arrive as that text, and nothing may exceed the limit.
func FuzzInflate(f *testing.F) {
	const limit = 40_000
	for _, data := range []string{
		"", "\x00", "\xff", "\xf3\x48\xcd\xc9\xc9\x07\x00\xf2\x00\x11\x00\x00", strings.Repeat(emptyBlock, 20),
		deflate(shapes(300)), deflate("\xc3"), deflate(strings.Repeat("ab", limit/2)), deflate(strings.Repeat("x", limit+1)),
	} {
		f.Add([]byte(data), uint16(len(data)/2))
	}
	f.Fuzz(func(t *testing.T, data []byte, cut uint16) {
		c, g := connectCompressing(t, wsconn.Config{MaxMessageBytes: limit})
		at := min(int(cut), len(data))
		c.raw(slices.Concat(marked(ws.OpText, false, string(data[:at])), frame(ws.OpContinuation, true, string(data[at:])), frame(ws.OpClose, true, closeBody(1000, ""))))
		end, err := ws.ReadFrame(c)
		if err != nil {
			t.Fatal(err)
		}
		code, _ := ws.ParseCloseFrameData(end.Payload)
		input := bytes.NewReader(slices.Concat(data, []byte("\x00\x00\xff\xff\x01\x00\x00\xff\xff")))
		want, err := io.ReadAll(io.LimitReader(flate.NewReader(input), limit+1))
		switch {
		case err == nil && input.Len() == 0 && len(data) <= limit && len(want) <= limit && utf8.Valid(want):
			g.expect(t, string(want))
		case code == 1000:
			if got := next(t, g.got); len(got) > limit || !utf8.ValidString(got) {
				t.Fatalf("got %s", brief(got))
			}
		case code != 1007 && code != 1009:
			t.Fatalf("close %d", code)
		}
	})
}
