package server

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"github.com/weftsync/weft/cmd/weft/internal/clitest"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/testutil/program"
	"github.com/weftsync/weft/internal/testutil/testrand"
	"github.com/weftsync/weft/internal/wire/canvas"
)

// webhookEvent is a webhook as an application sees it.
type webhookEvent struct {
	Type string `json:"type"`
	Data struct {
		Room, SessionID, ClientID, Cause, Reason string
		Sequence, From, To                       int64
		Count                                    int
	} `json:"data"`
	id string
}

// application accepts webhooks, though not always on the first attempt.
type application struct {
	*httptest.Server
	mu      sync.Mutex
	refused map[string]int // refusals per event; more than one would stall its room
	down    bool
	seen    map[string]bool
	list    []webhookEvent
	changed chan struct{}
}

func newApplication(t *testing.T) *application {
	signer, err := standardwebhooks.NewWebhook(clitest.HookSecret)
	if err != nil {
		t.Fatal(err)
	}
	a := &application{refused: map[string]int{}, seen: map[string]bool{}, changed: make(chan struct{}, 1)}
	a.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return
		}
		if err := signer.Verify(body, r.Header); err != nil {
			t.Error(err)
		}
		event := webhookEvent{id: r.Header.Get("webhook-id")}
		if err := json.Unmarshal(body, &event); err != nil {
			t.Error(err)
		}
		a.mu.Lock()
		defer a.mu.Unlock()
		if a.refused[event.id] < 1 && (a.down || testrand.N(5) == 0) {
			a.refused[event.id]++
			w.WriteHeader(http.StatusInternalServerError)
			return
		}
		if !a.seen[event.id] {
			a.seen[event.id] = true
			a.list = append(a.list, event)
			select {
			case a.changed <- struct{}{}:
			default:
			}
		}
	}))
	t.Cleanup(a.Close)
	return a
}

// await waits until the received events satisfy a condition, for as long as events keep arriving.
func (a *application) await(t *testing.T, what string, enough func([]webhookEvent) bool) []webhookEvent {
	t.Helper()
	late := time.After(poll.Timeout)
	for {
		a.mu.Lock()
		list := slices.Clone(a.list)
		a.mu.Unlock()
		if enough(list) {
			return list
		}
		select {
		case <-a.changed:
			late = time.After(poll.Timeout)
		case <-late:
			kinds := map[string]int{}
			for _, e := range list {
				kinds[e.Type]++
			}
			t.Fatalf("the application received no event %s; got %v, last %+v", what, kinds, list[max(0, len(list)-10):])
		}
	}
}

func (a *application) flags(t *testing.T) []string {
	path := clitest.WriteFile(t, clitest.HookSecret+"\n")
	return []string{"--webhook-url", a.URL + "/hooks", "--webhook-secret-file", path, "--webhook-allow-private", "--webhook-interval", "100ms"}
}

func countOf(list []webhookEvent, kind string) (n int) {
	for _, e := range list {
		if e.Type == kind {
			n++
		}
	}
	return n
}

func TestApplicationReceivesRoomEvents(t *testing.T) {
	a := newApplication(t)
	s := weft.Start(t, clitest.WithSecret, a.flags(t)...)
	for range 3 {
		if _, err := canvas.Dial(t.Context(), canvas.URL("ws://"+s.Listen, "r", "x", "wrong")); err == nil {
			t.Fatal("accepted a wrong token")
		}
	}
	conn := s.Dial(t, "r", clitest.Mint(t, "r"))
	clitest.Send(t, conn, `{"type":"patch","messageId":"m","documentPatches":[{"k/A":{"_exists":true}}]}`)
	clitest.AwaitText(t, conn, `"ack"`)
	a.await(t, "of a change", func(list []webhookEvent) bool { return countOf(list, "document.changed") == 1 })
	clitest.Send(t, conn, `{"type":"patch","documentPatches":7}`)
	clitest.AwaitClose(t, conn)
	list := a.await(t, "that the room is empty", func(list []webhookEvent) bool { return countOf(list, "room.vacated") == 1 })
	if status, body, _ := clitest.Get(t, s.Admin, "/v1/webhooks"); status != http.StatusOK || !strings.Contains(body, `"off":false,"waiting":0,"failed":0}`) {
		t.Errorf("the endpoint: %d %s", status, body)
	}
	var kinds []string
	refused := 0
	for _, e := range list {
		if e.Type == "session.refused" {
			refused += e.Data.Count
			if e.Data.Reason != "bad_token" || e.Data.ClientID != "x" || e.Data.Room != "r" {
				t.Errorf("%+v", e)
			}
			continue
		}
		kinds = append(kinds, strings.TrimSpace(e.Type+" "+e.Data.Cause))
	}
	if want := []string{"room.created", "room.occupied", "session.joined", "document.changed", "session.left refused", "room.vacated"}; !slices.Equal(kinds, want) {
		t.Errorf("received %q", kinds)
	}
	if code := s.End(t); code != 0 {
		t.Errorf("exit status %d", code)
	}
	list = a.await(t, "of all who were refused", func(list []webhookEvent) bool { return countOf(list, "session.refused") == 2 })
	if refused = 0; list != nil {
		for _, e := range list {
			refused += e.Data.Count
		}
	}
	if refused != 3 {
		t.Errorf("%d were refused, want 3", refused)
	}
}

