package main

import (
	"fmt"
	"time"
)

// measureFanOut measures how much a room's owner writes to Redis per patch, with few and with many viewers.
func measureFanOut(c *cluster, out *table) {
	const every = 50 * time.Millisecond // patch interval of the only writer
	owner := c.node(0)
	emitted := func() float64 { return c.metrics(owner)["weft_cluster_emitted_total"] }
	for _, count := range []int{len(c.Nodes), 1000} {
		room := c.newRoomAt(owner)
		group := c.connect(append([]placement{{room, c.node(1)}}, c.spread(room, count)...))
		load, viewers := traffic{group[:1], documentPatch, every}, group[1:]
		sampleTraffic(c, load, viewers, warmUp)

		receivedBefore, emittedBefore := viewers.received(), emitted()
		s := sampleTraffic(c, load, viewers, c.duration)
		entries := (emitted() - emittedBefore) / s.sent / float64(len(c.Nodes)-1)
		reached := float64(viewers.received()-receivedBefore) / s.sent
		group.leave()

		out.value(fmt.Sprintf("entries per patch and other node, %d viewers", count), fmt.Sprintf("%.2f", entries), newTarget("≤ 1", entries <= 1.05),
			fmt.Sprintf("1 room, 1 writer × %d/s, viewers spread over three nodes; each patch reached %.1f of them; Redis CPU per patch %.0f µs",
				time.Second/every, reached, 1e6*s.redisCPU/s.sent))
		out.times(fmt.Sprintf("ack with %d viewers", count), latencies{s.acks}, 0, 0, "the same run; the writer is not at the owner")
	}
}
