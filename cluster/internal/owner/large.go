package owner

import (
	"context"
	"errors"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/format"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/pieces"
	"github.com/weftsync/weft/room/budget"
)

// A large message is stored beside its log; see package edge. The owner fetches the text when the
// item is next in its room, while other rooms continue. trim.lua removes both entry and text.

// largeText is the key of a large message and the entry that refers to it.
type largeText struct {
	id    replog.ID
	key   string
	edge  string
	batch uint64
}

// noteLarge records the large messages that an entry refers to.
func (p *partition) noteLarge(id replog.ID, b *replog.Batch) {
	for n := range b.Items {
		if it := &b.Items[n]; it.Large != 0 {
			p.log.large = append(p.log.large, largeText{id, p.env.Keys.Large(p.number, b.Edge, it.Large), b.Edge, b.Number})
		}
	}
}

// trimTexts returns the keys of the texts for trim.lua, and the arguments that protect those whose
// batch is not applied as of base. Such a batch followed a gap, so its edge appends it again with
// the same key. Only the script can tell whether that has happened yet. If not, the text can go:
// the edge uploads it again, and nothing is left behind if the edge dies first.
func trimTexts(texts []largeText, base replog.PartitionCheckpoint) (keys []string, skipped []any) {
	for _, x := range texts {
		keys = append(keys, x.key)
		if x.batch > base.Edges[x.edge].Number {
			for version := format.Oldest; version <= format.Newest; version++ {
				skipped = append(skipped, x.key, replog.BatchPrefix(x.edge, x.batch, version))
			}
		}
	}
	return keys, skipped
}

// affordText waits for memory to fetch an item's text. It fails only if the partition ends. It does
// not use the share for handling, which a socket may hold while it waits for this very message.
func (p *partition) affordText(it *replog.Item) (*reservation, error) {
	claim := p.config.Budget.Claim(budget.Loading).For(it.Room)
	if !claim.Grow(p.ctx.Done(), it.Length) {
		return nil, p.ctx.Err()
	}
	return newReservation(claim.Free), nil
}

// Text fetches the text of a large item, retrying on Redis errors. An error means that the text is
// missing or the partition has ended.
func (s partitionSource) Text(edge string, it *replog.Item) ([]byte, error) {
	p := s.p
	key := p.env.Keys.Large(p.number, edge, it.Large)
	began, all := time.Now(), schema.LargeParts(it.Length)
	var text []byte // allocated when the first part arrives
	for at := range all {
		err := s.retry("a large message cannot be read", func(ctx context.Context) error {
			done, ok := p.env.Headroom.Of(ctx, p.number).Fetching.Take(ctx, began, all-at)
			if !ok {
				return ctx.Err()
			}
			defer done()
			part, err := p.env.Storing.LIndex(ctx, key, int64(at)).Bytes()
			if errors.Is(err, redis.Nil) {
				return errUnreadable
			}
			if text == nil {
				text = pieces.Make(it.Length)
			}
			text = append(text, part...)
			return err
		})
		if err != nil {
			if p.ctx.Err() == nil {
				p.config.Counts.Unreadable.Add(1)
				p.env.Log.Error("a large message that the log refers to is not in Redis; its sender is disconnected and will resend it", "room", it.Room, "session", it.Session)
			}
			return nil, err
		}
	}
	return text, nil
}
