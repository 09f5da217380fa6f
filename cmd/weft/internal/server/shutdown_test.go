package server

import (
	"bufio"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/weftsync/weft/cmd/weft/internal/cli"
	"github.com/weftsync/weft/cmd/weft/internal/clitest"
	"github.com/weftsync/weft/internal/wire/canvas"
)

// By the time the first socket closes, the server gets no new clients. The admin address serves
// until the end, and idle HTTP connections do not delay shutdown.
func TestGracefulShutdown(t *testing.T) {
	s := weft.Start(t, clitest.WithSecret, "--store", "memory", "--drain-rate", "20")
	idle, err := net.Dial("tcp", s.Listen)
	if err != nil {
		t.Fatal(err)
	}
	defer idle.Close()
	if _, err := io.WriteString(idle, "GET / HTTP/1.1\r\nHost: h\r\n\r\n"); err != nil {
		t.Fatal(err)
	}
	answer, err := http.ReadResponse(bufio.NewReader(idle), nil)
	if err != nil || answer.StatusCode != http.StatusUpgradeRequired {
		t.Fatal(answer, err)
	}
	var conns []*canvas.Conn
	for range 5 {
		conns = append(conns, s.Dial(t, "r", clitest.Mint(t, "r")))
	}
	deaf := s.Dial(t, "r", clitest.Mint(t, "r")) // the server waits for its reply after all others have left
	remaining := func() string {
		_, metrics, _ := clitest.Get(t, s.Admin, "/metrics")
		_, after, _ := strings.Cut(metrics, "\nweft_drain_sockets_remaining ")
		value, _, _ := strings.Cut(after, "\n")
		return value
	}
	if got := remaining(); got != "0" {
		t.Errorf("%s sockets reported as remaining before the drain", got)
	}
	s.Stop()
	for _, conn := range conns {
		if end := clitest.AwaitClose(t, conn); end.Code != 1012 {
			t.Error(end)
		}
		if status, body, _ := clitest.Get(t, s.Admin, "/readyz"); status != http.StatusServiceUnavailable || body != "shutting down\n" {
			t.Errorf("/readyz: %d %q", status, body)
		}
		if status, _, _ := clitest.Get(t, s.Admin, "/livez"); status != http.StatusOK {
			t.Errorf("/livez: %d", status)
		}
		if got := remaining(); got == "0" || got == "" {
			t.Errorf("%s sockets remain", got)
		}
		if c, err := net.Dial("tcp", s.Listen); err == nil {
			c.Close()
			t.Error("the client port is still open")
		}
	}
	deaf.CloseNow()
	if code := s.Wait(t); code != cli.ExitOK {
		t.Errorf("status %d:\n%s", code, s.Log)
	}
}

// Sockets still open at the timeout close immediately.
func TestShutdownTimesOut(t *testing.T) {
	s := weft.Start(t, clitest.WithSecret, "--store", "memory", "--drain-rate", "1", "--drain-timeout", "1ms")
	var conns []*canvas.Conn
	for range 5 {
		conns = append(conns, s.Dial(t, "r", clitest.Mint(t, "r")))
	}
	s.Stop()
	for _, conn := range conns {
		if end := clitest.AwaitClose(t, conn); end.Code != 1012 {
			t.Error(end)
		}
	}
	if code := s.Wait(t); code != cli.ExitOK {
		t.Errorf("status %d:\n%s", code, s.Log)
	}
}

// A request in transit when the port closes is still answered, because a load balancer turns a
// silently closed connection into a 502.
func TestRefusedListenerAnswersPendingConnections(t *testing.T) {
	l, err := adminGate().listen("127.0.0.1:0", http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusServiceUnavailable)
	}), time.Minute, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer l.close()
	conn, err := net.Dial("tcp", l.address())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	answers := bufio.NewReader(conn)
	for _, refused := range []bool{false, true} { // the first answer shows that the connection was accepted
		if refused {
			l.stopAccepting()
		}
		if _, err := io.WriteString(conn, "GET / HTTP/1.1\r\nHost: weft\r\n\r\n"); err != nil {
			t.Fatal(err)
		}
		r, err := http.ReadResponse(answers, nil)
		if err != nil {
			t.Fatalf("refused %v: %v", refused, err)
		}
		if r.StatusCode != http.StatusServiceUnavailable {
			t.Errorf("refused %v: %s", refused, r.Status)
		}
	}
	if _, err := net.Dial("tcp", l.address()); err == nil {
		t.Error("a refused listener is still open")
	}
	if l.err != nil {
		t.Error(l.err)
	}
}
