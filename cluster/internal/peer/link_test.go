package peer

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/weftsync/weft/internal/transport/rawtcp"
)

func knows(text string) func(context.Context) ([]byte, error) {
	return func(context.Context) ([]byte, error) { return []byte(text), nil }
}

// startLinks accepts links to "edge.1" with a secret, and returns its address.
func startLinks(t *testing.T, secret string, serve func(*Link, string)) string {
	t.Helper()
	h, err := Listen("127.0.0.1:0", "edge.1", nil, func(conn *rawtcp.Conn, r *bufio.Reader, line []byte) {
		if l, owner, err := Accept(t.Context(), conn, r, line, knows(secret)); err == nil {
			serve(l, owner)
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(h.Close)
	return h.addr()
}

func TestLinkCarriesRecordsBothWays(t *testing.T) {
	large := bytes.Repeat([]byte("x"), MaxEntry)
	addr := startLinks(t, "s", func(l *Link, owner string) {
		if owner != "owner.1" || l.Send(time.Second, Record{Kind: Confirm, Number: 7}) != nil {
			return
		}
		for {
			r, err := l.Receive()
			if err != nil || l.Send(time.Second, Record{r.Kind, r.Number + 1, r.Data}) != nil {
				return
			}
		}
	})
	l, received, err := Dial(t.Context(), addr, "owner.1", "edge.1", knows("s"))
	if err != nil || received != 7 {
		t.Fatal(received, err)
	}
	defer l.Close()
	for n, data := range [][]byte{nil, []byte("a"), large, []byte("b")} {
		if err := l.Send(time.Second, Record{Entry, uint64(n), data}); err != nil {
			t.Fatal(err)
		}
		r, err := l.Receive()
		if err != nil || r.Kind != Entry || r.Number != uint64(n+1) || !bytes.Equal(r.Data, data) {
			t.Fatal(r.Kind, r.Number, len(r.Data), err)
		}
	}
}

func TestLinkRequiresSecret(t *testing.T) {
	served := make(chan string, 10)
	addr := startLinks(t, "s", func(_ *Link, owner string) { served <- owner })
	if _, _, err := Dial(t.Context(), addr, "owner.1", "edge.1", knows("other")); err == nil {
		t.Error("accepted the wrong secret")
	}
	if _, _, err := Dial(t.Context(), addr, "owner.1", "edge.2", knows("s")); err == nil {
		t.Error("accepted the wrong node")
	}
	for _, text := range []string{"\n", "weft-link\n", "weft-link x\n", "weft-link x zz\n", "weft-link owner.1 00112233445566778899aabbccddeeff\n\xff\xff\xff\xff", "GET / HTTP/1.1\r\n\r\n", string(bytes.Repeat([]byte("y"), 5000))} {
		conn, err := net.Dial("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		_, _ = conn.Write([]byte(text))
		_ = conn.SetReadDeadline(time.Now().Add(20 * time.Second))
		if _, err := io.Copy(io.Discard, conn); err != nil && !isReset(err) {
			t.Errorf("%.20q: %v", text, err)
		}
		_ = conn.Close()
	}
	select {
	case owner := <-served:
		t.Errorf("%s is served", owner)
	default:
	}
}

func isReset(err error) bool {
	var timeout net.Error
	return !errors.As(err, &timeout) || !timeout.Timeout()
}

// blockedConn reports that a link has had to wait with a write, since only then it sets a deadline.
type blockedConn struct {
	net.Conn
	blocked func()
}

func (c blockedConn) SetWriteDeadline(t time.Time) error {
	c.blocked()
	return c.Conn.SetWriteDeadline(t)
}

// Records that do not fit in the socket's buffer still arrive, in order.
func TestLinkResumesPartialWrite(t *testing.T) {
	const all, size = 100, MaxEntry
	var read sync.WaitGroup
	read.Add(1)
	blocked, unblock := context.WithCancel(t.Context())
	defer unblock()
	addr := startLinks(t, "s", func(l *Link, _ string) {
		defer read.Done()
		if l.Send(time.Second, Record{Kind: Confirm}) != nil {
			return
		}
		<-blocked.Done()
		for n := range all {
			if r, err := l.Receive(); err != nil || r.Number != uint64(n) || len(r.Data) != size {
				t.Errorf("record %d of %d bytes comes as number %d: %v", r.Number, len(r.Data), n, err)
				return
			}
		}
	})
	l, _, err := Dial(t.Context(), addr, "owner.1", "edge.1", knows("s"))
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	records := make([]Record, all)
	for n := range records {
		records[n] = Record{Entry, uint64(n), make([]byte, size)}
	}
	l.conn.Conn = blockedConn{l.conn.Conn, unblock}
	if err := l.Send(time.Minute, records...); err != nil {
		t.Fatal(err)
	}
	if blocked.Err() == nil {
		t.Error("the socket's buffer has taken all records at once")
		unblock()
	}
	read.Wait()
}

// A record that is altered or dropped in transit breaks the link.
func TestLinkDetectsTampering(t *testing.T) {
	for name, tamper := range map[string]func([]byte) []byte{
		"changed":  func(b []byte) []byte { b[len(b)-1]++; return b },
		"left out": func(b []byte) []byte { return b[len(b)/2:] },
		"twice":    func(b []byte) []byte { return append(b[:len(b)/2:len(b)/2], b...) },
	} {
		one, other := net.Pipe()
		near, far := rawtcp.New(one), rawtcp.New(other)
		nonces := make([]byte, 2*nonceBytes)
		a, err := newLink(&near, bufio.NewReader(one), []byte("s"), nonces, true)
		if err != nil {
			t.Fatal(err)
		}
		b, err := newLink(&far, bufio.NewReader(other), []byte("s"), nonces, false)
		if err != nil {
			t.Fatal(err)
		}
		two := a.appendRecord(a.appendRecord(nil, Record{Entry, 1, []byte("one")}), Record{Entry, 2, []byte("two")})
		var sending sync.WaitGroup
		sending.Go(func() { _, _ = near.Write(tamper(two)); near.Close() })
		for err == nil {
			_, err = b.Receive()
		}
		if errors.Is(err, io.EOF) {
			t.Errorf("%s: not detected", name)
		}
		far.Close()
		sending.Wait()
	}
}
