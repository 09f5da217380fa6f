package checkpoint

import (
	"cmp"
	"context"
	"fmt"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/roomkey"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/room"
)

// Config says where a [Store] keeps its rooms.
type Config struct {
	// CPU limits the parsing of large rooms. If it is nil, the store has a limit of its own.
	CPU *flow.CPU
	// Client is used for all calls and is never closed. It may retry: every call is idempotent.
	Client redis.UniversalClient
	// Prefix starts every key. It must not contain braces, which Redis Cluster treats as a hash
	// tag. Default "weft:".
	Prefix string
	// Escaped says that room ids with braces are escaped in keys; see [roomkey].
	Escaped bool
}

// Store keeps the checkpoints of a cluster's rooms. Create one with [New]. It is safe for
// concurrent use.
//
// Unlike the other stores, it is not a [room.Storage]. It stores a room as a [Checkpoint], which is
// tied to a position in the partition's log, and only the partition's owner can write; see [Fence].
//
// # Guarantees
//
// A checkpoint is replaced atomically. One script writes the changes. If more than about 64 KiB of
// the document changed, the parts are written ahead in calls of that size, so that even a large
// slab does not block other Redis clients for long. No checkpoint refers to their versions until
// the final call commits the save. If that call never comes, the old checkpoint stays, and the next
// save removes the leftover parts. When many parts are obsolete, they are removed after the commit
// in equally short calls. Large reads are split too.
//
// Every save picks a new random id, and takes effect only if Redis still has the id that the save
// is based on. A call that reaches Redis late or twice is therefore harmless.
type Store struct {
	client  redis.UniversalClient
	keys    schema.Keys
	escaped bool
	cpu     *flow.CPU
	// Rooms that need more than one call to load do not block small rooms.
	loads, medium, large *flow.Semaphore
}

const (
	// maxConcurrentLoads is how many loads may be in their first (or only) call at a time.
	maxConcurrentLoads = 16
	// maxConcurrentMediumLoads is how many rooms of up to mediumRoomBytes may be read and parsed. Each needs a
	// connection for only one call.
	maxConcurrentMediumLoads = 4
	// maxConcurrentLargeLoads is how many larger rooms may be in further calls. It leaves one of a node's default connections
	// for checkpoints to the short reads of the other rooms. A node with few processors runs fewer, or small rooms wait
	// longer after a takeover.
	maxConcurrentLargeLoads = 3
)

// New returns a store; it does not connect.
func New(c Config) *Store {
	c.Prefix = cmp.Or(c.Prefix, schema.DefaultPrefix)
	if c.CPU == nil {
		c.CPU = flow.NewCPU(flow.HalfOfProcessors())
	}
	return &Store{
		client: c.Client, keys: schema.Keys{Prefix: c.Prefix}, escaped: c.Escaped,
		cpu: c.CPU, loads: flow.NewSemaphore(maxConcurrentLoads), medium: flow.NewSemaphore(maxConcurrentMediumLoads),
		large: flow.NewSemaphore(min(maxConcurrentLargeLoads, flow.HalfOfProcessors())),
	}
}

// Checkpoint is the state of a room at one position in its partition's log.
type Checkpoint struct {
	// Applied is the id of the last entry that the room has applied.
	Applied string
	// Snapshot is the document; nil means an empty one. Load never returns nil.
	Snapshot *room.Snapshot
	// Sessions are loaded in the same order, with every field but Grant.Expires. Their IDs must be
	// unique.
	Sessions []engine.SessionState
	// EdgeOf maps a session id to the incarnation of the edge that holds the session. Entries for
	// unknown sessions and empty incarnations are not stored.
	EdgeOf map[string]string
	// Sent says how far each edge has been sent the room's outputs. It is stored as it is.
	Sent string
	// Format is the format version that Save writes. It defaults to the newest that this build
	// knows. Load does not set it.
	Format int
	// EvenIfEmpty stores a room that has nothing to store. Otherwise its checkpoint is removed.
	EvenIfEmpty bool
	// AcquireSlot, if not nil, is called before each call that writes ahead, and the function that it returns is
	// called afterwards. It lets a large save share bandwidth with other bulk traffic.
	AcquireSlot func() (done func())
}

// Stored describes a room's checkpoint in Redis, so that the next save writes only the changes. It
// is immutable.
type Stored struct {
	id        string       // of the checkpoint
	format    int          // version
	timestamp int64        // of the document
	slabs     []storedSlab // nil if they must all be written
	fields    int          // parts of all slabs
	order     uint64       // hash of the encoded session order
	sessions  map[string]uint64
}

// ID identifies the checkpoint in Redis. It is empty if s is nil.
func (s *Stored) ID() string {
	if s == nil {
		return ""
	}
	return s.id
}

// Unsaved estimates how many bytes of d Save would write. A nil s means that nothing is stored.
// Counting stops once the result exceeds limit.
func (s *Stored) Unsaved(d *document.Handle, limit int) int {
	if s == nil || s.slabs == nil || d.Timestamp() < s.timestamp {
		return d.Size()
	}
	return d.SizeAfter(s.timestamp, limit)
}

func (r *Store) roomKey(partition int, kind, roomID string) string {
	return r.keys.Room(partition, kind, roomID, r.escaped)
}

// RoomKeys returns all keys of a room: checkpoint, document, sessions and tail.
func (r *Store) RoomKeys(partition int, roomID string) (keys []string) {
	for _, kind := range [...]string{roomkey.Checkpoint, roomkey.Document, roomkey.Sessions, roomkey.Tail} {
		keys = append(keys, r.roomKey(partition, kind, roomID))
	}
	return keys
}

// TailKey returns the key of a room's unarchived changes.
func (r *Store) TailKey(partition int, roomID string) string {
	return r.roomKey(partition, roomkey.Tail, roomID)
}

// Live returns the ids of the rooms whose checkpoints have sessions, in no particular order.
func (r *Store) Live(ctx context.Context, partition int) ([]string, error) {
	rooms, err := r.client.SMembers(ctx, r.keys.Live(partition)).Result()
	if err != nil {
		return nil, fmt.Errorf("the rooms of partition %d cannot be listed: %w", partition, err)
	}
	return rooms, nil
}
