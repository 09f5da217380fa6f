package schema1

import (
	"context"
	_ "embed" // the scripts
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/internal/roomkey"
	"github.com/weftsync/weft/room"
)

var (
	//go:embed fence.lua
	fenceLua string
	//go:embed save.lua
	saveLua    string
	saveScript = FencedScript(saveLua)
)

// FencedScript returns a script that fails with FENCED unless the hash KEYS[1] allows the epoch
// ARGV[1] and the owner ARGV[2] to write.
func FencedScript(body string) *redis.Script { return redis.NewScript(fenceLua + body) }

// Fence says in whose name a partition is written.
type Fence struct {
	Partition int
	Epoch     uint64
	Owner     string
}

const (
	// callBytes is about how much of a document one call to Redis writes.
	callBytes = 1 << 20
	// saveAttempts bounds how often a save starts again because it followed the wrong checkpoint.
	saveAttempts = 4
)

// Save replaces a room's checkpoint under r's keys, as a whole or not at all, and returns the new
// one's id. c.ID is the id of the checkpoint that Redis is thought to have. A call that reaches Redis
// late or twice does no harm.
func Save(ctx context.Context, r Reader, f Fence, roomID string, c Checkpoint) (id string, err error) {
	if c.Snapshot == nil {
		c.Snapshot = new(room.Snapshot)
	}
	for range saveAttempts {
		id = strconv.FormatUint(rand.Uint64(), 36)
		reply, err := save(ctx, r, f, roomID, id, c)
		other, refused := reply.(string)
		if err != nil || !refused {
			return id, err
		}
		c.ID = other
	}
	return "", errors.New("its checkpoint keeps changing; is the room saved twice at once?")
}

// save makes one attempt, and returns the script's last reply.
func save(ctx context.Context, r Reader, f Fence, roomID, id string, c Checkpoint) (any, error) {
	order, sessions, err := c.encodeSessions()
	if err != nil {
		return nil, err
	}
	n := f.Partition
	keys := []string{
		r.Key(n, "own"), r.RoomKey(n, roomkey.Checkpoint, roomID), r.RoomKey(n, roomkey.Document, roomID),
		r.RoomKey(n, roomkey.Sessions, roomID), r.Key(n, "live"),
	}
	call := func(lists ...[]any) (any, error) {
		args := []any{f.Epoch, f.Owner, c.ID, id, roomID}
		for _, list := range lists {
			args = append(append(args, len(list)), list...)
		}
		return saveScript.Run(ctx, r.Client, keys, args...).Result()
	}
	meta := []any{"format", "1", "id", id, "timestamp", c.Snapshot.Timestamp(), "applied", c.Applied, "order", order}
	var pages []any
	count, size := 0, 0
	for i, page := range c.Snapshot.Pages(-1) {
		text := page.AppendJSON(nil)
		if size > 0 && size+len(text) > callBytes {
			if reply, err := call(pages, nil, nil); err != nil || reply != int64(1) {
				return reply, err
			}
			pages, size = nil, 0
		}
		pages, meta = append(pages, fmt.Sprintf("%d@%s", i, id), text), append(meta, "p"+strconv.Itoa(i), id)
		count, size = count+1, size+len(text)
	}
	return call(pages, append(meta, "pages", count), sessions)
}

// encodeSessions is the inverse of readSessions. It returns the sessions as fields and values.
func (c *Checkpoint) encodeSessions() (order []byte, sessions []any, err error) {
	seen := map[string]bool{}
	for _, x := range c.Sessions {
		if seen[x.ID] {
			return nil, nil, fmt.Errorf("the checkpoint has session %q twice", x.ID)
		}
		seen[x.ID] = true
		b := appendText(appendText(nil, x.Client), string(x.Grant.Permission))
		b = appendOptional(appendOptional(b, x.Grant.Metadata), x.Presence)
		order, sessions = appendText(order, x.ID), append(sessions, x.ID, appendText(b, c.Homes[x.ID]))
	}
	return order, sessions, nil
}

func appendText(b []byte, s string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

func appendOptional(b, text []byte) []byte {
	if text == nil {
		return append(b, 0)
	}
	return appendText(append(b, 1), string(text))
}
