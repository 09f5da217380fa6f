package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"time"

	"github.com/weftsync/weft/integration/local"
	"github.com/weftsync/weft/integration/replay"
)

const traceRooms = 60

// traceWorkload replays the editor's recording. Its users run in this process.
var traceWorkload = workload{
	name: "trace", title: fmt.Sprintf("the editor's trace: %d rooms × %d users on the 500-shape board", traceRooms, replay.RoomSize),
	metrics: []metric{
		{"server CPU per frame", "µs", func(r Report) float64 { return 1e6 * r.Server.CPUSeconds / float64(r.Frames) }},
		{"server CPU per user, for a join and the whole trace", "ms", func(r Report) float64 { return 1000 * r.VisitCPUSeconds / float64(r.Connected) }},
		deliveredShare, deliveryP50, deliveryP99,
		{"edits p50", "ms", func(r Report) float64 { return r.Edits.P50 }},
		{"edits p99", "ms", func(r Report) float64 { return r.Edits.P99 }},
		{"cursors p50", "ms", func(r Report) float64 { return r.Cursors.P50 }},
		{"cursors p99", "ms", func(r Report) float64 { return r.Cursors.P99 }},
	},
}

// replayOnNode runs traceWorkload, and reports as `weft load --json` does.
func replayOnNode(ctx context.Context, node *local.Node, duration time.Duration) ([]byte, error) {
	var used, own []time.Duration
	before := cpuTime(node.PID())
	r, err := replay.Run(ctx, replay.Config{
		Servers: []string{"ws://" + node.Addr + "/"}, Token: token, Rooms: traceRooms, Duration: duration,
		Mark: func() { used, own = append(used, cpuTime(node.PID())-before), append(own, cpuTime(os.Getpid())) },
	})
	if err != nil {
		return nil, err
	}
	// The first mark covers the joins and the warm-up. The rest goes at the measured rate.
	visit := used[0].Seconds() + (used[1]-used[0]).Seconds()*r.AfterWarmUp.Seconds()/duration.Seconds()
	return json.Marshal(Report{
		Connected: traceRooms * replay.RoomSize, Seconds: duration.Seconds(), Frames: r.Frames, DeliveredShare: r.Delivered,
		VisitCPUSeconds: visit,
		Delivery:        latencyOf(r.All()), Edits: latencyOf(r.Edits), Cursors: latencyOf(r.Cursors),
		Server: ServerUse{CPUSeconds: (used[1] - used[0]).Seconds()}, LoadCPUSeconds: (own[1] - own[0]).Seconds(),
	})
}

func latencyOf(times []time.Duration) Latency {
	return Latency{Count: int64(len(times)), P50: millis(percentile(times, 50)), P99: millis(percentile(times, 99))}
}
