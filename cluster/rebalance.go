package cluster

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/weftsync/weft/cluster/internal/gossip"
	"github.com/weftsync/weft/internal/driver"
)

// Sockets stay where the load balancer put them, so a node added later has few. Every node gossips
// its socket count. A node well above the mean closes some sockets, and those clients reconnect to
// any node.

const (
	// maxRatioToMean is the multiple of the mean above which a node has too many sockets. It must stay above the
	// hash-balance-factor of the shipped HAProxy, which would otherwise send the closed sockets straight back.
	maxRatioToMean = 1.25
	// maxRebalanceFraction is the largest fraction of its sockets a node closes per minute. With fewer
	// than 100 sockets, that is one every few minutes.
	maxRebalanceFraction = 0.01
	// rebalanceSettleTime is how long membership must be stable before rebalancing. New nodes get
	// clients anyway, and counts may still be in flight.
	rebalanceSettleTime = 10 * time.Second

	balanceInterval = time.Second
	// minAnnounceInterval limits how often a new count is gossiped. The change must reach both the
	// fraction minAnnounceFraction and minAnnounceSockets sockets; see isSignificantChange.
	minAnnounceInterval = 3 * time.Second
	minAnnounceFraction = 0.02
	minAnnounceSockets  = 10
	// maxAnnounceDelay is when a smaller change is gossiped too. Counts that stayed too low would lower the mean for good,
	// and a node that has no more than its share would keep closing sockets.
	maxAnnounceDelay = 20 * time.Second
)

// socketsToMove returns how many sockets a node should close in the next minute so that other nodes get
// their share. self is the node's incarnation and sockets its count. members lists all nodes as
// gossiped, and settled is how long they have been unchanged. The result is 0 while any node is
// joining, leaving or not reporting a count, and never takes the node below the mean.
func socketsToMove(self string, sockets int64, members []gossip.Member, settled time.Duration) int64 {
	sum, nodes := sockets, int64(1)
	for _, m := range gossip.NewestOf(members) {
		if shown := m.DisplayState(); shown == driver.NodeCordoned || shown == driver.NodeDrained || m.About.NoKeys { // takes no clients, possibly for a long time
			if m.Incarnation == self {
				return 0
			}
			continue
		}
		if m.State != gossip.Ready || m.Sockets < 0 {
			return 0
		}
		if m.Incarnation != self {
			sum += m.Sockets
			nodes++
		}
	}
	mean := float64(sum) / float64(nodes)
	if settled < rebalanceSettleTime || float64(sockets) <= maxRatioToMean*mean {
		return 0
	}
	limit := max(1, int64(maxRebalanceFraction*float64(sockets)))
	return min(limit, sockets-int64(math.Ceil(mean)))
}

// balancer gossips a node's socket count and closes excess sockets.
type balancer struct {
	self           string // incarnation
	move           bool   // if false, only gossip the count
	sockets        func() int64
	members        func() []gossip.Member
	publish        func(sockets int64) error // gossips the count
	close          func(n int)               // closes n random sockets
	announceCounts func()                    // gossips the node's other counts

	announced   int64
	announcedAt time.Time
	known       []string // the nodes, with their states
	since       time.Time
	due         float64 // sockets
	lastTick    time.Time
}

func newBalancer(i *incarnation) *balancer {
	return &balancer{
		self: i.ID, move: i.config.Rebalance, sockets: i.edge.Sessions, members: i.members,
		publish: i.gossip.SetSockets, close: i.edge.CloseSome, announceCounts: newCountAnnouncer(i).announce,
	}
}

// run announces and rebalances until ctx ends.
func (b *balancer) run(ctx context.Context) {
	b.lastTick, b.since = time.Now(), time.Now()
	tick := time.NewTicker(balanceInterval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		sockets := b.sockets()
		b.announce(sockets)
		b.announceCounts()
		if b.move {
			b.rebalance(sockets)
		}
	}
}

// announce gossips the count if it has changed, and sooner if it has changed significantly.
func (b *balancer) announce(sockets int64) {
	pause := maxAnnounceDelay
	if isSignificantChange(sockets, b.announced) {
		pause = minAnnounceInterval
	}
	if sockets == b.announced || time.Since(b.announcedAt) < pause {
		return
	}
	b.announcedAt = time.Now()
	if b.publish(sockets) == nil { // on failure, the next full sync or announce sends it
		b.announced = sockets
	}
}

// isSignificantChange reports whether a count has changed enough to be gossiped.
func isSignificantChange(now, before int64) bool {
	change := math.Abs(float64(now - before))
	return change > 0 && (change >= max(minAnnounceSockets, minAnnounceFraction*float64(before)) || before < minAnnounceSockets || now == 0)
}

// rebalance closes the sockets that are due.
func (b *balancer) rebalance(sockets int64) {
	now := time.Now()
	elapsed := min(now.Sub(b.lastTick), 2*balanceInterval) // do not catch up after a pause
	b.lastTick = now
	members := b.members()
	var known []string
	for _, m := range members {
		known = append(known, fmt.Sprint(m.Incarnation, " ", m.State, " ", m.Requested))
	}
	slices.SortFunc(known, cmp.Compare[string])
	if !slices.Equal(known, b.known) {
		b.known, b.since = known, now
	}
	move := socketsToMove(b.self, sockets, members, now.Sub(b.since))
	if move == 0 {
		b.due = 0
		return
	}
	b.due += min(float64(move), maxRebalanceFraction*float64(sockets)) * elapsed.Minutes()
	if n := int(b.due); n > 0 {
		b.due -= float64(n)
		b.close(n)
	}
}
