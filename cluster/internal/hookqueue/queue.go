// Package hookqueue stores a cluster's webhooks in Redis, in one queue per partition. The
// partition's owner fills the queue with a [Writer] and delivers its events.
package hookqueue

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/redisx"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/webhook"
)

// Queue is the [webhook.Queue] of a partition.
type Queue struct {
	client    redis.UniversalClient
	prefix    string
	partition int
}

var _ webhook.Queue = (*Queue)(nil)

// New returns a partition's queue. All its keys start with prefix.
func New(client redis.UniversalClient, prefix string, partition int) *Queue {
	return &Queue{client: client, prefix: prefix, partition: partition}
}

func (q *Queue) key(parts ...string) string {
	return schema.Keys{Prefix: q.prefix}.Hooks(q.partition, parts...)
}

// maxRefusals limits the number of rooms with recorded refusals.
const maxRefusals = 10_000

// Refused records that clients were refused entry to a room. Any node may call it; the owner must
// then call [Queue.ReportRefused]. It returns false if there is no space for the record.
func (q *Queue) Refused(ctx context.Context, id string, r webhook.Refusals) (noted bool, err error) {
	count := r.Count
	r.Count = 0 // set when the event is queued, like the sequence and the time
	text, err := json.Marshal(webhook.Event{Room: id, Refused: &r, Notice: room.Notice{Kind: webhook.SessionRefused}})
	if err != nil {
		return false, err
	}
	full, err := schema.HooksRefuseScript.Run(ctx, q.client, []string{q.key("refusals")}, maxRefusals, id, count, text).Bool()
	if err == nil {
		err = q.Wake(ctx)
	}
	return !full, err
}

// ReportRefused appends an event for each room that refused clients, at most one per room per second.
// It reports whether it must be called again. dropped is as for [Writer.Flush].
func (q *Queue) ReportRefused(ctx context.Context) (retry bool, dropped int, err error) {
	n, err := schema.HooksReportRefusedScript.Run(ctx, q.client, []string{q.key(), q.key("queued"), q.key("refused"), q.key("refusals")}, MaxEvents).Int64Slice()
	if err != nil {
		return true, 0, err
	}
	return n[0] > 0, int(n[1]), nil
}

// Wake implements [webhook.Queue].
func (q *Queue) Wake(ctx context.Context) error {
	return redisx.ForceWrite(ctx, q.client, redisx.Write{"SADD", schema.Keys{Prefix: q.prefix}.HooksWoken(), q.partition}).Err()
}

// Woken returns the partitions whose owners should check their queues. Owners then call [ClearWoken].
func Woken(ctx context.Context, client redis.UniversalClient, prefix string) (partitions []int, err error) {
	err = client.SMembers(ctx, schema.Keys{Prefix: prefix}.HooksWoken()).ScanSlice(&partitions)
	return partitions, err
}

// ClearWoken records that the owner of the partitions is about to check their queues.
func ClearWoken(ctx context.Context, client redis.UniversalClient, prefix string, partitions []int) error {
	members := make([]any, len(partitions))
	for i, n := range partitions {
		members[i] = n
	}
	return client.SRem(ctx, schema.Keys{Prefix: prefix}.HooksWoken(), members...).Err()
}

// SwitchOff implements [webhook.Queue]. It applies to all partitions.
func (q *Queue) SwitchOff(ctx context.Context, endpoint, settings string) error {
	if settings == "" {
		return q.client.HDel(ctx, schema.Keys{Prefix: q.prefix}.HooksOff(), endpoint).Err()
	}
	return redisx.ForceWrite(ctx, q.client, redisx.Write{"HSET", schema.Keys{Prefix: q.prefix}.HooksOff(), endpoint, settings}).Err()
}

// Off implements [webhook.Queue].
func (q *Queue) Off(ctx context.Context) (map[string]string, error) {
	return q.client.HGetAll(ctx, schema.Keys{Prefix: q.prefix}.HooksOff()).Result()
}

// start is the position before the first event.
const start = "0-0"

