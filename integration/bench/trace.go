package main

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"os"
	"time"

	"github.com/weftsync/weft/integration/local"
	"github.com/weftsync/weft/integration/replay"
)

const traceRooms = 60

// traceWork replays the editor's recording. Its users run in this process.
var traceWork = work{
	name: "trace", title: fmt.Sprintf("the editor's trace: %d rooms × %d users on the 500-shape board", traceRooms, replay.RoomSize),
	measures: []measureOf{
		{"server CPU per frame", "µs", func(r Report) float64 { return 1e6 * r.Server.CPUSeconds / float64(r.Frames) }},
		{"active users per core", "", func(r Report) float64 { return float64(r.Connected) * r.Seconds / r.Server.CPUSeconds }},
		{"server CPU per user, for a join and the whole trace", "ms", func(r Report) float64 { return 1000 * r.VisitCPUSeconds / float64(r.Connected) }},
		share, p50, p99,
		{"edits p50", "ms", func(r Report) float64 { return r.Edits.P50 }},
		{"edits p99", "ms", func(r Report) float64 { return r.Edits.P99 }},
		{"cursors p50", "ms", func(r Report) float64 { return r.Cursors.P50 }},
		{"cursors p99", "ms", func(r Report) float64 { return r.Cursors.P99 }},
	},
}

// replayTrace runs traceWork, and reports as `weft load --json` does.
func replayTrace(ctx context.Context, o options, server *running) (output, error) {
	var used, own []time.Duration
	before := local.CPUTime(os.Getpid())
	r, err := replay.Run(ctx, replay.Config{
		Servers: []string{server.url}, Token: token, Rooms: traceRooms, Duration: o.duration,
		Mark: func() { used, own = append(used, server.used()), append(own, local.CPUTime(os.Getpid())) },
	})
	if err != nil {
		return output{}, err
	}
	// The first mark covers the joins and the warm-up. The rest goes at the measured rate.
	visit := used[0].Seconds() + (used[1]-used[0]).Seconds()*r.AfterWarmUp.Seconds()/o.duration.Seconds()
	text, err := json.Marshal(Report{
		Connected: traceRooms * replay.RoomSize, Seconds: o.duration.Seconds(), Frames: r.Frames, DeliveredShare: r.Delivered,
		VisitCPUSeconds: visit,
		Delivery:        latencyOf(r.All()), Edits: latencyOf(r.Edits), Cursors: latencyOf(r.Cursors),
		Server: ServerUse{CPUSeconds: (used[1] - used[0]).Seconds()}, LoadCPUSeconds: (own[1] - own[0]).Seconds(),
	})
	return output{text, local.CPUTime(os.Getpid()) - before}, err
}

func latencyOf(sorted []time.Duration) Latency {
	n := len(sorted)
	if n == 0 {
		return Latency{}
	}
	return Latency{Count: int64(n), P50: 1000 * sorted[n/2].Seconds(), P99: 1000 * sorted[n*99/100].Seconds()}
}

// token returns a JWT that both servers accept.
func token(room string) string {
	encode := base64.RawURLEncoding.EncodeToString
	claims := fmt.Appendf(nil, `{"roomId":%q,"sub":"user of %[1]s","canWrite":true,"exp":%d}`, room, time.Now().Add(2*time.Hour).Unix())
	text := encode([]byte(`{"alg":"HS256","typ":"JWT"}`)) + "." + encode(claims)
	mac := hmac.New(sha256.New, []byte(secret))
	mac.Write([]byte(text))
	return text + "." + encode(mac.Sum(nil))
}
