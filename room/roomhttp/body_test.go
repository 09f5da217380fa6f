package roomhttp

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
	"github.com/weftsync/weft/store"
)

// A body may have no Content-Length, and large bodies wait for each other.
func TestLargeBodies(t *testing.T) {
	x := start(t, func(c *Config) { c.Limits.MaxDocumentBytes, c.Limits.MaxMessageBytes = 3*smallBody, 3*smallBody })
	x.create("r")
	send := func(length int) int {
		body := io.MultiReader(strings.NewReader(`{"documentPatches":[]`), strings.NewReader(strings.Repeat(" ", length)+"}"))
		r, err := http.NewRequestWithContext(t.Context(), http.MethodPatch, x.server.URL+doc, body)
		if err != nil {
			t.Fatal(err)
		}
		response, err := x.server.Client().Do(r)
		if err != nil {
			t.Error(err)
			return 0
		}
		response.Body.Close()
		return response.StatusCode
	}
	statuses := make(chan int)
	for range 8 {
		go func() { statuses <- send(2 * smallBody) }()
	}
	for range 8 {
		if status := <-statuses; status != http.StatusOK {
			t.Error(status)
		}
	}
	if status := send(3 * smallBody); status != http.StatusRequestEntityTooLarge {
		t.Error(status)
	}
	if status := send(0); status != http.StatusOK {
		t.Error(status)
	}
}

// Many callers send the whole body before they read the response.
func TestRefusalsReachClientsStillSending(t *testing.T) {
	x := start(t, func(c *Config) { c.Limits.MaxDocumentBytes, c.Limits.MaxMessageBytes = smallBody, smallBody })
	const length = 32 << 20
	socket, err := net.Dial("tcp", x.server.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer socket.Close()
	if _, err := fmt.Fprintf(socket, "PATCH %s HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n", doc, length); err != nil {
		t.Fatal(err)
	}
	if _, err := socket.Write(make([]byte, length)); err != nil {
		t.Fatal(err)
	}
	answer, err := http.ReadResponse(bufio.NewReader(socket), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusRequestEntityTooLarge {
		t.Error(answer.Status)
	}
}

// broken is a host whose storage is unreachable.
type broken struct{ stub }

var errUnavailable = errors.New("dial redis://user:secret@10.0.0.1: refused")

func (broken) Info(context.Context, string) (room.Info, error) { return room.Info{}, errUnavailable }
func (broken) List(context.Context, room.ListOptions) ([]room.Info, bool, error) {
	return nil, false, room.ErrNotListed
}

func (broken) Write(context.Context, string, room.Write) (int64, error) { return 0, errUnavailable }
func (broken) Delete(context.Context, string, time.Duration) error      { return errUnavailable }
func (broken) Create(context.Context, string, *room.Snapshot) (room.Info, error) {
	return room.Info{}, &room.NotAsked{Why: errUnavailable}
}

// The response says whether anything may have changed and what to do. The log has the cause.
func TestBrokenHost(t *testing.T) {
	log := new(strings.Builder)
	x := serve(t, broken{}, func(c *Config) { c.Logger = textLog(log) })
	x.do("PATCH", doc, `{"documentPatches":[]}`).refused(http.StatusGatewayTimeout, "not known whether this was done")
	x.do("PATCH", doc, `{"documentPatches":[]}`, "Idempotency-Key", "k").refused(http.StatusServiceUnavailable, "the same Idempotency-Key")
	x.do("DELETE", "/v1/rooms/r", "").refused(http.StatusGatewayTimeout, "GET the resource")
	x.do("PUT", "/v1/rooms/r", "").refused(http.StatusServiceUnavailable, "nothing has changed")
	a := x.get("/v1/rooms/r").refused(http.StatusServiceUnavailable, "try again")
	if strings.Contains(a.body, "redis") || a.header.Get("Retry-After") == "" {
		t.Errorf("%v, %s", a.header, a.body)
	}
	x.get("/v1/rooms").refused(http.StatusNotImplemented, "by their ids")
	x.server.Close()
	if !strings.Contains(log.String(), "refused") {
		t.Errorf("the log has only %s", log)
	}
}

// unreadable has a room that cannot be read.
type unreadable struct{ store.Memory }

func (*unreadable) Load(context.Context, string) (*room.Snapshot, error) {
	return nil, fmt.Errorf("/data/r.json: %w", room.ErrBadSnapshot)
}

func TestRoomsThatCannotBeRead(t *testing.T) {
	rooms := room.NewManager(room.Config{Storage: new(unreadable)})
	defer func() { _ = rooms.CloseAll(context.Background(), protocol.CloseRestart) }()
	x := serve(t, rooms)
	if a := x.get(doc).refused(http.StatusServiceUnavailable, "see the node's log"); strings.Contains(a.body, "/data") {
		t.Error(a.body)
	}
	x.do("PATCH", doc, `{"documentPatches":[]}`).refused(http.StatusServiceUnavailable, "nothing has changed")
}
