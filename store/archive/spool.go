package archive

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/weftsync/weft/store/archive/internal/format"
	"github.com/weftsync/weft/store/archive/internal/objects"
)

const (
	maxSpoolPart = 64 << 20
	// spoolRetention is how long a receipt stays, or a backlog that a node without webhooks has left alone.
	spoolRetention = 7 * 24 * time.Hour
	// receipt takes the place of a part's number in the key of an empty object, which says that a backlog was taken.
	receipt = "taken"
)

// spool keeps the undelivered webhooks of single nodes that have stopped. Each node's backlog is a series of parts with the
// keys webhooks/NAME.NUMBER, and NAME begins with the time. The methods are those of webhook.Spool.
type spool struct{ store *objects.Store }

// Spool returns the place for a stopped node's undelivered webhooks. Package weft calls it; other programs have no use for it.
func (a *Archive) Spool() spool { return spool{a.store.Store} }

func spoolTime(t time.Time) string { return fmt.Sprintf("%015d", t.UnixMilli()) }

func spoolKey(name, part string) string { return format.WebhooksPrefix + name + "." + part }

func (spool) NewName() string { return spoolTime(time.Now()) + "-" + format.RandomName() }

func (s spool) Put(ctx context.Context, name string, number int, part []byte) error {
	_, err := s.store.PutCompressed(ctx, spoolKey(name, fmt.Sprintf("%06d", number)), part, maxSpoolPart, "")
	if errors.Is(err, ErrConflict) { // the name is random, so an earlier attempt has stored the part
		return nil
	}
	return err
}

func (s spool) Withdraw(ctx context.Context, name string) (taken bool, err error) {
	err = s.store.EachKey(ctx, spoolKey(name, ""), func(key string) error {
		if key == spoolKey(name, receipt) {
			taken = true
			return nil
		}
		return s.store.Remove(ctx, []string{key})
	})
	return taken, err
}

func (s spool) Take(ctx context.Context, use func(part []byte) error) error {
	var keys []string
	err := s.store.EachKey(ctx, format.WebhooksPrefix, func(key string) error {
		if !strings.HasSuffix(key, "."+receipt) {
			keys = append(keys, key)
		}
		return nil
	})
	if err != nil {
		return err
	}
	for i, key := range keys {
		if err := s.takePart(ctx, key, use); err != nil {
			return err
		}
		backlog, _, _ := strings.Cut(key, ".")
		if isLast := i+1 == len(keys) || !strings.HasPrefix(keys[i+1], backlog); isLast {
			_, _ = s.store.Put(ctx, backlog+"."+receipt, nil, "") // without it, events may only arrive twice
		}
	}
	return nil
}

// takePart passes a part to use, and then deletes it. A damaged part is only deleted, so that it keeps no node from starting.
func (s spool) takePart(ctx context.Context, key string, use func(part []byte) error) error {
	part, _, err := s.store.Get(ctx, key, maxSpoolPart)
	if errors.Is(err, ErrNotFound) {
		return nil
	}
	if err != nil && !objects.IsDamage(err) {
		return err
	}
	if err == nil {
		part, err = format.Decompress(part, maxSpoolPart)
	}
	if err != nil {
		s.store.Log.Error("undelivered webhooks are lost, because their object in the archive is damaged", "error", s.store.Failed("read", key, err))
	} else if err := use(part); err != nil {
		return err
	}
	return s.store.Remove(ctx, []string{key})
}

// expire deletes what is older than [spoolRetention].
func (s spool) expire(ctx context.Context, now time.Time) error {
	oldest := format.WebhooksPrefix + spoolTime(now.Add(-spoolRetention))
	return s.store.EachKey(ctx, format.WebhooksPrefix, func(key string) error {
		if key >= oldest {
			return nil
		}
		return s.store.Remove(ctx, []string{key})
	})
}
