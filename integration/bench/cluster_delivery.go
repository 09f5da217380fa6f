package main

import (
	"fmt"
	"time"
)

// measureDelivery measures the cost and latency of delivering an update to another client, in rooms
// whose clients are spread over all nodes.
func measureDelivery(c *cluster, out *table) {
	const (
		cpuTarget   = 100 // µs, all nodes plus Redis
		redisTarget = 15  // µs
	)
	var at []placement
	for n := range sharedRooms {
		at = append(at, c.spread(c.newRoomAt(c.node(n+1)), sharedClients)...)
	}
	rounds := sampleRounds(c, traffic{c.connect(at), documentPatch, sharedEvery}, nil)
	deliveries := collect(rounds, func(s sample) []time.Duration { return s.deliveries })
	allCPU := medianOf(rounds, func(s sample) float64 { return 1e6 * (s.redisCPU + s.nodesCPU) / float64(len(s.deliveries)) })
	redisCPU := medianOf(rounds, func(s sample) float64 { return 1e6 * s.redisCPU / float64(len(s.deliveries)) })
	appended := medianOf(rounds, func(s sample) float64 { return s.appended / s.sent })

	out.times("an update reaches the others", deliveries, 1600*time.Microsecond, 6*time.Millisecond, sharedConditions)
	out.times("the acks meanwhile", rounds.acks(), 0, 0, "the same run")
	out.value("CPU for each update that reaches somebody", fmt.Sprintf("%.0f µs", allCPU), atMostMicros(allCPU, cpuTarget),
		"the same run, nodes and Redis together")
	out.value("Redis's part of that", fmt.Sprintf("%.1f µs", redisCPU), atMostMicros(redisCPU, redisTarget), "the same run")
	out.value("append-only file for each edit", fmt.Sprintf("%.0f bytes", appended), noTarget,
		"the same run, checkpoints too; an edit is a message of 130 bytes")
	out.note("Redis for each of these patches, calls and time of the commands: %s", rounds.commands())
}