// Serve implements [webhook.Queue].
func (q *Queue) Serve(ctx context.Context, endpoints []string) (map[string]webhook.Cursor, error) {
	done, err := q.client.HGetAll(ctx, q.key("done")).Result()
	if err != nil {
		return nil, fmt.Errorf("webhook endpoints cannot be read: %w", err)
	}
	lowest := ""
	for _, id := range done {
		if lowest == "" || before(id, lowest) {
			lowest = id
		}
	}
	lowest = cmp.Or(lowest, start)
	places := map[string]webhook.Cursor{}
	var writes []redisx.Write
	for _, name := range endpoints {
		place, known := done[name]
		if !known {
			place = lowest
			writes = append(writes, redisx.Write{"HSET", q.key("done"), name, place})
		}
		places[name] = webhook.Cursor(place)
		delete(done, name)
	}
	for name := range done { // endpoints that are no longer served
		writes = append(writes, redisx.Write{"HDEL", q.key("done"), name})
		for _, list := range []string{"parked", "waiting", "failed"} {
			writes = append(writes, redisx.Write{"UNLINK", q.key(list, name)})
		}
	}
	if len(writes) > 0 {
		if err := redisx.ForceWrite(ctx, q.client, writes...).Err(); err != nil {
			return nil, fmt.Errorf("webhook endpoints cannot be stored: %w", err)
		}
	}
	return places, nil
}

// before compares stream ids.
func before(a, b string) bool {
	var ams, aseq, bms, bseq uint64
	_, _ = fmt.Sscanf(a, "%d-%d", &ams, &aseq) // ids from Redis are well formed
	_, _ = fmt.Sscanf(b, "%d-%d", &bms, &bseq)
	return ams < bms || ams == bms && aseq < bseq
}

// Read implements [webhook.Queue].
func (q *Queue) Read(ctx context.Context, after webhook.Cursor, n int) (events []webhook.Queued, more int, err error) {
	entries, err := q.client.XRangeN(ctx, q.key(), "("+string(cmp.Or(after, start)), "+", int64(n)).Result()
	if err != nil {
		return nil, 0, fmt.Errorf("webhooks cannot be read: %w", err)
	}
	for _, entry := range entries {
		text, _ := entry.Values["e"].(string)
		e := webhook.Queued{Cursor: webhook.Cursor(entry.ID)}
		if err := json.Unmarshal([]byte(text), &e.Event); err != nil {
			return nil, 0, fmt.Errorf("the webhook %s cannot be read: %w", entry.ID, err)
		}
		events = append(events, e)
	}
	if len(events) < n {
		return events, 0, nil
	}
	length, err := q.client.XLen(ctx, q.key()).Result()
	return events, max(0, int(length)-n), err
}

// Advance implements [webhook.Queue].
func (q *Queue) Advance(ctx context.Context, endpoint string, upto webhook.Cursor) error {
	return schema.HooksAdvanceScript.Run(ctx, q.client, []string{q.key(), q.key("done")}, endpoint, string(upto)).Err()
}

// Park implements [webhook.Queue].
func (q *Queue) Park(ctx context.Context, endpoint string, p webhook.Parked) error {
	id := p.Event.ID()
	var writes []redisx.Write
	for _, s := range []webhook.State{webhook.Waiting, webhook.Failed} {
		if s == p.State {
			writes = append(writes, redisx.Write{"ZADD", q.key(string(s), endpoint), p.Next.UnixMilli(), id})
		} else {
			writes = append(writes, redisx.Write{"ZREM", q.key(string(s), endpoint), id})
		}
	}
	if p.State == webhook.Settled {
		writes = append(writes, redisx.Write{"HDEL", q.key("parked", endpoint), id})
	} else {
		text, err := json.Marshal(p)
		if err != nil {
			return err
		}
		writes = append(writes, redisx.Write{"HSET", q.key("parked", endpoint), id, text})
	}
	return redisx.ForceWrite(ctx, q.client, writes...).Err()
}

// Parked implements [webhook.Queue].
func (q *Queue) Parked(ctx context.Context, endpoint string, s webhook.State, n int) (list []webhook.Parked, all int, err error) {
	ids, err := q.client.ZRange(ctx, q.key(string(s), endpoint), 0, int64(n)-1).Result()
	if err != nil || len(ids) == 0 {
		return nil, 0, err
	}
	if all = len(ids); all == n {
		count, err := q.client.ZCard(ctx, q.key(string(s), endpoint)).Result()
		if err != nil {
			return nil, 0, err
		}
		all = int(count)
	}
	texts, err := q.client.HMGet(ctx, q.key("parked", endpoint), ids...).Result()
	if err != nil {
		return nil, 0, err
	}
	for _, text := range texts {
		text, ok := text.(string)
		var p webhook.Parked
		if !ok {
			continue // settled in the meantime
		}
		if err := json.Unmarshal([]byte(text), &p); err != nil {
			return nil, 0, errors.New("a failed webhook cannot be read")
		}
		if p.State == s { // it may have been retried in the meantime
			list = append(list, p)
		}
	}
	return list, all, nil
}
