package main

import (
	"fmt"
	"time"
)

// measureJoins measures the effect on other clients when ten clients join a large room at once
// through a node that does not own it.
func measureJoins(c *cluster, out *table) {
	const (
		megabytes  = 45
		joiners    = 10
		otherRooms = 20
		every      = 20 * time.Millisecond // per client in the other rooms
		addedP99   = 30 * time.Millisecond
	)
	large := c.newRoomAt(c.node(0))
	c.growRoom(placement{large, c.node(0)}, megabytes)
	var at []placement
	for n := range otherRooms {
		at = append(at, placement{c.newRoomAt(c.node(n)), c.node(n / 2)})
	}
	load := traffic{c.connect(at), documentPatch, every}
	c.sleep(quietAfter)

	var without, with, joins latencies
	var appended, moved []float64
	for range c.rounds {
		calm := sampleTraffic(c, load, nil, c.duration/2)
		without.add(calm.acks)
		var sent float64
		busy := c.usageDuring(func() {
			sent = c.sendDuring(load, func() { joins.add(timeJoins(c, placement{large, c.node(1)}, joiners)) })
		})
		with.add(load.writers.take().acks)
		// Assume that edits in other rooms cost the same as without the joins.
		kibPerJoin := func(calmBytes, busyBytes float64) float64 {
			return max(0, busyBytes-calmBytes/max(1, calm.sent)*sent) / joiners / 1024
		}
		appended = append(appended, kibPerJoin(calm.appended, busy.appended))
		moved = append(moved, kibPerJoin(calm.traffic, busy.traffic))
	}
	out.times("a join of a large room", joins, 0, 0, fmt.Sprintf("%d at once, of a room of %d MB, through another node than its owner", joiners, megabytes))
	out.times("acks in other rooms without that", without, 0, 0, fmt.Sprintf("%d rooms × %d patches/s", otherRooms, time.Second/every))
	out.times("acks in other rooms meanwhile", with, 0, without.percentile(99)+addedP99, "the same")
	const conditions = "the same, without what the edits elsewhere cost"
	written := percentile(appended, 50)
	out.value("what a join writes into the append-only file", fmt.Sprintf("%.0f KiB", written), newTarget("nothing of the room", written <= 100), conditions)
	out.value("what a join moves through Redis", fmt.Sprintf("%.0f KiB", percentile(moved, 50)), noTarget, conditions)
}

// timeJoins has several clients join a room concurrently and returns how long each took.
func timeJoins(c *cluster, at placement, count int) []time.Duration {
	times := make([]time.Duration, count)
	c.parallel(count, count, func(n int) {
		began := time.Now()
		joiner := c.join(at, fmt.Sprint("joiner", n))
		times[n] = time.Since(began)
		joiner.leave()
	})
	return times
}
