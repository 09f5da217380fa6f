package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/cluster/internal/gossip"
	"github.com/weftsync/weft/internal/driver"
)

// ready returns ready members named 0.1, 1.1 and so on, with the given socket counts.
func ready(sockets ...int64) (list []gossip.Member) {
	for n, s := range sockets {
		list = append(list, gossip.Member{Name: fmt.Sprint(n), Incarnation: fmt.Sprintf("%d.1", n), State: gossip.Ready, Sockets: s})
	}
	return list
}

func TestSocketsToMove(t *testing.T) {
	with := func(list []gossip.Member, change func(*gossip.Member)) []gossip.Member {
		change(&list[len(list)-1])
		return list
	}
	holding := func(s driver.NodeState) func(*gossip.Member) {
		return func(m *gossip.Member) { m.State, m.Requested = gossip.Draining, s }
	}
	long := time.Hour
	for _, c := range []struct {
		name    string
		sockets int64
		members []gossip.Member
		settled time.Duration
		want    int64
	}{
		{"alone", 1000, ready(1000), long, 0},
		{"even", 1000, ready(1000, 1000, 1000), long, 0},
		{"a little more", 1240, ready(1240, 1000, 760), long, 0},
		{"too many", 1260, ready(1260, 1000, 740), long, 12},
		{"too few", 740, ready(740, 1000, 1260), long, 0},
		{"a new node", 3000, ready(3000, 3000, 3000, 0), long, 30},
		{"its own count is the newer one", 1260, ready(99, 1000, 740), long, 12},
		{"few, but too many", 30, ready(30, 0), long, 1},
		{"three", 3, ready(3, 0), long, 1},
		{"two", 2, ready(2, 0), long, 1},
		{"one cannot be shared", 1, ready(1, 0), long, 0},
		{"not below the mean", 4, ready(4, 3, 1, 1), long, 1},
		{"nobody has any", 0, ready(0, 0), long, 0},
		{"a node just joined", 3000, ready(3000, 0), 9 * time.Second, 0},
		{"a node drains", 3000, with(ready(3000, 0, 0), func(m *gossip.Member) { m.State = gossip.Draining }), long, 0},
		{"a node drains on request", 3000, with(ready(3000, 0, 0), holding(driver.NodeDraining)), long, 0},
		{"a node is drained", 3000, with(ready(3000, 0, 0), holding(driver.NodeDrained)), long, 30},
		{"a node is cordoned", 3000, with(ready(3000, 3000, 0), holding(driver.NodeCordoned)), long, 0},
		{"a node has no keys", 3000, with(ready(3000, 3000, 0), func(m *gossip.Member) { m.About.NoKeys = true }), long, 0},
		{"a node joins", 3000, with(ready(3000, 0, 0), func(m *gossip.Member) { m.State = gossip.Joining }), long, 0},
		{"a node reports no count", 3000, with(ready(3000, 0, 0), func(m *gossip.Member) { m.Sockets = -1 }), long, 0},
		{"an old incarnation is ignored", 1500, with(ready(1500, 1500, 9999), func(m *gossip.Member) { m.Name, m.Incarnation = "1", "1.0" }), long, 0},
	} {
		if got := socketsToMove("0.1", c.sockets, c.members, c.settled); got != c.want {
			t.Errorf("%s: %d, want %d", c.name, got, c.want)
		}
	}
}

