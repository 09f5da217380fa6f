package weft_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/files"
	"github.com/weftsync/weft/room/protocol"
)

// pipeListener gives an application's HTTP server connections without buffers, which also work on a virtual clock.
type pipeListener struct {
	conns  chan net.Conn
	closed chan struct{}
}

func (l pipeListener) Addr() net.Addr { return &net.TCPAddr{} }
func (l pipeListener) Close() error   { close(l.closed); return nil }

func (l pipeListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// embedded is Weft in an application's server.
type embedded struct {
	*weft.Server
	listener pipeListener
	handlers atomic.Int32 // in progress
}

func embed(t *testing.T, c weft.Config, middleware func(http.ResponseWriter) http.ResponseWriter) *embedded {
	c.Logger = slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))
	c.Authorize = func(context.Context, weft.Request) (weft.Grant, error) {
		return weft.Grant{Permission: weft.ReadWrite}, nil
	}
	c.NoLog = c.DataDir == ""
	server, err := weft.Open(t.Context(), c)
	must(t, err)
	e := &embedded{Server: server, listener: pipeListener{make(chan net.Conn), make(chan struct{})}}
	web := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		e.handlers.Add(1)
		defer e.handlers.Add(-1)
		r.RemoteAddr = "127.0.0.1:1"
		if strings.HasPrefix(r.URL.Path, "/v1/") {
			server.Admin().ServeHTTP(middleware(w), r)
		} else {
			server.ServeHTTP(middleware(w), r)
		}
	})}
	go web.Serve(e.listener)
	t.Cleanup(func() { _ = web.Shutdown(context.Background()) }) // it waits for the connections, which may linger
	return e
}

func noMiddleware(w http.ResponseWriter) http.ResponseWriter { return w }

// send sends a request, or its beginning, and returns when the server has done what it can with that.
func (e *embedded) send(t *testing.T, target, headers, body string) net.Conn {
	near, far := net.Pipe()
	t.Cleanup(func() { _ = near.Close() })
	e.listener.conns <- far
	_, err := fmt.Fprintf(near, "%s HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer t\r\n%s\r\n%s", target, headers, body)
	must(t, err)
	synctest.Wait()
	return near
}

// answerOf reads a response in the background. The status is 0 if none arrives whole.
func answerOf(conn net.Conn) <-chan int {
	status := make(chan int, 1)
	go func() {
		defer close(status)
		response, err := http.ReadResponse(bufio.NewReader(conn), nil)
		if err != nil {
			return
		}
		if _, err := io.Copy(io.Discard, response.Body); err == nil {
			status <- response.StatusCode
		}
	}()
	return status
}

func (e *embedded) write(t *testing.T, id, key string) {
	patch := `[{"` + key + `":{"_exists":true}}]`
	if status, _ := call(e.Admin(), "PUT", "/v1/rooms/"+id, ""); status >= 300 {
		t.Fatalf("creating the room: %d", status)
	}
	if status, text := call(e.Admin(), "PATCH", "/v1/rooms/"+id+"/document", `{"documentPatches":`+patch+`}`); status != http.StatusOK {
		t.Fatalf("%d %s", status, text)
	}
}

const (
	stalledUpload = "PUT /?roomId=board&clientId=c&file=photo"
	stalledLength = "Content-Type: application/json\r\nContent-Length: 1000\r\n"
)

func TestCloseWaitsThreeSecondsInAllForClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := embed(t, weft.Config{DataDir: t.TempDir(), Files: &files.Config{}}, noMiddleware)
		e.write(t, "board", "a/Note")
		call(e, "PUT", "/?roomId=board&clientId=c&file=large", strings.Repeat("x", 1<<20))

		upload := answerOf(e.send(t, stalledUpload, stalledLength, "half"))
		patch := answerOf(e.send(t, "PATCH /v1/rooms/board/document", stalledLength, "{"))
		healthyFeed := answerOf(e.send(t, "GET /v1/rooms/board/changes", "Accept: text/event-stream\r\n", ""))
		e.send(t, "GET /?roomId=board&clientId=c&file=large", "", "")
		e.send(t, "GET /v1/rooms/board/changes?since=0", "Accept: text/event-stream\r\n", "")
		socket := e.send(t, "GET /?roomId=board&clientId=c&token=t",
			"Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n", "")
		go io.Copy(io.Discard, socket) // it never answers the close
		synctest.Wait()
		if n := e.handlers.Load(); n != 6 {
			t.Fatalf("%d handlers are in progress", n)
		}

		began := time.Now()
		must(t, e.Close(t.Context()))
		if took := time.Since(began); took < 3*time.Second || took > 3300*time.Millisecond {
			t.Errorf("Close took %v on the virtual clock", took)
		}
		if a, b, c := <-upload, <-patch, <-healthyFeed; a != 503 || b != 503 || c != 200 {
			t.Errorf("the upload got %d, the patch %d, and the healthy feed %d", a, b, c)
		}
		time.Sleep(time.Second)
		if n := e.handlers.Load(); n != 0 {
			t.Errorf("%d handlers outlive Close", n)
		}
	})
}

