package cluster

import (
	"context"
	"fmt"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"

	"github.com/weftsync/weft/cluster/internal/redisx"
	"github.com/weftsync/weft/room"
)

// An outline is a cold room without its components: all that an event, or a request for one of its files, needs. A page sends
// many such requests, so a node caches the outline briefly. A room changes only in Redis, and then stays there for
// as long as Redis could lose the change, however early it goes cold. So an outline that is younger than that is current
// whenever the room is found to be cold.
type outline struct {
	snapshot  *room.Snapshot
	checkedAt time.Time // before the room was found to be cold
}

const maxOutlines = 256

// maxOutlineAge is half of the shortest time for which a changed room stays in Redis.
func (c *Config) maxOutlineAge() time.Duration {
	if c.recentFor != nil {
		return c.recentFor() / 2
	}
	return redisx.DurableAfter / 2
}

func newOutlines() *lru.Cache[string, outline] {
	byRoom, _ := lru.New[string, outline](maxOutlines) // it fails only for a size below 1
	return byRoom
}

// outlineOf returns the outline of a room that was found to be cold after checkedAt.
func (n *Node) outlineOf(ctx context.Context, id string, checkedAt time.Time) (*room.Snapshot, error) {
	if known, _ := n.outlines.Get(id); time.Since(known.checkedAt) < min(n.config.ColdAfter/2, n.config.maxOutlineAge()) {
		return known.snapshot, nil
	}
	timestamp, extras, err := n.readOutline(ctx, id)
	if err != nil {
		return nil, err
	}
	s, err := room.ParseSnapshot(fmt.Appendf(nil, `{"timestamp":%d,"state":{},"timestamps":{}}`, timestamp))
	if err == nil && len(extras) > 0 {
		s, err = s.WithExtras(extras)
	}
	if err == nil {
		n.outlines.Add(id, outline{s, checkedAt})
	}
	return s, err
}

func (n *Node) readOutline(ctx context.Context, id string) (timestamp int64, extras []byte, err error) {
	if files := n.config.storage.Files; files != nil && files.Outline != nil {
		return files.Outline(ctx, id)
	}
	s, err := n.fetchCold(ctx, id) // an application's storage has only whole documents
	if s == nil {
		return 0, nil, err
	}
	return s.Timestamp(), s.Extras(), nil
}

// fetchCold returns a cold room, or nil if the archive lacks it.
func (n *Node) fetchCold(ctx context.Context, id string) (*room.Snapshot, error) {
	cold, err := n.current.Load().archiver.Fetch(ctx, id, nil)
	if err != nil || cold == nil {
		return nil, err
	}
	return cold.Snapshot, nil
}
