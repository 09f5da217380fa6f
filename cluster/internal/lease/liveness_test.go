package lease

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/cluster/internal/liveness"
	"github.com/weftsync/weft/cluster/internal/redisx"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/observe/journal"
	"github.com/weftsync/weft/internal/testutil/poll"
)

// readingFeed feeds a node a reading every 100 ms. The leases start at 0 and end at the given times, in
// ms.
type readingFeed struct {
	l    *Liveness
	from time.Time
	at   time.Duration
}

// nopOwner is a no-op Owner and OutageLog.
type nopOwner struct{}

func (nopOwner) Verify(context.Context) error { return nil }
func (nopOwner) WakeUp()                      {}
func (nopOwner) WakeAll()                     {}
func (nopOwner) Failed(string, error)         {}
func (nopOwner) Recovered()                   {}

const ttl = 2 * time.Second

func config(t testing.TB, id string, control redis.UniversalClient) Config {
	return Config{
		ID: id, TTL: ttl, Control: control, Keys: schema.Keys{Prefix: "weft:"}, Logger: slog.New(slog.DiscardHandler),
		Journal: journal.New(id), Outages: nopOwner{}, Owner: nopOwner{}, Counts: new(Counts), End: func(error) {}, NotifyDead: func(string) {},
	}
}

func newReadingFeed(t *testing.T) *readingFeed {
	return &readingFeed{l: New(config(t, "a.1", nil)).Others, from: time.Now()}
}

func (x *readingFeed) feedReading(all, rolledBack bool, scores map[string]float64) {
	x.at += 100 * time.Millisecond
	now := x.from.Add(x.at)
	x.l.read(liveness.Reading{All: all, RolledBack: rolledBack, Scores: scores, Now: float64(x.at.Milliseconds()), At: now}, now)
}

func TestMissingLeaseExpiresAfterAGracePeriod(t *testing.T) {
	for name, gone := range map[string]map[string]float64{"over": {"b.1": 150}, "not there": {}} {
		t.Run(name, func(t *testing.T) {
			x := newReadingFeed(t)
			x.feedReading(true, false, map[string]float64{"b.1": 150})
			all := name == "not there"
			for range 4 {
				x.feedReading(all, false, gone)
				if x.l.Dead("b.1") {
					t.Fatalf("dead at %v", x.at)
				}
			}
			x.feedReading(all, false, gone)
			if !x.l.Dead("b.1") {
				t.Fatalf("alive at %v", x.at)
			}
			x.feedReading(true, false, map[string]float64{"b.1": 5000})
			if x.l.Dead("b.1") {
				t.Error("dead, though it has a lease again")
			}
		})
	}
}

func TestLeaseRenewedInTimeKeepsTheNodeAlive(t *testing.T) {
	x := newReadingFeed(t)
	x.feedReading(true, false, map[string]float64{"b.1": 150})
	for range 20 {
		x.feedReading(false, false, map[string]float64{"b.1": 150})
		x.feedReading(false, false, map[string]float64{"b.1": 150})
		x.feedReading(false, false, nil)
		if x.l.Dead("b.1") {
			t.Fatalf("dead at %v", x.at)
		}
	}
}

// An unknown node triggers a prompt read of all leases.
func TestUnknownNodeTriggersAFullRead(t *testing.T) {
	x := newReadingFeed(t)
	x.l.Watch("b.1")
	if unsure, absent := x.l.suspects(); !unsure || !absent {
		t.Error("it is not looked for")
	}
	for range 5 {
		x.feedReading(false, false, nil)
	}
	if x.l.Dead("b.1") {
		t.Error("dead, though it is only not among the leases that are over")
	}
	for range 5 {
		x.feedReading(true, false, nil)
	}
	if !x.l.Dead("b.1") {
		t.Error("alive without a lease")
	}
	if unsure, absent := x.l.suspects(); unsure || absent {
		t.Error("it is still looked for")
	}
}

