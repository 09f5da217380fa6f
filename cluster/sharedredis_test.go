package cluster

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/hookqueue"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/webhook"
)

var oneField = room.Write{Patches: []byte(`[{"n/Note":{"x":1}}]`)}

func TestBackendIsAdmittedBesideOtherData(t *testing.T) {
	s, ctx := newTestBackends(t), t.Context()
	n := s.node("a", idlesQuickly, waitsForever)
	_, err := n.Create(ctx, "idle", bulkRoom(t, 10<<10))
	check(t, err)
	s.awaitCold("idle")
	s.fill(n, 68)

	ctx, cancel := context.WithTimeout(ctx, poll.Timeout)
	defer cancel()
	_, err = n.Write(ctx, "idle", oneField)
	check(t, err)
	// Together, these rooms are twice as large as the space that is left to backends.
	document := bulkRoom(t, 256<<10)
	for i := range 20 {
		_, err := n.Create(ctx, fmt.Sprint("new", i), document)
		check(t, err)
	}
}

func TestRoomInUseStaysBesideOtherData(t *testing.T) {
	for _, percent := range []int64{53, 70, 80} {
		t.Run(fmt.Sprint(percent), func(t *testing.T) {
			s, ctx := newTestBackends(t), t.Context()
			n := s.node("a", idlesQuickly)
			w := visit(t, n, "board", "w")
			_, err := n.Restore(ctx, "board", room.Restore{Document: bulkRoom(t, 100<<10)})
			check(t, err)
			s.fill(n, percent)
			w.session.Leave()
			// A request fails at once only after the node has measured what Redis holds.
			_, err = n.Create(ctx, "too large", bulkRoom(t, 5<<20))
			if !errors.Is(err, driver.ErrRedisShort) {
				t.Fatalf("a room that does not fit: %v", err)
			}
			server := n.current.Load().Headroom.Of(ctx, 0)
			poll.Until(t, "no room to have to leave Redis", func() bool { return !server.Short() })

			cooled := n.stats.archive.Cooled.Load()
			for i := range 3 {
				editAndLeave(t, n, "board", fmt.Sprint("k", i, "/N"))
				s.awaitArchived("board", fmt.Sprint("k", i, "/N"))
				// A room that was only banned in goes cold at once, so the board has had its chance too.
				check(t, n.Moderate(ctx, fmt.Sprint("other", i), room.Measure{Subject: "troll", Ban: true}, poll.Timeout))
				s.awaitCold(fmt.Sprint("other", i))
			}
			if got := n.stats.archive.Cooled.Load() - cooled; !s.inRedis("board") || got > 3 || server.Short() {
				t.Errorf("rooms have gone cold %d times; the board is in Redis: %t", got, s.inRedis("board"))
			}
		})
	}
}

func TestImportCannotFillRedisWhileTheArchiveIsDown(t *testing.T) {
	s := newTestBackends(t)
	n := s.node("a", idlesQuickly, waitsForever)
	s.fill(n, 65)
	s.intercept(func(_ context.Context, _, op, key string, call func() error) error {
		if op == "put" && (strings.HasPrefix(key, "heads/") || strings.HasPrefix(key, "data/")) {
			return errors.New("the archive is full")
		}
		return call()
	})
	ctx, cancel := context.WithTimeout(t.Context(), poll.Timeout)
	defer cancel()
	document := bulkRoom(t, 256<<10)
	create := func(i int) error {
		_, err := n.Create(ctx, fmt.Sprint("r", i), document)
		return err
	}
	made := 0
	for ; create(made) == nil; made++ {
	}
	if ctx.Err() != nil || made == 0 || len(n.current.Load().Headroom.Full()) > 0 {
		t.Fatalf("after %d rooms: %v, %v", made, ctx.Err(), n.Troubles())
	}
	visit(t, n, "another customer's", "user").drawn("k/N")
	s.intercept(nil)
	poll.Until(t, "the import to go on", func() bool { return create(made) == nil })
}

func TestHealthNamesWebhooksThatFillRedis(t *testing.T) {
	s, ctx := newTestBackends(t), t.Context()
	n := s.node("a")
	event := strings.Repeat("x", 8<<10)
	for partition := range 4 {
		_, err := hookqueue.New(s.redis.Client, backendKeys.Prefix, partition).Serve(ctx, []string{"app"})
		check(t, err)
		for i := range 128 {
			check(t, errors.Join(
				s.redis.XAdd(ctx, &redis.XAddArgs{Stream: backendKeys.Hooks(partition), Values: []any{"e", event}}).Err(),
				s.redis.HSet(ctx, backendKeys.Hooks(partition, "parked", "app"), i, event).Err(),
			))
		}
	}
	setMaxMemory(t, s.redis.Client, s.usedMemory()*100/65)
	poll.Until(t, "a finding about the webhooks", func() bool {
		return slices.ContainsFunc(n.findings(ctx), func(f driver.Finding) bool {
			return strings.Contains(f.Cause, "undelivered webhooks, which take 10") && len(f.Advice) == 1
		})
	})
}

func TestParkedWebhooksGiveWayToEdits(t *testing.T) {
	s, ctx := newTestBackends(t), t.Context()
	app := &application{Server: httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadGateway) }))}
	t.Cleanup(app.Close)
	n := s.node("a", func(c *Config) { c.Webhooks = app.sender(t) })
	visit(t, n, "other", "user").drawn("k/N")
	queue, endpoint := n.webhookQueue(replog.PartitionOf("board")), (&webhook.Endpoint{URL: app.URL}).Name()
	park := func(sequence int, state webhook.State, next time.Time) {
		event := webhook.Event{Room: "board", Notice: room.Notice{Kind: room.DocumentChanged, Sequence: int64(sequence)}}
		check(t, queue.Park(ctx, endpoint, webhook.Parked{Event: event, State: state, Tries: 3, Next: next}))
	}
	count := func(state webhook.State) int {
		_, all, err := queue.Parked(ctx, endpoint, state, 1)
		check(t, err)
		return all
	}
	// failOnce makes the owner retry an event, and park it again.
	failOnce := func() {
		park(1000, webhook.Waiting, time.Now())
		check(t, queue.Wake(ctx))
		poll.Until(t, "the retry", func() bool {
			due, err := s.redis.ZCount(ctx, backendKeys.Hooks(replog.PartitionOf("board"), "waiting", endpoint), "0", fmt.Sprint(time.Now().UnixMilli())).Result()
			return err == nil && due == 0
		})
	}
	const failed = 300
	for i := range failed {
		park(i, webhook.Failed, time.Now().Add(time.Hour))
	}

	s.fill(n, 65)
	failOnce()
	if got := count(webhook.Failed); got != failed {
		t.Fatalf("%d of %d failed events are left in a Redis with space", got, failed)
	}
	s.makeScarce(n)
	failOnce()
	poll.Until(t, "the oldest events to be dropped", func() bool { return count(webhook.Failed) < failed })
	if count(webhook.Waiting) == 0 {
		t.Error("the newest event was dropped")
	}
}
