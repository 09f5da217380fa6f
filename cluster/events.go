package cluster

import (
	"context"
	"encoding/json"
	"strconv"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/redishealth"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/observe/journal"
)

// All nodes write their events to one Redis stream, so any node can report the events of all,
// including nodes that are gone.

const (
	journalInterval = time.Second
	// trimTimeout lets a busy node read the whole stream. If trims keep failing, the oldest events go, whatever their kind.
	trimTimeout = 5 * time.Second
	// eventBatchSize is how many events are read or written at a time.
	eventBatchSize = 1000
	// maxEvents bounds the stream even if it is never trimmed by kind.
	maxEvents = 2 * journal.Most
)

// journalLoop flushes the node's journal to Redis until ctx ends.
func (n *Node) journalLoop(ctx context.Context) {
	var waiting []journal.Entry
	for flow.Every(ctx, journalInterval, nil) {
		waiting = n.writeEvents(ctx, append(waiting, n.config.env.Journal.Take(false)...))
	}
	if len(waiting) > 0 {
		n.writeEvents(context.WithoutCancel(ctx), waiting)
	}
}

// writeEvents writes events to Redis and returns those not yet written. After a failure it keeps
// only the newest if there are many.
func (n *Node) writeEvents(ctx context.Context, events []journal.Entry) (left []journal.Entry) {
	if len(events) == 0 {
		return nil
	}
	writing, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	some := events[:min(len(events), eventBatchSize)]
	key, pipe := n.current.Load().Keys.Events(), n.clients.Control.Pipeline()
	for _, e := range some {
		text, err := json.Marshal(e)
		if err != nil {
			panic(err) // only strings and numbers
		}
		pipe.XAdd(writing, &redis.XAddArgs{Stream: key, MaxLen: maxEvents, Approx: true, Values: []any{"e", text}})
	}
	length := pipe.XLen(writing, key)
	if _, err := pipe.Exec(writing); err != nil {
		return events[max(0, len(events)-eventBatchSize):]
	}
	if length.Val() > journal.Most {
		n.trimEvents(ctx, key)
	}
	return events[len(some):]
}

// trimEvents removes the expendable events. Nodes that trim at once choose the same ones. After a failure, the next write
// tries again.
func (n *Node) trimEvents(ctx context.Context, key string) {
	ctx, cancel := context.WithTimeout(ctx, trimTimeout)
	defer cancel()
	entries, err := n.clients.Control.XRange(ctx, key, "-", "+").Result()
	if err == nil && len(entries) > journal.Most {
		n.clients.Control.XDel(ctx, key, journal.Expendable(eventsOf(entries))...)
	}
}

// Events lists the events of all nodes after the given event id, or for the last day if after is
// empty. A long list takes several calls. The list lags by a few seconds.
func (n *Node) Events(ctx context.Context, after string) ([]journal.Entry, error) {
	from := strconv.FormatInt(time.Now().Add(-journal.Kept).UnixMilli(), 10)
	if after != "" {
		from = "(" + after
	}
	entries, err := n.clients.Control.XRangeN(ctx, n.current.Load().Keys.Events(), from, "+", eventBatchSize).Result()
	if err != nil {
		return nil, redishealth.ExplainAt(ctx, n.config.Redis, err)
	}
	return eventsOf(entries), nil
}

func eventsOf(entries []redis.XMessage) []journal.Entry {
	events := make([]journal.Entry, 0, len(entries))
	for _, entry := range entries {
		text, _ := entry.Values["e"].(string)
		var e journal.Entry
		if json.Unmarshal([]byte(text), &e) != nil {
			e = journal.Entry{Kind: journal.LeftOut, Count: 1} // written by an unknown version
		}
		e.ID = entry.ID
		events = append(events, e)
	}
	return events
}