func TestCloseDoesNotWaitForAHandlerThatItCannotInterrupt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hideDeadlines := func(w http.ResponseWriter) http.ResponseWriter { return struct{ http.ResponseWriter }{w} }
		e := embed(t, weft.Config{DataDir: t.TempDir(), Files: &files.Config{}}, hideDeadlines)
		e.write(t, "board", "a/Note")
		e.send(t, stalledUpload, stalledLength, "half")
		began := time.Now()
		must(t, e.Close(t.Context()))
		if took := time.Since(began); took > 3300*time.Millisecond {
			t.Errorf("Close took %v on the virtual clock", took)
		}
	})
}

// slowTable takes its time to load one room.
type slowTable struct {
	table
	slow time.Duration
}

func (b *slowTable) Load(ctx context.Context, id string) (*weft.Snapshot, error) {
	if id == "slow" {
		time.Sleep(b.slow)
	}
	return b.table.Load(ctx, id)
}

func TestCloseSavesTheOtherRoomsBeforeASlowOperationFinishes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		boards := &slowTable{slow: 8 * time.Second}
		boards.rows.Store("slow", []byte(`{"timestamp":1,"state":{"old/Note":{"_exists":true}},"timestamps":{"old/Note":{"_exists":1}}}`))
		e := embed(t, weft.Config{Storage: boards, Tune: func(s *weft.Settings) { s.Rooms.SaveInterval = time.Hour }}, noMiddleware)
		e.write(t, "other", "first/Note")
		session, err := e.Rooms().Connect(t.Context(), "other", room.ConnectOptions{Socket: silentSocket{}, Client: "c", Grant: room.Grant{Permission: room.ReadWrite}})
		must(t, err)
		session.Receive([]byte(`{"type":"patch","messageId":"m","documentPatches":[{"acked/Note":{"_exists":true}}]}`))
		document := `{"document":{"timestamp":1,"state":{"restored/Note":{"_exists":true}}}}`
		restore := answerOf(e.send(t, "POST /v1/rooms/slow/restore", fmt.Sprintf("Content-Type: application/json\r\nContent-Length: %d\r\n", len(document)), document))

		var closing sync.WaitGroup
		closing.Go(func() {
			if err := e.Close(t.Context()); err != nil {
				t.Error(err)
			}
		})
		time.Sleep(4 * time.Second)
		if !strings.Contains(boards.row("other"), "acked/Note") || len(restore) > 0 {
			t.Errorf("beside the restore, the other room is saved as %s", boards.row("other"))
		}
		closing.Wait()
		if status := <-restore; status != http.StatusOK || !strings.Contains(boards.row("slow"), "restored/Note") {
			t.Errorf("the restore got %d, and its room is saved as %s", status, boards.row("slow"))
		}
	})
}

// net/http ends a request's context when a read times out, and answers 200 unless the handler says otherwise.
func TestBodyThatStallsIsNotAnsweredAsASuccess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := embed(t, weft.Config{Storage: new(table)}, noMiddleware)
		defer e.Close(t.Context())
		e.write(t, "board", "a/Note")
		if status := <-answerOf(e.send(t, "PATCH /v1/rooms/board/document", stalledLength, "{")); status != http.StatusRequestTimeout {
			t.Errorf("status %d", status)
		}
	})
}

type silentSocket struct{}

func (silentSocket) Send(protocol.Frame)  {}
func (silentSocket) Close(protocol.Close) {}
