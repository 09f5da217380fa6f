package checkpoint

import (
	"context"
	_ "embed" // the scripts
	"fmt"
	"runtime"
	"strconv"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/internal/roomkey"
	"github.com/weftsync/weft/room"
)

// Config says where a [Store] keeps its rooms.
type Config struct {
	// Client is used for all calls and is never closed. It may retry: every call is idempotent.
	Client redis.UniversalClient
	// Prefix starts every key. It must not contain braces, which Redis Cluster treats as a hash
	// tag. Default "weft:".
	Prefix string
	// Escaped says that room ids with braces are escaped in keys; see [roomkey].
	Escaped bool
}

// DefaultPrefix begins every key in Redis unless another prefix is configured.
const DefaultPrefix = "weft:"

// Store keeps the checkpoints of a cluster's rooms. Create one with [New]. It is safe for
// concurrent use.
//
// Unlike the other stores, it is not a [room.Storage]. It stores a room as a [Checkpoint], which is
// tied to a position in the partition's log, and only the partition's owner can write; see [Fence].
//
// # Keys
//
// All keys of a partition share the hash tag {p<N>}, so that one script can use them in Redis
// Cluster. With the default prefix they are:
//
//	weft:{p7}:own       hash  the partition's epoch and owner, whether it is released, and the
//	                          last link of the chain; see [Chain]
//	weft:{p7}:live      set   rooms whose checkpoints have sessions
//	weft:{p7}:rooms     zset  the ids for listings, which include every room with a checkpoint
//	weft:{p7}:v2        set   rooms whose checkpoints are in format version 2; likewise for every
//	                          version but the oldest, see [VersionKey]
//	weft:{p7}:r:<room>  hash  the checkpoint: id, format, log position, timestamp and session
//	                          order; d0, d1, … hold each page's version and number of parts,
//	                          64 pages per field
//	weft:{p7}:d:<room>  hash  the document: for each [room.Page], the fields <page>@<version>,
//	                          <page>@<version>.1, … with up to 16 KiB of text each
//	weft:{p7}:s:<room>  hash  the sessions, by id
//
// # Guarantees
//
// A checkpoint is replaced atomically. One script writes the changes. If more than about 64 KiB of
// the document changed, the parts are written ahead in calls of that size, so that even a large
// page does not block other Redis clients for long. No checkpoint refers to their versions until
// the final call commits the save. If that call never comes, the old checkpoint stays, and the next
// save removes the leftover parts. When many parts are obsolete, they are removed after the commit
// in equally short calls. Reads are split the same way.
//
// Every save picks a new random id, and takes effect only if Redis still has the id that the save
// is based on. A call that reaches Redis late or twice is therefore harmless.
type Store struct {
	client  redis.UniversalClient
	prefix  string
	escaped bool
	// These semaphores limit concurrent loads. Rooms that need more than one call neither block
	// small rooms nor take every processor for parsing.
	loads, large chan struct{}
}

// loadsAtOnce is how many loads may be in their first (or only) call at a time.
const loadsAtOnce = 16

// New returns a store; it does not connect.
func New(c Config) *Store {
	if c.Prefix == "" {
		c.Prefix = DefaultPrefix
	}
	return &Store{
		client: c.Client, prefix: c.Prefix, escaped: c.Escaped,
		loads: make(chan struct{}, loadsAtOnce), large: make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/2)),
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
	Sessions []room.SessionState
	// EdgeOf maps a session id to the incarnation of the edge that holds the session. Entries for
	// unknown sessions and empty incarnations are not stored.
	EdgeOf map[string]string
	// Sent says how far each edge has been sent the room's outputs. It is stored as it is.
	Sent string
	// Format is the format version that Save writes. It defaults to the newest that this build
	// knows. Load does not set it.
	Format int
	// Turn, if not nil, is called before each call that writes ahead, and its result after it. It
	// lets a large save take turns with other bulk traffic.
	Turn func() (done func())
}

// Stored describes a room's checkpoint in Redis, so that the next save writes only the changes. It
// is immutable.
type Stored struct {
	id        string       // of the checkpoint
	format    int          // version
	timestamp int64        // of the document
	pages     []storedPage // nil if they must all be written
	fields    int          // parts of all pages
	order     uint64       // hash of the encoded session order
	sessions  map[string]uint64
}

// Unsaved estimates how many bytes of d Save would write. A nil s means that nothing is stored.
// Counting stops once the result exceeds enough.
func (s *Stored) Unsaved(d *room.Document, enough int) int {
	if s == nil || s.pages == nil || d.Timestamp() < s.timestamp {
		return d.Size()
	}
	return d.SizeAfter(s.timestamp, enough)
}

// PartitionKey returns the partition's key with the given name.
func PartitionKey(prefix string, partition int, name string) string {
	return prefix + "{p" + strconv.Itoa(partition) + "}:" + name
}

// OwnKey returns the key of the hash that records a partition's owner. Its fields are epoch, owner,
// released (1 if the owner has given the partition up) and link; see [Chain].
func OwnKey(prefix string, partition int) string { return PartitionKey(prefix, partition, "own") }

// VersionKey returns the key of the set of a partition's rooms whose checkpoints have the given
// format version. The oldest version has no such set.
func VersionKey(prefix string, partition, version int) string {
	return PartitionKey(prefix, partition, "v"+strconv.Itoa(version))
}

func (r *Store) key(partition int, name string) string {
	return PartitionKey(r.prefix, partition, name)
}

func (r *Store) roomKey(partition int, kind, roomID string) string {
	return r.key(partition, roomkey.Name(kind, roomID, r.escaped))
}

// Live returns the ids of the rooms whose checkpoints have sessions, in no particular order.
func (r *Store) Live(ctx context.Context, partition int) ([]string, error) {
	rooms, err := r.client.SMembers(ctx, r.key(partition, "live")).Result()
	if err != nil {
		return nil, fmt.Errorf("the rooms of partition %d cannot be listed: %w", partition, err)
	}
	return rooms, nil
}

//go:embed scripts/fence.lua
var fenceLua string
