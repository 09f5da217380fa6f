package cluster

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/lease"
	"github.com/weftsync/weft/cluster/internal/redishealth"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/observe/trace"
)

// A reader that traces a room registers it in Redis, which all nodes poll. Each node appends the
// frames it sees to a short stream and records how long it will keep tracing. The reader starts on
// the stream once all nodes have done so. Everything expires soon after the reader stops.

const (
	traceInterval   = 500 * time.Millisecond
	tracingTTL      = 5 * time.Second // after the last read
	traceStreamTTL  = time.Minute
	maxTraceEntries = 100 // in a room's stream
)

// traceLoop publishes the frames of traced rooms until ctx ends.
func (n *Node) traceLoop(ctx context.Context) {
	for {
		n.nextTraced = n.publishTraces(ctx, n.nextTraced)
		if !flow.Every(ctx, traceInterval, nil) {
			return
		}
	}
}

// publishTraces publishes the frames seen since the last call and returns the next frame number for
// each room.
func (n *Node) publishTraces(ctx context.Context, from map[string]int) (next map[string]int) {
	i := n.current.Load()
	now := i.Lease.Now() / 1000
	rooms, err := i.Control.ZRangeByScore(ctx, i.Keys.Tracing(), &redis.ZRangeBy{Min: strconv.FormatInt(now, 10), Max: "+inf", Count: trace.MaxRooms}).Result()
	if err != nil {
		return from // lease renewal reports Redis errors
	}
	pipe := i.Control.Pipeline()
	for _, id := range rooms {
		if n.config.env.Tracer.Look(id) {
			pipe.ZAdd(ctx, i.Keys.Traced(id), redis.Z{Score: float64(now + tracingTTL.Milliseconds()), Member: i.ID})
			pipe.PExpire(ctx, i.Keys.Traced(id), traceStreamTTL)
		}
	}
	next = map[string]int{}
	for _, id := range n.config.env.Tracer.Rooms() {
		var frames []trace.Frame
		if frames, next[id] = n.config.env.Tracer.Frames(id, from[id]); len(frames) == 0 {
			continue
		}
		for i := range frames {
			frames[i].Node = n.config.NodeName
		}
		text, err := json.Marshal(frames)
		if err != nil {
			panic(err) // only strings and numbers
		}
		pipe.XAdd(ctx, &redis.XAddArgs{Stream: i.Keys.Trace(id), MaxLen: maxTraceEntries, Values: []any{"f", text}})
		pipe.PExpire(ctx, i.Keys.Trace(id), traceStreamTTL)
	}
	_, _ = pipe.Exec(ctx) // on failure the reader sees a gap in time
	return next
}

// Trace is like the [room.Manager] method, for a room on any node. The first call returns once all
// nodes are recording frames. It can also return Redis errors and [driver.ErrNotObeyed].
func (n *Node) Trace(ctx context.Context, id, after string) (frames []trace.Frame, next string, err error) {
	i := n.current.Load()
	now := i.Lease.Now() / 1000
	pipe := i.Control.Pipeline()
	pipe.ZRemRangeByScore(ctx, i.Keys.Tracing(), "-inf", strconv.FormatInt(now, 10))
	pipe.ZAdd(ctx, i.Keys.Tracing(), redis.Z{Score: float64(now + tracingTTL.Milliseconds()), Member: id})
	rooms := pipe.ZCard(ctx, i.Keys.Tracing())
	if _, err := pipe.Exec(ctx); err != nil {
		return nil, after, redishealth.ExplainAt(ctx, n.config.Redis, err)
	}
	if after == "" {
		if rooms.Val() > trace.MaxRooms {
			_ = i.Control.ZRem(ctx, i.Keys.Tracing(), id).Err() // it expires anyway
			return nil, after, driver.ErrTraced
		}
		if err := n.awaitTracers(ctx, id, now); err != nil {
			return nil, after, err
		}
		after = "0-0"
		last, err := i.Control.XRevRangeN(ctx, i.Keys.Trace(id), "+", "-", 1).Result()
		if err != nil {
			return nil, "", redishealth.ExplainAt(ctx, n.config.Redis, err)
		}
		for _, entry := range last {
			after = entry.ID
		}
	}
	entries, err := i.Control.XRangeN(ctx, i.Keys.Trace(id), "("+after, "+", maxTraceEntries).Result()
	for _, entry := range entries {
		var some []trace.Frame
		text, _ := entry.Values["f"].(string)
		_ = json.Unmarshal([]byte(text), &some) // a newer version may use a different format
		frames, after = append(frames, some...), entry.ID
	}
	if err != nil {
		err = redishealth.ExplainAt(ctx, n.config.Redis, err)
	}
	return frames, after, err
}

// awaitTracers waits until every node has confirmed, at or after since (in ms), that it is
// recording the room's frames.
func (n *Node) awaitTracers(ctx context.Context, id string, since int64) error {
	ctx, cancel := context.WithTimeoutCause(ctx, stateChangeTimeout, driver.ErrNotObeyed)
	defer cancel()
	for {
		i := n.current.Load()
		missing, err := lease.List(ctx, i.Control, i.Keys.Leases())
		if err != nil {
			return redishealth.ExplainAt(ctx, n.config.Redis, err)
		}
		noting, err := i.Control.ZRangeByScore(ctx, i.Keys.Traced(id), &redis.ZRangeBy{Min: strconv.FormatInt(since+tracingTTL.Milliseconds(), 10), Max: "+inf"}).Result()
		if err != nil {
			return redishealth.ExplainAt(ctx, n.config.Redis, err)
		}
		maps.DeleteFunc(missing, func(node string, _ float64) bool { return slices.Contains(noting, node) || i.Lease.Others.Dead(node) })
		if len(missing) == 0 {
			return nil
		}
		if !flow.Sleep(ctx, stateChangePollInterval, nil) {
			return context.Cause(ctx)
		}
	}
}
