package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
	"github.com/weftsync/weft/room/webhook"
)

// application receives webhooks.
type application struct {
	*httptest.Server
	mu      sync.Mutex
	seen    map[string]bool
	lines   map[string][]string // by room
	upto    map[string]int64    // document timestamps
	last    map[string]int64    // sequence numbers
	authors map[string]string   // the clients that the last document.changed has named
}

func newApplication(t *testing.T) *application {
	a := &application{seen: map[string]bool{}, lines: map[string][]string{}, upto: map[string]int64{}, last: map[string]int64{}, authors: map[string]string{}}
	a.Server = httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var e struct {
			Type string
			Data struct {
				Room, ClientID, Cause string
				Sequence, From, To    int64
				Authors               []struct{ ClientID string }
				MoreAuthors           bool
			}
		}
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return // the sender has gone
		}
		if err := json.Unmarshal(body, &e); err != nil {
			t.Error(err)
		}
		a.mu.Lock()
		defer a.mu.Unlock()
		id, d := r.Header.Get("webhook-id"), e.Data
		if a.seen[id] {
			return
		}
		a.seen[id] = true
		if d.Sequence <= a.last[d.Room] {
			t.Errorf("%s of %s has sequence %d after %d", e.Type, d.Room, d.Sequence, a.last[d.Room])
		}
		a.last[d.Room] = d.Sequence
		if e.Type == "document.changed" {
			if d.From != a.upto[d.Room] || d.To <= d.From {
				t.Errorf("%s has changed from %d to %d, after %d", d.Room, d.From, d.To, a.upto[d.Room])
			}
			a.upto[d.Room], a.authors[d.Room] = d.To, fmt.Sprint(d.Authors, d.MoreAuthors)
			return
		}
		a.lines[d.Room] = append(a.lines[d.Room], strings.TrimSpace(strings.Join([]string{e.Type, d.ClientID, d.Cause}, " ")))
	}))
	t.Cleanup(a.Close)
	return a
}

func (a *application) sender(t *testing.T) *webhook.Sender {
	t.Helper()
	s, err := webhook.NewSender(webhook.Config{AllowPrivate: true})
	if err != nil {
		t.Fatal(err)
	}
	s.SetEndpoints([]webhook.Endpoint{{URL: a.URL, Secret: "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSwMfKQ9r8GKYqr"}})
	return s
}

// expectEvents waits until the application has received the wanted events for a room, and
// document changes up to timestamp.
func (a *application) expectEvents(t *testing.T, id string, timestamp int64, want ...string) {
	t.Helper()
	var got string
	var upto int64
	ctx, cancel := context.WithTimeout(t.Context(), poll.Timeout)
	defer cancel()
	if poll.Wait(ctx, func() bool {
		a.mu.Lock()
		defer a.mu.Unlock()
		// A node crashed by a test may still manage to report that its sockets closed.
		got, upto = strings.ReplaceAll(strings.Join(a.lines[id], "\n"), "drained", "node_died"), a.upto[id]
		return got == strings.Join(want, "\n") && upto == timestamp
	}) != nil {
		t.Fatalf("events for %s, up to timestamp %d (want %d):\n%s\nwant:\n%s", id, upto, timestamp, got, strings.Join(want, "\n"))
	}
}

// The application receives every event once and in order, no matter which node owns the room or
// dies.
func TestClusterWebhooks(t *testing.T) {
	t.Parallel()
	app, addr := newApplication(t), clustertest.StartRealRedis(t)
	node := func(name string) *Node {
		return startNode(t, addr, func(c *Config) {
			c.NodeName, c.Webhooks, c.NoticeInterval = name, app.sender(t), 50*time.Millisecond
		})
	}
	a, b := node("a"), node("b")
	const rooms = 12 // some are b's
	var last [rooms]int64
	for n := range rooms {
		id := fmt.Sprint("room", n)
		ada, ben, cleo := visit(t, a, id, "ada"), visit(t, b, id, "ben"), visit(t, b, id, "cleo")
		ada.drawn("k1")
		ben.drawn("k2")
		last[n] = int64(ben.ackOf("k2"))
		cleo.session.Leave()
	}
	for n := range rooms {
		app.expectEvents(t, fmt.Sprint("room", n), last[n], "room.created", "room.occupied", "session.joined ada", "session.joined ben", "session.joined cleo", "session.left cleo closed")
	}
	crash(b)
	for n := range rooms {
		app.expectEvents(t, fmt.Sprint("room", n), last[n], "room.created", "room.occupied", "session.joined ada", "session.joined ben", "session.joined cleo", "session.left cleo closed", "session.left ben node_died")
	}
	c := node("c")
	list, err := c.Sessions(t.Context(), "room0")
	if err != nil || len(list) != 1 {
		t.Fatalf("%+v: %v", list, err)
	}
	if err := c.Disconnect(t.Context(), "room0", list[0].ID, protocol.CloseNormal); err != nil {
		t.Error(err)
	}
	if _, err := c.Write(t.Context(), "room0", room.Write{Patches: []byte(`[{}]`)}); err != nil {
		t.Error(err)
	}
	app.expectEvents(t, "room0", last[0]+1, "room.created", "room.occupied", "session.joined ada", "session.joined ben", "session.joined cleo", "session.left cleo closed", "session.left ben node_died", "session.left ada kicked", "room.vacated")
	if len(a.WebhookQueues()) != replog.Partitions {
		t.Error("not all partitions have a queue")
	}
}

