package server

import (
	"bufio"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/authz"
	"github.com/weftsync/weft/cluster"
	"github.com/weftsync/weft/cmd/weft/internal/cli"
	"github.com/weftsync/weft/cmd/weft/internal/clitest"
	"github.com/weftsync/weft/cmd/weft/internal/settings"
	"github.com/weftsync/weft/internal/canvas"
	"github.com/weftsync/weft/internal/program"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
	"github.com/weftsync/weft/wsconn"
)

// fakeStorage delegates to its functions. Without them it is empty and discards saves.
type fakeStorage struct {
	load  func(context.Context) error
	save  func(context.Context) error
	ended bool
}

func (f *fakeStorage) Load(ctx context.Context, _ string) (*room.Snapshot, error) {
	if f.load == nil {
		return nil, nil
	}
	return nil, f.load(ctx)
}

func (f *fakeStorage) Save(ctx context.Context, _ string, _ *room.Snapshot) error {
	if f.save == nil {
		return nil
	}
	return f.save(ctx)
}

func (f *fakeStorage) Close() error { f.ended = true; return nil }

type fakeSocket struct{ closed []protocol.Close }

func (*fakeSocket) Send(protocol.Frame)      {}
func (s *fakeSocket) Close(c protocol.Close) { s.closed = append(s.closed, c) }

// endOn opens room r on storage, edits it if edit, and shuts down within a
// minute.
func endOn(t *testing.T, storage *fakeStorage, edit bool) (socket *fakeSocket, log string, err error) {
	t.Helper()
	lines := new(program.Log)
	logger := newLogger(lines, "info", "text")
	rooms := room.NewManager(room.Config{Storage: storage, SaveInterval: time.Hour, StorageTimeout: time.Hour, Logger: slog.New(slog.DiscardHandler)})
	sockets, err := wsconn.NewServer(wsconn.Config{Rooms: rooms, Authorizer: authz.Insecure{}})
	if err != nil {
		t.Fatal(err)
	}
	socket = &fakeSocket{}
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	session, err := rooms.Connect(ctx, "r", room.ConnectOptions{Socket: socket, Client: "c", Grant: room.Grant{Permission: room.ReadWrite}})
	if edit {
		if err != nil {
			t.Fatal(err)
		}
		session.Receive([]byte(`{"type":"patch","messageId":"m","documentPatches":[{"k/A":{"_exists":true}}]}`))
	}
	local := &localRooms{Manager: rooms, storage: openStorage{Storage: storage, closer: storage}, log: logger, unwatch: func() {}}
	err = end(&settings.Server{ShutdownTimeout: time.Minute, DrainTimeout: time.Minute, Cluster: cluster.Config{DrainRate: 1000}}, new(health), &listener{}, sockets, local)
	return socket, lines.String(), err
}

func TestShutDownSaves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		saves := 0
		storage := &fakeStorage{save: func(context.Context) error { saves++; return nil }}
		socket, log, err := endOn(t, storage, true)
		if err != nil || saves != 1 || !storage.ended || log != "" {
			t.Errorf("saves %d, storage closed: %v, error %v, log %s", saves, storage.ended, err, log)
		}
		if len(socket.closed) != 1 || socket.closed[0] != protocol.CloseRestart {
			t.Errorf("the socket is closed with %v", socket.closed)
		}
	})
}

func TestShutDownReportsUnsavedRooms(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		storage := &fakeStorage{save: func(context.Context) error { return errors.New("disk full") }}
		_, log, err := endOn(t, storage, true)
		if err == nil || !storage.ended || !strings.Contains(log, "disk full") || !strings.Contains(log, `\"r\"`) || strings.Count(log, "\n") != 1 {
			t.Errorf("storage closed: %v, error %v, log %s", storage.ended, err, log)
		}
	})
}

func TestShutDownAbandonsSlowSave(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		storage := &fakeStorage{save: func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }}
		began := time.Now()
		_, log, err := endOn(t, storage, true)
		if took := time.Since(began); err == nil || took != time.Minute || !strings.Contains(log, "deadline exceeded") {
			t.Errorf("after %v: error %v, log %s", took, err, log)
		}
	})
}

// A storage that ignores its context must not keep the process from exiting.
func TestShutDownDoesNotWaitForever(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		release := make(chan struct{})
		storage := &fakeStorage{load: func(context.Context) error { <-release; return errors.New("late") }}
		_, _, err := endOn(t, storage, false)
		if err == nil || storage.ended {
			t.Errorf("storage closed: %v, error %v", storage.ended, err)
		}
		close(release) // the bubble waits for the load to end
	})
}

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
			l.refuse()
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
