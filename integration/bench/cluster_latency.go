package main

import (
	"fmt"
	"slices"
	"time"
)

// measureLatency times acks at a total of 500 patches a second, with half of the clients connected to
// their room's owner. A standalone node gets the same load in turn.
func measureLatency(c *cluster, out *table) {
	const (
		rooms = 50
		every = 100 * time.Millisecond // one writer per room
	)
	standalone := c.startSingle(c.config.Weft)
	var atOwner, atOther, atSingle []placement
	for n := range rooms {
		room := c.newRoomAt(c.node(n))
		if n/len(c.Nodes)%2 == 0 {
			atOwner = append(atOwner, placement{room, c.node(n)})
		} else {
			atOther = append(atOther, placement{room, c.node(n + 1)})
		}
		atSingle = append(atSingle, placement{fmt.Sprint("room-", n), standalone})
	}
	clustered, singles := c.connect(slices.Concat(atOwner, atOther)), c.connect(atSingle)
	send := func(d time.Duration) {
		c.sendFor(traffic{clustered, documentPatch, every}, d)
		c.sendFor(traffic{singles, documentPatch, every}, d)
	}
	send(warmUp)
	slices.Concat(clustered, singles).take()

	var owner, other, single latencies
	for range c.rounds {
		send(c.duration)
		owner.add(clustered[:len(atOwner)].take().acks)
		other.add(clustered[len(atOwner):].take().acks)
		single.add(singles.take().acks)
	}
	load := fmt.Sprintf("%d rooms × %d patches/s, ", rooms, time.Second/every)
	out.times("ack through another node", other, 600*time.Microsecond, 3*time.Millisecond, load+"half of the writers not at their room's owner: these")
	out.times("ack at the owner", owner, 0, 0, "the same run: those at their room's owner")
	out.times("ack of a node without a cluster", single, 0, 0, load+"one node with the file store, in turn with the above")
	forwarding := other.percentile(50) - owner.percentile(50)
	out.value("what forwarding adds", formatMillis(forwarding), newTarget("p50 ≤ 300µs", forwarding <= 300*time.Microsecond), "difference of the first two p50")
	out.value("what the log adds", formatMillis(owner.percentile(50)-single.percentile(50)), noTarget, "difference of the second and third p50")
}

// measureLightRoom times deliveries in one lightly loaded room on a standalone node. `weft load` cannot
// resolve these times, because it sends and polls on a millisecond grid.
func measureLightRoom(c *cluster, out *table) {
	const (
		count = 50
		every = 200 * time.Millisecond
	)
	group := c.connect(slices.Repeat([]placement{{"light", c.startSingle(c.config.Weft)}}, count))
	var deliveries latencies
	for range c.rounds {
		c.sendFor(traffic{group, documentPatch, every}, c.duration)
		deliveries.add(group.take().deliveries)
	}
	out.times("an update reaches the others in a light room", deliveries, 1500*time.Microsecond, 0,
		fmt.Sprintf("%d clients × %d patches/s, one node with the file store", count, time.Second/every))
}
