package hookqueue

import (
	"context"
	"encoding/json"

	"github.com/weftsync/weft/cluster/internal/redisx"
	"github.com/weftsync/weft/room/webhook"
)

const (
	// parkedOverhead is what Redis needs for a parked event beside its text: its id, in a hash and a sorted set.
	parkedOverhead = 200
	// maxTrim is how many events one call drops, so that no more are lost than it takes to free some space.
	maxTrim = 100
)

// TrimParked drops some of an endpoint's oldest parked events, the failed ones first, if they take more than its share of
// bytes. It assumes that they are as large as typical.
func (q *Queue) TrimParked(ctx context.Context, endpoint string, typical webhook.Parked, bytes int64) (dropped int, err error) {
	text, err := json.Marshal(typical)
	if err != nil {
		return 0, err
	}
	parkedKey, failedKey, waitingKey := q.key("parked", endpoint), q.key(string(webhook.Failed), endpoint), q.key(string(webhook.Waiting), endpoint)
	pipe := q.client.Pipeline()
	endpoints, parked := pipe.HLen(ctx, q.key("done")), pipe.HLen(ctx, parkedKey)
	failed := pipe.ZRange(ctx, failedKey, 0, maxTrim-1)
	waiting := pipe.ZRevRange(ctx, waitingKey, 0, maxTrim-1) // the oldest have the longest delays
	if _, err := pipe.Exec(ctx); err != nil {
		return 0, err
	}
	excess := parked.Val() - bytes/max(1, endpoints.Val())/int64(len(text)+parkedOverhead)
	oldest := append(failed.Val(), waiting.Val()...)
	if dropped = min(int(excess), len(oldest), maxTrim); dropped <= 0 {
		return 0, nil
	}
	writes := []redisx.Write{{"HDEL", parkedKey}, {"ZREM", failedKey}, {"ZREM", waitingKey}}
	for _, id := range oldest[:dropped] {
		for i := range writes {
			writes[i] = append(writes[i], id)
		}
	}
	if err := redisx.ForceWrite(ctx, q.client, writes...).Err(); err != nil {
		return 0, err
	}
	return dropped, nil
}