// If Redis has lost this node's lease, other missing leases are ignored until their nodes have had
// time to renew.
func TestMissingLeasesAreIgnoredAfterARollback(t *testing.T) {
	for name, feedReading := range map[string]func(x *readingFeed){
		"its own lease":      func(x *readingFeed) { x.feedReading(true, true, nil) },
		"and was away":       func(x *readingFeed) { x.at += 1100 * time.Millisecond; x.feedReading(true, false, nil) },
		"and did not answer": func(x *readingFeed) { x.l.recordReadFailure() },
	} {
		t.Run(name, func(t *testing.T) {
			x := newReadingFeed(t)
			x.feedReading(true, false, map[string]float64{"b.1": 150})
			feedReading(x)
			from := x.at
			for x.at-from < 1900*time.Millisecond {
				x.feedReading(true, false, nil)
				if x.l.Dead("b.1") {
					t.Fatalf("dead after %v", x.at-from)
				}
			}
			for range 7 {
				x.feedReading(true, false, nil)
			}
			if !x.l.Dead("b.1") {
				t.Error("alive for ever")
			}
		})
	}
}

func TestTombstoneTakesEffectImmediately(t *testing.T) {
	x := newReadingFeed(t)
	x.feedReading(true, false, map[string]float64{"b.1": 5000})
	x.feedReading(false, false, map[string]float64{"!b.1": 150})
	if !x.l.Dead("b.1") || !x.l.Tombstoned("b.1") {
		t.Error("alive")
	}
}

// A full reading that is replaced before it is judged is repeated.
func TestReplacedFullReadingIsRepeated(t *testing.T) {
	l := newReadingFeed(t).l
	now := time.Now()
	l.seen(liveness.Reading{All: true, At: now})
	if _, absent := l.suspects(); absent {
		t.Error("once more, though it will be judged")
	}
	l.seen(liveness.Reading{RolledBack: true, At: now})
	l.seen(liveness.Reading{At: now})
	if _, absent := l.suspects(); !absent {
		t.Error("nobody looks again at all leases")
	}
	if s := <-l.readings; !s.RolledBack {
		t.Error("nobody hears that Redis has forgotten something")
	}
}

// renewing returns the lease of an otherwise idle node, in a real Redis.
func renewing(t testing.TB, addr, id string) *Lease {
	client := redisx.NewClient(&redis.UniversalOptions{Addrs: []string{addr}}, redisx.ClientControl, &redisx.OpenConns{})
	t.Cleanup(func() { client.Close() })
	return New(config(t, id, client))
}

func TestLeasesInRedis(t *testing.T) {
	r := clustertest.StartRollbackRedis(t)
	a, b := renewing(t, r.Addr, "a.1"), renewing(t, r.Addr, "b.1")
	renew := func(l *Lease) liveness.Reading {
		t.Helper()
		if err := l.Renew(t.Context()); err != nil {
			t.Fatal(err)
		}
		return <-l.Others.readings
	}
	if s := renew(a); !s.All || s.RolledBack || !a.Valid() {
		t.Errorf("the first look: %+v", s)
	}
	if s := renew(b); s.Scores["a.1"] < s.Now+1000 {
		t.Errorf("b sees %+v", s)
	}
	before := r.ZScore(t.Context(), "weft:leases", "a.1").Val()
	poll.Until(t, "the lease to end later", func() bool {
		renew(a)
		return r.ZScore(t.Context(), "weft:leases", "a.1").Val() > before
	})
	// Redis rolls back to before a's last renewals.
	if err := r.ZAdd(t.Context(), "weft:leases", redis.Z{Score: before - 1, Member: "a.1"}).Err(); err != nil {
		t.Fatal(err)
	}
	if s := renew(a); !s.RolledBack {
		t.Errorf("a does not notice that Redis has gone back: %+v", s)
	}
	if s := renew(a); s.RolledBack {
		t.Errorf("a goes on to think that Redis has gone back: %+v", s)
	}
	// A node with a valid lease is not declared dead without proof.
	if is, err := a.writeTombstone(t.Context(), "b.1", false); is || err != nil {
		t.Errorf("b, which lives: %v, %v", is, err)
	}
	if is, err := a.writeTombstone(t.Context(), "b.1", true); !is || err != nil {
		t.Errorf("b, which is dead: %v, %v", is, err)
	}
	if s := renew(a); s.Scores["!b.1"] == 0 {
		t.Errorf("a sees no tombstone: %+v", s)
	}
	if err := b.Renew(t.Context()); err == nil {
		t.Error("b renews a lease although it was taken for dead")
	}
	// A full Redis accepts renewals.
	if err := r.ConfigSet(t.Context(), "maxmemory", "1").Err(); err != nil {
		t.Fatal(err)
	}
	for range 3 {
		renew(a)
	}
	if err := r.ConfigSet(t.Context(), "maxmemory", "0").Err(); err != nil {
		t.Fatal(err)
	}
	// The number of tombstones is limited.
	for n := range maxTombstones + 20 {
		if _, err := a.writeTombstone(t.Context(), fmt.Sprint("x.", n), true); err != nil {
			t.Fatal(err)
		}
	}
	if n := r.ZCard(t.Context(), "weft:leases").Val(); n > maxTombstones+2 {
		t.Errorf("%d leases and tombstones", n)
	}
	if r.ZScore(t.Context(), "weft:leases", fmt.Sprint("!x.", maxTombstones+19)).Val() == 0 {
		t.Error("the last tombstone is not there")
	}
	if s := renew(a); s.RolledBack {
		t.Error("a's lease went with the tombstones")
	}
}

