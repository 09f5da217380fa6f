package hookqueue

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/checkpoint"
	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/testutil/queuetest"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/webhook"
)

// owned is a partition with an owner.
type owned struct {
	*Queue
	db    redis.UniversalClient
	fence checkpoint.Fence
}

func newOwned(t *testing.T, db redis.UniversalClient) *owned {
	o := &owned{Queue: New(db, strings.ReplaceAll(t.Name(), "{", "")+":", 7), db: db}
	o.claim(t, 1)
	return o
}

func (o *owned) claim(t *testing.T, epoch uint64) {
	t.Helper()
	o.fence = checkpoint.Fence{Partition: 7, Epoch: epoch, Owner: fmt.Sprint("n", epoch), Chain: &checkpoint.Chain{}}
	if err := o.db.HSet(t.Context(), schema.Keys{Prefix: o.prefix}.Partition(7, "own"), "epoch", epoch, "owner", o.fence.Owner, "released", 0, "link", 0).Err(); err != nil {
		t.Fatal(err)
	}
}

func (o *owned) flush(t *testing.T, w *Writer) {
	t.Helper()
	if _, err := w.Flush(t.Context(), o.fence, time.Minute, 1<<20); err != nil {
		t.Fatal(err)
	}
}

// all returns the events in the queue.
func (o *owned) all(t *testing.T) (list []string) {
	t.Helper()
	events, _, err := o.Read(t.Context(), "", 1000)
	if err != nil {
		t.Fatal(err)
	}
	last := map[string]int64{}
	for _, e := range events {
		if e.Sequence <= last[e.Room] {
			t.Errorf("%s of %s has sequence %d after %d", e.Kind, e.Room, e.Sequence, last[e.Room])
		}
		last[e.Room] = e.Sequence
		list = append(list, fmt.Sprint(e.Room, " ", e.Kind, " ", e.To))
	}
	return list
}

func of(id string, sequence int64) webhook.Event {
	return webhook.Event{Room: id, Notice: room.Notice{Kind: room.DocumentChanged, Sequence: sequence, To: sequence % 100}}
}

func TestQueue(t *testing.T) {
	db := clustertest.Dial(t, clustertest.StartRealRedis(t))
	t.Run("Suite", func(t *testing.T) {
		queuetest.Run(t, func(t *testing.T) queuetest.Queue {
			o := newOwned(t, db)
			w := NewWriter(o.Queue, 0)
			return queuetest.Queue{Queue: o, Append: func(t *testing.T, e webhook.Event) {
				w.Put(e)
				o.flush(t, w)
			}}
		})
	})
	t.Run("Takeover", func(t *testing.T) { testTakeover(t, newOwned(t, db)) })
	t.Run("Refused", func(t *testing.T) { testRefused(t, newOwned(t, db)) })
	t.Run("Full", func(t *testing.T) { testFull(t, newOwned(t, db)) })
	t.Run("Bytes", func(t *testing.T) { testBytes(t, newOwned(t, db)) })
	t.Run("TrimParked", func(t *testing.T) { testTrimParked(t, newOwned(t, db)) })
	t.Run("ReplayedWhileListed", func(t *testing.T) { testReplayedWhileListed(t, newOwned(t, db)) })
}

// After a takeover, some of the new owner's events are already queued.
func testTakeover(t *testing.T, o *owned) {
	now := meta.Clock(time.Now())
	first, second := NewWriter(o.Queue, 0), NewWriter(o.Queue, 0)
	first.Put(of("a", now+1), of("b", now+1), of("a", now+2))
	o.flush(t, first)
	before := o.fence
	o.claim(t, 2)
	first.Put(of("a", now+3))
	if _, err := first.Flush(t.Context(), before, time.Minute, 1<<20); !checkpoint.IsFenced(err) {
		t.Errorf("write by a previous owner: %v", err)
	}
	// The rooms may come in a different order, because one of them may have been delayed.
	second.Put(of("b", now+1), of("b", now+2), of("a", now+2), of("a", now+3))
	o.flush(t, second)
	want := []string{}
	for _, x := range []string{"a 1", "b 1", "a 2", "b 2", "a 3"} {
		id, n, _ := strings.Cut(x, " ")
		var k int64
		fmt.Sscan(n, &k) // it is a number
		want = append(want, fmt.Sprint(id, " document.changed ", (now+k)%100))
	}
	if got := o.all(t); !slices.Equal(got, want) {
		t.Errorf("events = %q, want %q", got, want)
	}
}

