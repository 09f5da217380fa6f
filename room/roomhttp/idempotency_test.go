package roomhttp

import (
	"context"
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/weftsync/weft/room"
)

// retriable sends a request with the key k, and returns a function that expects the same answer again.
func (x *fixture) retriable(status int, method, path, body string, headers ...string) (retry func()) {
	x.Helper()
	headers = append(headers, idempotencyKey, "k")
	first := x.do(method, path, body, headers...)
	return func() {
		x.Helper()
		if again := x.do(method, path, body, headers...); first.status != status || again.status != status || again.body != first.body {
			x.Errorf("%s %s: %d %s, then %d %s", method, path, first.status, first.body, again.status, again.body)
		}
	}
}

func TestRetriesChangeNothing(t *testing.T) {
	x := start(t)
	retries := []func(){
		x.retriable(http.StatusCreated, "PUT", "/v1/rooms/r", ""),
		x.retriable(http.StatusOK, "PATCH", doc, `{"documentPatches":[{"a":{"_exists":true}}]}`, "If-Match", `"0", "9"`),
		x.retriable(http.StatusCreated, "POST", "/v1/rooms/r/copy", `{"to":"s"}`),
		x.retriable(http.StatusOK, "POST", "/v1/rooms/r/restore", `{"document":`+example+`}`),
		x.retriable(http.StatusNoContent, "PUT", "/v1/rooms/r/bans/c", `{"ttl":"1h"}`),
		x.retriable(http.StatusNoContent, "DELETE", "/v1/rooms/r/bans/c", ""),
		x.retriable(http.StatusNoContent, "DELETE", "/v1/rooms/r", "", "If-Match", `"2", "9"`),
		x.retriable(http.StatusNoContent, "DELETE", "/v1/rooms/s", ""),
		x.retriable(http.StatusOK, "POST", "/v1/nodes/n1/cordon", ""),
	}
	x.do("POST", "/v1/nodes/n1/uncordon", "")
	state := func() string {
		return x.get(doc).body + x.get("/v1/rooms").body + x.get("/v1/rooms/r/bans").body + x.get("/v1/nodes").body
	}
	for range 2 {
		for _, retry := range retries {
			before := state()
			if retry(); state() != before {
				t.Errorf("%s became %s", before, state())
			}
		}
		x.do("PUT", "/v1/rooms/r", example)
		x.do("PUT", "/v1/rooms/r/bans/c", `{"ttl":"2h"}`)
	}
	for _, other := range [][3]string{
		{"PUT", "/v1/rooms/r", example},
		{"DELETE", "/v1/rooms/r?closedFor=1s", ""},
		{"POST", "/v1/rooms/t/copy", `{"to":"s"}`},
		{"PUT", "/v1/rooms/r/bans/c", `{"ttl":"3h"}`},
	} {
		x.do(other[0], other[1], other[2], idempotencyKey, "k").refused(http.StatusUnprocessableEntity, "of its own")
	}
}

// saying is a host that calls a function for every event.
type saying struct {
	stub
	say func() error
}

func (s saying) Say(context.Context, string, json.RawMessage) error { return s.say() }

func TestAnEventIsSentOnce(t *testing.T) {
	var x *fixture
	send := func(headers ...string) *answer {
		return x.do("POST", "/v1/rooms/r/events", "{}", append(headers, idempotencyKey, "k")...)
	}
	said := make(chan bool, 10)
	x = serve(t, saying{say: func() error {
		if said <- true; len(said) == 1 {
			return room.ErrNoRoom
		} else if len(said) == 2 {
			send().refused(http.StatusConflict, "still being carried out")
		}
		return nil
	}}, func(c *Config) { c.Access = others{} })
	send().refused(http.StatusNotFound, "no such room")
	send().is(http.StatusNoContent, "")
	send().is(http.StatusNoContent, "")
	send("Authorization", "another").is(http.StatusNoContent, "")
	if len(said) != 3 {
		t.Errorf("the host was asked %d times, want 3", len(said))
	}
}

func TestReceiptsExpireAndAreBounded(t *testing.T) {
	a, ctx := &api{receipts: new(memoryReceipts)}, t.Context()
	expired, lasting := receipt{Request: "1", Until: 1}, receipt{Request: "2", Until: 1 << 40}
	claims := func(mine, want receipt) {
		t.Helper()
		if got, err := a.claim(ctx, "a", mine); err != nil || got != want {
			t.Errorf("%v and %v, want %v", got, err, want)
		}
	}
	claims(expired, expired)
	claims(lasting, lasting)
	for _, name := range []string{"b", "c", "d"} {
		claims(expired, lasting)
		_, _ = a.receipts.SwapReceipt(ctx, name, "", strings.Repeat("x", receiptBytes))
	}
	claims(expired, expired)
}