// A node is declared dead while paused, and Redis loses the tombstone before the node resumes.
func TestLostTombstoneIsRewritten(t *testing.T) {
	r := clustertest.StartRollbackRedis(t)
	a, b := renewing(t, r.Addr, "a.1"), renewing(t, r.Addr, "b.1")
	feedReading := func() {
		t.Helper()
		for range 6 { // one of them reads all leases
			if err := a.Renew(t.Context()); err != nil {
				t.Fatal(err)
			}
			a.Others.read(<-a.Others.readings, time.Now())
			a.Others.declareDead(t.Context())
		}
	}
	if err := b.Renew(t.Context()); err != nil {
		t.Fatal(err)
	}
	feedReading()
	moment := r.Moment()
	a.Others.prove("b.1")
	feedReading()
	if !a.Others.Tombstoned("b.1") {
		t.Fatal("b is not declared dead")
	}
	r.RollBack(moment)
	if err := b.Renew(t.Context()); err != nil {
		t.Fatal("Redis has not forgotten that b is dead: ", err)
	}
	feedReading()
	if err := b.Renew(t.Context()); !errors.Is(err, ErrDeclaredDead) {
		t.Errorf("b goes on though its sessions were sent off: %v", err)
	}
}

// BenchmarkLeases measures what a hundred idle nodes cost Redis, as a share of one core. For
// comparison, it also measures the same number of unsynchronized no-op commands.
func BenchmarkLeases(b *testing.B) {
	const nodes = 100
	r := clustertest.StartRollbackRedis(b)
	ping := func(ctx context.Context, n int, l *Lease) {
		every := ttl / 6 // as often as a lease is renewed
		time.Sleep(time.Duration(n) * every / nodes)
		for tick := time.NewTicker(every); ctx.Err() == nil; <-tick.C {
			_ = l.Control.Ping(ctx).Err()
		}
	}
	lease := func(ctx context.Context, _ int, l *Lease) {
		if err := l.Renew(ctx); err != nil {
			b.Error(err)
		}
		l.Run(ctx)
	}
	for _, do := range []struct {
		name string
		run  func(context.Context, int, *Lease)
	}{{"pings", ping}, {"leases", lease}} {
		b.Run(do.name, func(b *testing.B) {
			ctx, cancel := context.WithCancel(b.Context())
			var all sync.WaitGroup
			for n := range nodes {
				l := renewing(b, r.Addr, fmt.Sprintf("weft-7d9f8b6c5-%d.m3k2j4h5kabcdef", n))
				all.Go(func() { l.Others.Run(ctx, nil) })
				all.Go(func() { do.run(ctx, n, l) })
			}
			time.Sleep(ttl)
			before, began := cpuOf(b, r.Client), time.Now()
			for b.Loop() {
				time.Sleep(ttl)
			}
			b.ReportMetric(100*(cpuOf(b, r.Client)-before).Seconds()/time.Since(began).Seconds(), "%-of-a-core")
			b.ReportMetric(0, "ns/op")
			cancel()
			all.Wait()
		})
	}
}

// cpuOf returns the CPU time that Redis has used.
func cpuOf(b *testing.B, client *redis.Client) (used time.Duration) {
	text, err := client.Info(b.Context(), "cpu").Result()
	if err != nil {
		b.Fatal(err)
	}
	for name, value := range redisx.ParseInfo(text) {
		if name == "used_cpu_user" || name == "used_cpu_sys" {
			seconds, _ := strconv.ParseFloat(value, 64)
			used += time.Duration(seconds * float64(time.Second))
		}
	}
	return used
}