// Refusals are not in any log. Their sequences must not suppress events that come from the log.
func testRefused(t *testing.T, o *owned) {
	w := NewWriter(o.Queue, 0)
	now := meta.Clock(time.Now())
	refuse := func(id, client string) {
		t.Helper()
		if noted, err := o.Refused(t.Context(), id, webhook.Refusals{Count: 2, Client: client}); !noted || err != nil {
			t.Fatal(noted, err)
		}
	}
	report := func(wantRetry bool) {
		t.Helper()
		if retry, dropped, err := o.ReportRefused(t.Context()); retry != wantRetry || dropped != 0 || err != nil {
			t.Fatal(retry, dropped, err)
		}
	}
	// second simulates a second passing for a room.
	second := func(id string) {
		t.Helper()
		key := o.key("refusals")
		text, err := o.db.HGet(t.Context(), key, id).Result()
		var count, at int64
		if _, err := fmt.Sscan(text, &count, &at); err != nil {
			t.Fatal(err)
		}
		_, rest, _ := strings.Cut(text, fmt.Sprint(at))
		if err == nil {
			err = o.db.HSet(t.Context(), key, id, fmt.Sprint(count, " ", at-100_000, rest)).Err()
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	report(false)
	w.Put(of("a", now))
	o.flush(t, w)
	refuse("a", "x")
	refuse("a", `"sequence":0 "count":0 "at":0`)
	refuse("new %1 \u2028", "é\n")
	report(true)
	refuse("a", "y")
	report(true)
	second("a")
	report(true)
	w.Put(of("a", now+100), of("new %1 \u2028", now+100))
	o.flush(t, w)
	o.all(t) // checks the sequences
	events, _, err := o.Read(t.Context(), "", 10)
	var got []string
	for _, e := range events {
		if e.Refused != nil {
			got = append(got, fmt.Sprintf("%s %q %d %q", e.Kind, e.Room, e.Refused.Count, e.Refused.Client))
			if e.At < now-100_000 || e.At > now+6_000_000 {
				t.Errorf("%s has time %d, now = %d", e.Room, e.At, now)
			}
		}
	}
	slices.Sort(got)
	want := []string{`session.refused "a" 2 "y"`, `session.refused "a" 4 "\"sequence\":0 \"count\":0 \"at\":0"`, `session.refused "new %1 \u2028" 2 "é\n"`}
	if err != nil || len(events) != 6 || !slices.Equal(got, want) {
		t.Errorf("%d events, among them %q: %v", len(events), got, err)
	}
	second("a")
	second("new %1 \u2028")
	report(false)
	if n, err := o.db.Exists(t.Context(), o.key("refusals")).Result(); n != 0 || err != nil {
		t.Errorf("rooms are still tracked after the refusals stopped: %v", err)
	}
}

func testFull(t *testing.T, o *owned) {
	w := NewWriter(o.Queue, 10)
	now, dropped := meta.Clock(time.Now()), 0
	for n := range int64(3 * appendBatchSize) {
		w.Put(of("a", now+n))
	}
	dropped, err := w.Flush(t.Context(), o.fence, 0, 1<<20)
	if got := o.all(t); err != nil || dropped != 3*appendBatchSize-10 || len(got) != 10 || len(w.events) != 0 {
		t.Errorf("%d were dropped, %d are left, and %d are remembered: %v", dropped, len(got), len(w.events), err)
	}
}

func testBytes(t *testing.T, o *owned) {
	w := NewWriter(o.Queue, 0)
	now, limit := meta.Clock(time.Now()), int64(100<<10)
	for n := range int64(500) {
		e := of("a", now+n)
		e.Session = &room.SessionInfo{Client: strings.Repeat("c", 3000)}
		w.Put(e)
	}
	dropped, err := w.Flush(t.Context(), o.fence, 0, limit)
	if got := o.all(t); err != nil || len(got) < 20 || len(got) > 34 || dropped != 500-len(got) {
		t.Errorf("%d were dropped, and %d of 3 KB are left in %d bytes: %v", dropped, len(got), limit, err)
	}
}

func testTrimParked(t *testing.T, o *owned) {
	ctx, now := t.Context(), time.Now()
	if _, err := o.Serve(ctx, []string{"a", "b"}); err != nil {
		t.Fatal(err)
	}
	var p webhook.Parked
	for n, state := range []webhook.State{webhook.Failed, webhook.Failed, webhook.Waiting, webhook.Waiting, webhook.Waiting} {
		p = webhook.Parked{Event: of("r", int64(n)), State: state, Next: now.Add(time.Duration(-n) * time.Hour), Error: strings.Repeat("e", 10_000)}
		if err := o.Park(ctx, "a", p); err != nil {
			t.Fatal(err)
		}
	}
	// Each of the two endpoints has space for ten events, and then for two.
	for _, step := range []struct{ bytes, dropped int }{{220_000, 0}, {50_000, 3}, {50_000, 0}} {
		if dropped, err := o.TrimParked(ctx, "a", p, int64(step.bytes)); dropped != step.dropped || err != nil {
			t.Fatalf("within %d bytes, %d were dropped, want %d: %v", step.bytes, dropped, step.dropped, err)
		}
	}
	left, _, err := o.Parked(ctx, "a", webhook.Waiting, 10)
	if err != nil || len(left) != 2 || left[0].Event.Sequence != 4 || left[1].Event.Sequence != 3 {
		t.Errorf("%d are left, want the two newest: %v", len(left), err)
	}
}

// An event is replayed after a reader has got the ids of the failed ones. As a failed event, it would count as expired.
func testReplayedWhileListed(t *testing.T, o *owned) {
	p := webhook.Parked{Event: of("r", 1), State: webhook.Waiting, Next: time.Now()}
	if err := o.Park(t.Context(), "a", p); err != nil {
		t.Fatal(err)
	}
	if err := o.db.ZAdd(t.Context(), o.key(string(webhook.Failed), "a"), redis.Z{Member: p.Event.ID()}).Err(); err != nil {
		t.Fatal(err)
	}
	if failed, _, err := o.Parked(t.Context(), "a", webhook.Failed, 10); len(failed) > 0 || err != nil {
		t.Errorf("listed as failed: %v, %v", failed, err)
	}
}

// Events that Redis loses in a rollback are written again.
func TestQueueDetectsRedisDataLoss(t *testing.T) {
	server := clustertest.StartRollbackRedis(t)
	o := newOwned(t, server.Client)
	w := NewWriter(o.Queue, 0)
	now := meta.Clock(time.Now())
	w.Put(of("a", now), of("b", now))
	o.flush(t, w)
	moment := server.Moment()
	w.Put(of("a", now+1))
	o.flush(t, w)
	server.RollBack(moment)
	w.Put(of("a", now+2))
	if _, err := w.Flush(context.Background(), o.fence, time.Minute, 1<<20); !checkpoint.IsRolledBack(err) {
		t.Fatalf("data loss in Redis was not detected: %v", err)
	}
	o.claim(t, 2) // equivalent to resuming the chain
	w.Rewind()
	o.flush(t, w)
	if got := o.all(t); len(got) != 4 {
		t.Errorf("events = %q", got)
	}
}