// Three equally loaded nodes slowly give a new fourth node its share, then stop.
func TestRebalancing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		now := []int64{4000, 4000, 4000, 0} // actual socket counts
		gossiped := []int64{0, 0, 0, 0}     // gossiped counts
		announcements := 0
		peak := 0 // closed by a node within a second
		closed, minute := 0, 0
		var all []*balancer
		for n := range now {
			all = append(all, &balancer{
				announceCounts: func() {},
				self:           fmt.Sprintf("%d.1", n), move: true,
				sockets: func() int64 { return now[n] },
				members: func() []gossip.Member { return ready(gossiped...) },
				publish: func(sockets int64) error {
					if announcements++; announcements%10 == 0 {
						return errors.New("nobody heard it")
					}
					gossiped[n] = sockets
					return nil
				},
				close: func(k int) {
					now[n] -= int64(k)
					now[3] += int64(k) // the load balancer prefers the least loaded node
					peak = max(peak, k)
					closed += k
				},
			})
		}
		// The nodes take turns, so that they need no locks.
		for _, b := range all {
			b.lastTick, b.since = time.Now(), time.Now()
		}
		tickAll := func() {
			time.Sleep(balanceInterval)
			for n, b := range all {
				b.announce(now[n])
				b.rebalance(now[n])
			}
		}
		for range 10 {
			tickAll()
		}
		if closed > 0 {
			t.Errorf("%d sockets were closed before the nodes had settled", closed)
		}
		for range 60 {
			tickAll()
		}
		if minute = closed; minute < 100 || minute > 3*40 {
			t.Errorf("%d sockets were closed in a minute, of 12000 on three nodes", minute)
		}
		for range 60 * 60 {
			tickAll()
		}
		for n, have := range now {
			if have > 3800 || n < 3 && have < 3000 {
				t.Errorf("node %d has %d sockets in the end", n, have)
			}
		}
		before := closed
		for range 10 * 60 {
			tickAll()
		}
		if closed != before || peak > 1 {
			t.Errorf("closing did not stop: %d more, %d in one second", closed-before, peak)
		}

		// The loop does the same, and ends.
		all[0].sockets = func() int64 { return 50_000 }
		ended := make(chan struct{})
		go func() { defer close(ended); all[0].run(ctx) }()
		time.Sleep(2 * time.Minute)
		cancel()
		<-ended
		if closed == before || gossiped[0] != 50_000 {
			t.Errorf("the loop announced %d sockets and closed %d", gossiped[0], closed-before)
		}
	})
}

// A node with few sockets closes no larger share of them than others do.
func TestFewSocketsMoveSlowly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		closed := 0
		b := &balancer{self: "0.1", members: func() []gossip.Member { return ready(30, 0) }, close: func(n int) { closed += n }, lastTick: time.Now()}
		for range 100 * time.Minute / balanceInterval {
			time.Sleep(balanceInterval)
			b.rebalance(30)
		}
		if closed < 25 || closed > 30 {
			t.Errorf("%d sockets were closed in 100 minutes, which is not 1 %% of 30 a minute", closed)
		}
	})
}

// A balancer that hashes sends a closed socket back to its node, unless that has more than the factor allows.
func TestShippedHAProxyCausesNoRebalancing(t *testing.T) {
	for _, file := range []string{"../docs/examples/balancers/haproxy.cfg", "../compose.yaml"} {
		text, err := os.ReadFile(file)
		check(t, err)
		found := regexp.MustCompile(`hash-balance-factor (\d+)`).FindSubmatch(text)
		if found == nil {
			t.Fatalf("%s lets one node have all sockets of a room", file)
		}
		percent, err := strconv.ParseInt(string(found[1]), 10, 64)
		check(t, err)
		for total := int64(100); total < 10_000; total++ {
			peak := (total*percent + 299) / 300 // of three nodes, rounded up
			members := ready(peak, peak, total-2*peak)
			if n := socketsToMove("0.1", peak, members, time.Hour); n > 0 {
				t.Fatalf("%s gives a node %d of %d sockets, and it closes %d a minute", file, peak, total, n)
			}
		}
	}
}

func TestSmallChangeOfACountIsGossipedLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var got []int64
		b := &balancer{publish: func(n int64) error { got = append(got, n); return nil }}
		b.announce(111)
		for range 10 * maxAnnounceDelay / balanceInterval {
			time.Sleep(balanceInterval)
			b.announce(120)
		}
		if !slices.Equal(got, []int64{111, 120}) {
			t.Errorf("announced %v", got)
		}
	})
}

// Small changes are not gossiped at once, and announcements are rate-limited.
func TestSocketCountsAreGossiped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var got []int64
		b := &balancer{publish: func(n int64) error { got = append(got, n); return nil }}
		for _, n := range []int64{0, 1, 2, 1000, 1015, 1030, 1031, 0, 0} {
			b.announce(n)
			time.Sleep(minAnnounceInterval)
		}
		b.announce(500)
		b.announce(900) // too soon
		if want := fmt.Sprint([]int64{1, 2, 1000, 1030, 0, 500}); fmt.Sprint(got) != want {
			t.Errorf("announced %v, want %v", got, want)
		}
	})
}
