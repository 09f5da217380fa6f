package checkpoint

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/roomkey"
	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/room"
)

// encodeInfo summarizes a room for readers that do not load its checkpoint: component count, size
// in bytes, time of the last change, and session count. It returns "" if the room does not exist
// from a backend's point of view.
func encodeInfo(s *room.Snapshot, sessions []engine.SessionState) string {
	info, exists := engine.StoredInfo(s, sessions)
	if !exists {
		return ""
	}
	changed := int64(0)
	if info.LastChange != nil {
		changed = meta.Clock(*info.LastChange)
	}
	return fmt.Sprintf("%d %d %d %d", info.Keys, info.Bytes, changed, info.Sessions)
}

// decodeInfo reads what encodeInfo wrote.
func decodeInfo(text string) (info room.Info, ok bool) {
	changed := int64(0)
	if n, err := fmt.Sscanf(text, "%d %d %d %d", &info.Keys, &info.Bytes, &changed, &info.Sessions); n != 4 || err != nil {
		return info, false
	}
	if changed > 0 {
		info.LastChange = new(meta.FromClock(changed))
	}
	return info, true
}

// Infos returns the summaries from the rooms' checkpoints, by room id. rooms maps ids to
// partitions. Rooms that have never existed are omitted. A checkpoint without a summary, such as one that
// could not be migrated, gets an empty one: its room must not seem to be missing. absent lists the
// rooms that have no checkpoint.
func (r *Store) Infos(ctx context.Context, rooms map[string]int) (infos map[string]room.Info, absent []string, err error) {
	pipe := r.client.Pipeline()
	cmds := map[string]*redis.SliceCmd{}
	for id, partition := range rooms {
		cmds[id] = pipe.HMGet(ctx, r.roomKey(partition, roomkey.Checkpoint, id), "info", "timestamp", "id")
	}
	if len(cmds) == 0 {
		return nil, nil, nil
	}
	if _, err := pipe.Exec(ctx); err != nil {
		return nil, nil, fmt.Errorf("room metadata cannot be read: %w", err)
	}
	infos = map[string]room.Info{}
	for id, cmd := range cmds {
		text, summarized := cmd.Val()[0].(string)
		if cmp.Or(cmd.Val()...) == nil {
			absent = append(absent, id)
			continue
		}
		if !summarized {
			infos[id] = room.Info{ID: id}
			continue
		}
		timestamp, _ := cmd.Val()[1].(string)
		info, exists := decodeInfo(text)
		info.ID = id
		_, err := fmt.Sscan(timestamp, &info.Timestamp)
		if info, ok := meta.ListEntry(info, exists); ok && err == nil {
			infos[id] = info
		}
	}
	return infos, absent, nil
}

// Positions returns [Checkpoint.Applied] for each room, or "" for one without a checkpoint.
func (r *Store) Positions(ctx context.Context, partition int, rooms []string) ([]string, error) {
	pipe := r.client.Pipeline()
	cmds := make([]*redis.SliceCmd, len(rooms))
	for i, id := range rooms {
		cmds[i] = pipe.HMGet(ctx, r.roomKey(partition, roomkey.Checkpoint, id), "applied")
	}
	if _, err := pipe.Exec(ctx); err != nil {
		return nil, fmt.Errorf("room metadata cannot be read: %w", err)
	}
	positions := make([]string, len(rooms))
	for i, cmd := range cmds {
		positions[i], _ = cmd.Val()[0].(string)
	}
	return positions, nil
}

// Size returns a room's stored size as [Store.LoadAfter] sees it, or 0 if it has no checkpoint.
func (r *Store) Size(ctx context.Context, partition int, roomID string) (int, error) {
	size, err := r.client.HGet(ctx, r.roomKey(partition, roomkey.Checkpoint, roomID), "size").Result()
	if err != nil && !errors.Is(err, redis.Nil) {
		return 0, fmt.Errorf("room metadata cannot be read: %w", err)
	}
	return storedSize(size), nil
}

// storedSize decodes the bytes in a checkpoint's document. They have their own field because a
// deleted room has no summary, but keeps its tombstones.
func storedSize(field string) int {
	size, _ := strconv.Atoi(field) // 0 if there is no checkpoint
	return size
}
