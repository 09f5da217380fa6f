package owner

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"
	"golang.org/x/time/rate"

	"github.com/weftsync/weft/cluster/internal/redisx"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/memory/pieces"
)

// source reads a partition's log, checkpoints and large messages, for the replica and the loader.
// Every read is retried until Redis answers or the tenure ends. Any goroutine may call load and Text.
type source struct {
	*tenure
	log            *logState
	awaitSave      func()          // waits for the save in progress, if there is one
	loadFailureLog *rate.Sometimes // throttles logging of load failures, since clients keep retrying
}

// Live lists the rooms whose checkpoints have sessions.
func (s *source) Live() (rooms []string) {
	_ = s.retry("rooms cannot be listed", func(ctx context.Context) (err error) {
		rooms, err = s.config.Store.Live(ctx, s.number)
		return err
	})
	slices.Sort(rooms)
	return rooms
}

// read passes the log's entries after a position to yield, some at a time, until that returns false.
// It ends at upto, or at the end of the log if upto is zero.
func (s *source) read(after, upto replog.ID, yield func([]logEntry) bool) error {
	var allowed redisx.Allowance
	end := "+"
	if upto != (replog.ID{}) {
		end = upto.String()
	}
	for more := true; more; {
		var list []redis.XMessage
		err := s.retry("the log cannot be read", func(ctx context.Context) (err error) {
			count := allowed.Entries()
			list, err = s.env.Reading.XRangeN(ctx, s.env.Keys.Log(s.number), "("+after.String(), end, int64(count)).Result()
			if err != nil {
				allowed.Failed()
			}
			more = len(list) == count
			return err
		})
		if err != nil || len(list) == 0 {
			return err
		}
		allowed.Took([]redis.XStream{{Messages: list}})
		entries := logEntries(list)
		after = entries[len(entries)-1].ID
		more = yield(entries) && more && after != upto
	}
	return nil
}

// Base reads where the log begins.
func (s *source) Base() (base replog.PartitionCheckpoint) {
	_ = s.retry("cannot find the start of the log", func(ctx context.Context) error {
		values, err := s.env.Storing.HMGet(ctx, s.env.Keys.Base(s.number), "position", "edges", "voids").Result()
		if err == nil {
			base, err = parseBase(values)
		}
		return err
	})
	return base
}

// parseBase decodes a log's base from its Redis fields: position, edges and voids.
func parseBase(values []any) (base replog.PartitionCheckpoint, err error) {
	if len(values) != 3 {
		return base, fmt.Errorf("%w: the start of the log has %d values instead of 3", replog.ErrEncoding, len(values))
	}
	position, _ := values[0].(string)
	edges, _ := values[1].(string)
	if position != "" {
		if base.Position, err = replog.ParseID(position); err != nil {
			return base, fmt.Errorf("find the start of the log: %w", err)
		}
	}
	voids, _ := values[2].(string)
	if base.Voids, err = replog.ParseVoids(voids); err != nil {
		return base, err
	}
	_, err = base.Parse([]byte(edges))
	return base, err
}

// History yields the log's entries after base, up to and including upto.
func (s *source) History(base, upto replog.ID, yield func(replog.ID, *replog.Batch)) {
	if !upto.After(base) {
		return
	}
	_ = s.read(base, upto, func(entries []logEntry) bool { // fails only if the tenure has ended
		for _, e := range entries {
			if b, err := e.Batch(); err == nil {
				s.log.noteLarge(e.ID, &b)
				yield(e.ID, &b)
			}
		}
		return true
	})
}

// RecordPanic waits for any save in progress: the log must not be trimmed while a room is rebuilt from
// it, and data that Redis has lost must be restored first. A trim with an unknown outcome cannot
// take effect afterwards, because the note is a later link in the chain.
func (s *source) RecordPanic(at replog.Place, room, session string, tries int) {
	s.awaitSave()
	s.config.Counts.Panics.Add(1)
	s.env.Log.Error("a message caused a panic in the room's engine; rebuilding the room", "room", room, "session", session, "failures", tries)
	s.RecordTries(at, tries)
}

func (s *source) RecordTries(at replog.Place, tries int) { s.recordFailure(at.String(), tries) }
func (s *source) RecordEntry(id replog.ID)               { s.recordFailure("suspect", id.String()) }

// Text fetches the text of a large item, retrying on Redis errors. An error means that the text is
// missing or the partition has ended.
func (s *source) Text(edge string, it *replog.Item) ([]byte, error) {
	key := s.env.Keys.Large(s.number, edge, it.Large)
	began := time.Now()
	all := schema.LargeParts(it.Length)
	var text []byte // allocated when the first part arrives
	for at := range all {
		err := s.retry("a large message cannot be read", func(ctx context.Context) error {
			done, ok := s.env.Headroom.Of(ctx, s.number).Fetching.Acquire(ctx, began, all-at)
			if !ok {
				return ctx.Err()
			}
			defer done()
			part, err := s.env.Storing.LIndex(ctx, key, int64(at)).Bytes()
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
			if s.ctx.Err() == nil {
				s.config.Counts.Unreadable.Add(1)
				s.env.Log.Error("a large message that the log refers to is not in Redis; its sender is disconnected and will resend it", "room", it.Room, "session", it.Session)
			}
			return nil, err
		}
	}
	return text, nil
}