// The owner dies when a change is checkpointed and trimmed from the log, but its webhook is not yet
// sent.
func TestWebhooksOutliveTheOwner(t *testing.T) {
	t.Parallel()
	app, addr := newApplication(t), clustertest.StartRealRedis(t)
	node := func(name string) *Node {
		return startNode(t, addr, func(c *Config) {
			c.NodeName, c.Webhooks, c.NoticeInterval, c.SaveInterval = name, app.sender(t), 300*time.Millisecond, 50*time.Millisecond
		})
	}
	a := node("a")
	w := visit(t, a, "r", "ada")
	w.drawn("one")
	app.expectEvents(t, "r", int64(w.ackOf("one")), "room.created", "room.occupied", "session.joined ada")
	w.drawn("two")
	poll.Until(t, "a checkpoint", func() bool {
		n, err := a.current.Load().Control.XLen(t.Context(), a.current.Load().Keys.Log(replog.PartitionOf("r"))).Result()
		return err == nil && n == 0
	})
	crash(a)
	node("b")
	app.expectEvents(t, "r", int64(w.ackOf("two")), "room.created", "room.occupied", "session.joined ada", "session.left ada node_died", "room.vacated")
	app.mu.Lock()
	defer app.mu.Unlock()
	if got := app.authors["r"]; got != "[{ada}] false" {
		t.Errorf("the next owner has named %s", got)
	}
}

// Events queued by any node are sent as promptly as those queued by the owner.
func TestWebhooksOfOtherNodes(t *testing.T) {
	t.Parallel()
	app, ctx := newApplication(t), t.Context()
	sender := app.sender(t)
	sends := func(c *Config) { c.Webhooks = sender }
	a, b, _ := pair(t, clustertest.StartRealRedis(t), sends, sends)
	ofA, ofB := roomOf(a), roomOf(b)
	rooms := []struct {
		id               string
		refuses, replays *Node
	}{{ofA, b, b}, {ofB, a, a}, {roomOf(a, ofA), b, a}, {roomOf(b, ofB), a, b}}
	for _, r := range rooms {
		// Only one refusal: the owner might report two separately, the second a second later.
		check(t, r.refuses.Refused(ctx, r.id, webhook.Refusals{Count: 1, Client: "dan"}))
	}
	for _, r := range rooms {
		app.expectEvents(t, r.id, 0, "session.refused dan")
		p := replog.PartitionOf(r.id)
		// Each queue is also polled twice a minute, so the arrival alone does not show that its owner was told.
		told := blockCommands(func(cmd redis.Cmder) bool { return takesWakeUps(cmd) && slices.Contains(cmd.Args(), any(p)) })
		told.release()
		a.clients.Storing.AddHook(told)
		b.clients.Storing.AddHook(told)

		given := webhook.Parked{State: webhook.Failed, Next: time.Now().Add(time.Hour), Event: webhook.Event{
			Room: r.id, Notice: room.Notice{Kind: room.SessionLeft, Session: &room.SessionInfo{Client: "ada"}, Sequence: meta.Clock(time.Now()) + 1_000_000},
		}}
		check(t, a.WebhookQueues()[p].Park(ctx, (&webhook.Endpoint{URL: app.URL}).Name(), given))
		desk := webhook.Desk{Sender: sender, Queues: r.replays.WebhookQueues}
		if tried, err := desk.Replay(ctx, webhook.Which{}); tried != 1 || err != nil {
			t.Fatalf("%d were retried: %v", tried, err)
		}
		poll.Receive(t, "the owner to be told", told.reached)
		poll.Within(t, 25*time.Second, "the event, ahead of the next poll", func() bool {
			app.mu.Lock()
			defer app.mu.Unlock()
			return len(app.lines[r.id]) > 1
		})
		app.expectEvents(t, r.id, 0, "session.refused dan", "session.left ada")
	}
}

func takesWakeUps(cmd redis.Cmder) bool {
	return cmd.Name() == "srem" && cmd.Args()[1] == backendKeys.HooksWoken()
}

func TestRefusalIsReportedAfterALostReply(t *testing.T) {
	t.Parallel()
	app, r := newApplication(t), clustertest.StartRollbackRedis(t)
	n := startNode(t, r.Addr, func(c *Config) { c.Webhooks = app.sender(t) })
	check(t, n.Refused(t.Context(), "first", webhook.Refusals{Count: 1, Client: "dan"}))
	app.expectEvents(t, "first", 0, "session.refused dan")

	lost := blockCommands(func(cmd redis.Cmder) bool { return takesWakeUps(cmd) && r.Do(t.Context(), cmd.Args()...).Err() == nil })
	lost.refused = io.EOF
	n.clients.Storing.AddHook(lost)
	for _, id := range []string{"second", "third"} { // a new owner looks at every queue once, and may find the second so
		check(t, n.Refused(t.Context(), id, webhook.Refusals{Count: 1, Client: "dan"}))
		app.expectEvents(t, id, 0, "session.refused dan")
	}
}