// A server killed under load reports, after a restart, everything its clients saw and nothing else.
func TestKilledServerLosesNoWebhook(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for seconds")
	}
	t.Parallel()
	a := newApplication(t)
	dir := t.TempDir()
	args := clitest.Serve(append(a.flags(t), "--dev", "--data-dir", dir, "--save-interval", "50ms", "--room-idle-timeout", "200ms")...)
	var mu sync.Mutex
	entered := map[string]bool{} // clients
	for round := range 4 {
		cmd := exec.CommandContext(t.Context(), os.Args[0], args...)
		cmd.Env = append(os.Environ(), runAsWeft+"=1")
		process, err := program.Start("weft", cmd)
		if err != nil {
			t.Fatal(err)
		}
		s := (&clitest.Server{Log: process.Log, Exited: process.Exited()}).Ready(t)
		var clients sync.WaitGroup
		enough := make(chan struct{}, 1000)
		for k := range 10 {
			clients.Go(func() {
				for n := 0; ; n++ {
					client := fmt.Sprintf("c%d-%d-%d", round, k, n)
					if !scribble(s.Listen, fmt.Sprint("room", (k+n)%4), client, func() {
						mu.Lock()
						defer mu.Unlock()
						entered[client] = true
					}) {
						return
					}
					select {
					case enough <- struct{}{}:
					default:
					}
				}
			})
		}
		for range 300 {
			<-enough
		}
		a.mu.Lock()
		a.down = !a.down
		a.mu.Unlock()
		process.Kill()
		clients.Wait()
	}
	a.mu.Lock()
	a.down = false
	a.mu.Unlock()
	s := weft.Start(t, nil, append([]string{"--dev", "--data-dir", dir}, a.flags(t)...)...)
	list := a.await(t, "of everybody", func(list []webhookEvent) bool {
		joined := map[string]bool{}
		for _, e := range list {
			if e.Type == "session.joined" {
				joined[e.Data.ClientID] = true
			}
		}
		for client := range entered {
			if !joined[client] {
				return false
			}
		}
		return countOf(list, "session.left") == countOf(list, "session.joined") && countOf(list, "room.occupied") == countOf(list, "room.vacated")
	})
	checkHistory(t, list)
	t.Logf("%d events, %d clients", len(list), len(entered))
	if code := s.End(t); code != 0 {
		t.Errorf("exit status %d", code)
	}
}

// scribble enters a room, edits and leaves. It reports false if the server is gone.
func scribble(listen, room, client string, entered func()) bool {
	ctx := context.Background() // the server's exit ends the calls
	conn, err := canvas.Dial(ctx, canvas.URL("ws://"+listen, room, client, "t"))
	if err != nil {
		return false
	}
	defer conn.CloseNow()
	if conn.ReadUntil(ctx, "clientCount") != nil {
		return false
	}
	entered()
	for range testrand.N(4) {
		if conn.Edit(ctx, "m", fmt.Sprintf(`[{"%s/A":{"_exists":true}}]`, client)) != nil {
			return false
		}
	}
	return true
}

// checkHistory verifies that each room's events form a possible history.
func checkHistory(t *testing.T, list []webhookEvent) {
	t.Helper()
	type state struct {
		last, upto        int64
		created, occupied bool
		present, were     map[string]bool
	}
	rooms := map[string]*state{}
	for _, e := range list {
		r := rooms[e.Data.Room]
		if r == nil {
			r = &state{present: map[string]bool{}, were: map[string]bool{}}
			rooms[e.Data.Room] = r
		}
		good := e.Data.Sequence > r.last
		r.last = e.Data.Sequence
		switch e.Type {
		case "room.created":
			good, r.created = good && !r.created, true
		case "room.occupied", "room.vacated":
			good = good && r.created && r.occupied == (e.Type == "room.vacated") && len(r.present) == 0
			r.occupied = !r.occupied
		case "session.joined":
			good = good && !r.were[e.Data.SessionID]
			r.were[e.Data.SessionID], r.present[e.Data.SessionID] = true, true
		case "session.left":
			good = good && r.present[e.Data.SessionID]
			delete(r.present, e.Data.SessionID)
		case "document.changed":
			// A killed process loses unsaved changes, so a change may start from an earlier
			// timestamp.
			good = good && e.Data.From <= r.upto && e.Data.To > e.Data.From
			r.upto = e.Data.To
		}
		if !good {
			t.Fatalf("%+v is inconsistent with the earlier events: %+v", e, r)
		}
	}
	if len(rooms) != 4 {
		t.Errorf("got events for %d rooms", len(rooms))
	}
}
