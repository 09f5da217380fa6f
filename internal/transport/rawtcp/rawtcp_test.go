package rawtcp

import (
	"errors"
	"io"
	"net"
	"testing"

	"github.com/weftsync/weft/internal/testutil/poll"
)

func connected(t *testing.T) (Conn, net.Conn) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	near, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	peer, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { near.Close(); peer.Close() })
	return New(near), peer
}

func TestSilentConnection(t *testing.T) {
	c, peer := connected(t)
	for range 2 {
		if !c.Silent() {
			t.Error("unexpected data")
		}
	}
	if _, err := peer.Write([]byte("a")); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "the data", func() bool { return !c.Silent() })
	b := make([]byte, 2)
	if n, err := c.Read(b); n != 1 || err != nil || !c.Silent() {
		t.Errorf("%d bytes: %v", n, err)
	}
	peer.Close()
	poll.Until(t, "the end", func() bool { return !c.Silent() })
	if n, err := c.Read(b); n != 0 || !errors.Is(err, io.EOF) {
		t.Errorf("%d bytes after the end: %v", n, err)
	}
}

// A peer's close is detected even with unread data.
func TestConnectionClosedByPeer(t *testing.T) {
	c, peer := connected(t)
	if _, err := peer.Write([]byte("last words")); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "the data", func() bool { return !c.Silent() })
	if c.Gone() {
		t.Error("an open connection is reported as gone")
	}
	peer.Close()
	poll.Until(t, "the end", c.Gone)
	if b, err := io.ReadAll(&c); string(b) != "last words" || err != nil {
		t.Errorf("%q, %v", b, err)
	}
}

// Non-blocking writes and the writes that follow them arrive in order.
func TestNonBlockingWrite(t *testing.T) {
	c, peer := connected(t)
	var all []byte
	for n := 1; n > 0; {
		part := make([]byte, 1<<16)
		for i := range part {
			part[i] = byte(len(all) >> 16)
		}
		n = c.WriteNow(part)
		all = append(all, part[:n]...)
	}
	if len(all) == 0 {
		t.Fatal("nothing was written")
	}
	go func() {
		_, _ = c.Write([]byte("end"))
		_ = c.Close()
	}()
	got, err := io.ReadAll(peer)
	if err != nil || string(got) != string(all)+"end" {
		t.Errorf("%d bytes of %d arrive: %v", len(got), len(all)+3, err)
	}
}

// The kernel buffers little for a peer that does not read. Once the peer reads, it gets everything.
func TestLimitUnsent(t *testing.T) {
	fill := func(c Conn) (n int) {
		b := make([]byte, 64<<10)
		for {
			written := c.WriteNow(b)
			if n += written; written == 0 {
				return n
			}
		}
	}
	free, _ := connected(t)
	held, peer := connected(t)
	LimitUnsent(held.Conn, 128<<10)
	unlimited, n := fill(free), fill(held)
	if unlimited == 0 {
		t.Skip("non-blocking writes are not supported here")
	}
	if n > unlimited/2 {
		t.Errorf("the kernel buffers %d bytes, versus %d by default", n, unlimited)
	}
	read := make(chan error, 1)
	go func() {
		_, err := io.CopyN(io.Discard, peer, int64(n+unlimited))
		read <- err
	}()
	if _, err := held.Write(make([]byte, unlimited)); err != nil {
		t.Error(err)
	}
	if err := <-read; err != nil {
		t.Error(err)
	}
}
