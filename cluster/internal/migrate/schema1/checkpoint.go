package schema1

import (
	"context"
	_ "embed" // the script
	"encoding/json"
	"errors"
	"fmt"
	"strconv"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/roomkey"
	"github.com/weftsync/weft/internal/engine"
	enginedoc "github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/room"
)

// Checkpoint is a room at one position in its partition's log.
type Checkpoint struct {
	// ID is drawn at random by every save.
	ID string
	// Applied is the id of the last entry that the room has applied.
	Applied  string
	Snapshot *room.Snapshot
	Sessions []engine.SessionState
	// Homes maps a session's id to the node that held its socket.
	Homes map[string]string
}

// ErrLater means that a later release wrote the checkpoint. It uses the same keys.
var ErrLater = errors.New("the checkpoint is not in schema 1")

// ErrReplaced means that a save interfered with a load, which may be retried.
var ErrReplaced = errors.New("a checkpoint was replaced while it was read")

//go:embed load.lua
var loadLua string

var loadScript = redis.NewScript(loadLua)

const (
	// smallBytes is the size up to which a document is read in one call.
	smallBytes = 256 << 10
	// timestampBits is how many bits a JavaScript integer has.
	timestampBits = 53
)

// Load reads a room's checkpoint, or returns nil if there is none. Before it reads a large
// document, slab by slab, it calls large, which may block or be nil.
//
// The error is [ErrLater], [ErrReplaced], a failure of Redis, or wraps [room.ErrBadSnapshot] and says what is
// unreadable.
func (r Reader) Load(ctx context.Context, partition int, id string, large func()) (*Checkpoint, error) {
	c, err := r.load(ctx, partition, id, large)
	if redis.HasErrorPrefix(err, "WRONGTYPE") {
		err = damaged("a key has the wrong type")
	}
	return c, err
}

func damaged(format string, args ...any) error {
	return fmt.Errorf("%w: %s", room.ErrBadSnapshot, fmt.Sprintf(format, args...))
}

func (r Reader) load(ctx context.Context, partition int, id string, large func()) (*Checkpoint, error) {
	keys := []string{r.RoomKey(partition, roomkey.Checkpoint, id), r.RoomKey(partition, roomkey.Sessions, id), r.RoomKey(partition, roomkey.Document, id)}
	reply, err := loadScript.Run(ctx, r.Client, keys, smallBytes).Slice()
	if err != nil {
		return nil, err
	}
	meta, sessions, slabs := hashAt(reply, 0), hashAt(reply, 1), hashAt(reply, 2)
	timestamp, errTimestamp := strconv.ParseUint(meta["timestamp"], 10, timestampBits)
	count, errCount := strconv.ParseUint(meta["pages"], 10, 31)
	switch {
	case len(meta) == 0:
		return nil, nil
	case meta["size"] != "":
		return nil, ErrLater
	case meta["format"] != "1":
		return nil, damaged("its format is not 1")
	case errTimestamp != nil || errCount != nil:
		return nil, damaged("its timestamp or number of slabs is not a whole number")
	}
	c := &Checkpoint{ID: meta["id"], Applied: meta["applied"]}
	if err := c.readSessions(meta["order"], sessions); err != nil {
		return nil, err
	}
	if count > 0 && len(slabs) == 0 && large != nil {
		large()
	}
	var parser enginedoc.SlabParser
	for n := range int(count) {
		field := fmt.Sprintf("%d@%s", n, meta["p"+strconv.Itoa(n)])
		text, have := slabs[field]
		if !have {
			text, err = r.Client.HGet(ctx, keys[2], field).Result()
		}
		if errors.Is(err, redis.Nil) {
			return nil, r.missing(ctx, keys[0], meta["id"], n)
		}
		if err != nil {
			return nil, err
		}
		if err := parser.Parse([]byte(text)); err != nil {
			return nil, fmt.Errorf("slab %d: %w", n, err)
		}
	}
	c.Snapshot, _ = parser.Snapshot(int64(timestamp))
	return c, nil
}

// missing explains why a slab is not there. A save removes the slabs that it replaces.
func (r Reader) missing(ctx context.Context, key, id string, slab int) error {
	now, err := r.Client.HGet(ctx, key, "id").Result()
	switch {
	case err != nil && !errors.Is(err, redis.Nil):
		return err
	case now != id:
		return ErrReplaced
	}
	return damaged("slab %d is missing", slab)
}

// hashAt returns the hash whose fields and values are the reply's element n.
func hashAt(reply []any, n int) map[string]string {
	hash := map[string]string{}
	if n < len(reply) {
		list, _ := reply[n].([]any)
		for ; len(list) >= 2; list = list[2:] {
			field, _ := list[0].(string)
			hash[field], _ = list[1].(string)
		}
	}
	return hash
}

// readSessions decodes the sessions. order is their ids, one after the other.
func (c *Checkpoint) readSessions(order string, sessions map[string]string) error {
	c.Homes = map[string]string{}
	for ids := newDecoder(order); len(ids.Data) > 0; {
		id := ids.text()
		d := newDecoder(sessions[id])
		x := engine.SessionState{ID: id, Client: d.text(), Grant: d.grant(), Presence: d.optional()}
		c.Homes[id] = d.text()
		if ids.Err != nil || !d.done() || x.Presence != nil && !json.Valid(x.Presence) {
			return damaged("session %d is malformed or missing", len(c.Sessions))
		}
		c.Sessions = append(c.Sessions, x)
	}
	if len(c.Sessions) != len(sessions) {
		return damaged("the session order does not match the sessions")
	}
	return nil
}
