package cluster

import (
	"cmp"
	"context"
	"crypto/rand"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/redisx"
	"github.com/weftsync/weft/cluster/internal/schema"
)

// Now returns the time on Redis's clock, which all nodes share regardless of their local clocks.
func (n *Node) Now() time.Time { return time.UnixMicro(n.current.Load().Lease.Now()) }

// Memos returns the small named strings shared by all nodes, and their version. The map is nil if
// the version equals known. If Redis loses its last seconds of writes it loses memos too, and the
// version is then an unseen or earlier one.
func (n *Node) Memos(ctx context.Context, known string) (memos map[string]string, version string, err error) {
	i := n.current.Load()
	version, err = i.Control.HGet(ctx, i.Keys.Memos(), schema.MemosVersion).Result()
	if err != nil && err != redis.Nil { //nolint:errorlint // it is never wrapped
		return nil, "", err
	}
	version = cmp.Or(version, noMemos)
	if version == known && (version != noMemos || i.archiver == nil) {
		return nil, version, nil
	}
	if memos, err = i.Control.HGetAll(ctx, i.Keys.Memos()).Result(); err != nil {
		return nil, "", err
	}
	if i.archiver != nil && memos[schema.MemosMerged] == "" {
		if err := i.archiver.MergeMemos(ctx); err != nil {
			return nil, "", err
		}
		return n.Memos(ctx, known)
	}
	delete(memos, schema.MemosMerged)
	version = cmp.Or(memos[schema.MemosVersion], noMemos)
	delete(memos, schema.MemosVersion)
	return memos, version, nil
}

// noMemos is the version until a memo is set.
const noMemos = "none"

// SetMemo shares a string with all nodes, even if Redis is full. An empty text deletes the memo.
// After an error the write may or may not have happened.
func (n *Node) SetMemo(ctx context.Context, name, text string) error {
	i := n.current.Load()
	set := redisx.Write{"HSET", i.Keys.Memos(), name, text}
	if text == "" {
		set = redisx.Write{"HDEL", i.Keys.Memos(), name}
	}
	err := redisx.ForceWrite(ctx, i.Control, set, redisx.Write{"HSET", i.Keys.Memos(), schema.MemosVersion, rand.Text()}).Err()
	if err == nil && i.archiver != nil {
		i.archiver.SetMemo(ctx, name, text)
	}
	return err
}
