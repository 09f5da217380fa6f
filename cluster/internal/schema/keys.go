package schema

import (
	"strconv"
	"strings"

	"github.com/weftsync/weft/cluster/internal/roomkey"
)

// DefaultPrefix begins every key unless another prefix is configured.
const DefaultPrefix = "weft:"

// Keys builds the names of the Redis keys, all under one prefix. The keys of a partition share a
// hash tag, as do the keys of a node, so that a script can use them together in a Redis Cluster.
// While a slot is migrating, a script runs only if all its keys exist, so a partition's Own, Log,
// Meta and Base always exist.
type Keys struct{ Prefix string }

// Partition returns a partition's key, {pN}:what.
func (k Keys) Partition(n int, what string) string {
	return k.Prefix + "{p" + strconv.Itoa(n) + "}:" + what
}

// Fence returns the keys that a [Fenced] script takes first.
func (k Keys) Fence(n int) []string { return []string{k.Own(n), k.Meta(n), k.Log(n), k.Base(n)} }

// Own is the ownership hash: epoch, owner, link (in the owner's chain of writes); after a release
// also released, cut, next, recent.
func (k Keys) Own(n int) string { return k.Partition(n, "own") }

// Log is a stream of batches: p (the previous id), b.
func (k Keys) Log(n int) string { return k.Partition(n, "log") }

// Meta is a hash of log metadata: size (bytes, roughly), last (id), history and unchecked (see
// append.lua), large (parts stored beside the log).
func (k Keys) Meta(n int) string { return k.Partition(n, "meta") }

// Base is a hash describing the start of the log: position, edges, voids. It also holds place → an
// item's failed tries; deaths: how many owners have died since one survived the log; suspect: the
// entry that the last of them was about to apply; restoring: where an unfinished restore began; born,
// archiver and compared: see archive/adopt.lua.
func (k Keys) Base(n int) string { return k.Partition(n, "base") }

// Rooms is a sorted set of the ids of all rooms that were joined or created, all with the same
// score.
func (k Keys) Rooms(n int) string { return k.Partition(n, "rooms") }

// Live is the set of rooms whose checkpoints have sessions.
func (k Keys) Live(n int) string { return k.Partition(n, "live") }

// Version is the set of rooms whose checkpoints are in a format version. The oldest version has no
// such set. Old releases have left an empty name in that of version 2.
func (k Keys) Version(n, version int) string { return k.Partition(n, "v"+strconv.Itoa(version)) }

// Room is one of the three hashes of a room's checkpoint, or its tail. See [roomkey] for kind and escaped.
//
//	r:<room>  id, format, log position, timestamp and session order; d0, d1, … hold each page's
//	          version and number of parts, 64 pages per field
//	d:<room>  for each page of the document, the fields <page>@<version>, <page>@<version>.1, …
//	          with up to 16 KiB of text each
//	s:<room>  the sessions, by id
//	t:<room>  a string of changes that the checkpoint covers and the archive lacks
func (k Keys) Room(n int, kind, room string, escaped bool) string {
	return k.Partition(n, roomkey.Name(kind, room, escaped))
}

// Due is a sorted set: room that the archive may lack → the time of its oldest unarchived change in ms,
// or 0 if it only has to be compared with the archive.
func (k Keys) Due(n int) string { return k.Partition(n, "due") }

// Damaged is a sorted set of the rooms whose checkpoints are corrupt. All scores are 0.
func (k Keys) Damaged() string { return k.Prefix + "damaged" }

// Replace exists, for a short time, while a room's owner may replace the room's corrupt checkpoint.
func (k Keys) Replace(room string) string { return k.Prefix + "replace:" + room }

// Gone is the set of rooms that an application has removed from its storage, and that have yet to leave Redis.
func (k Keys) Gone(n int) string { return k.Partition(n, "gone") }

// Rejected is a string that expires: why an application's storage has last rejected a room.
func (k Keys) Rejected(n int, room string) string { return k.Partition(n, "rejected:"+room) }

// Archive is a hash about the cluster's archive; see package archiver.
func (k Keys) Archive() string { return k.Prefix + "archive" }

// ArchiveHolder is a string that expires: the token with which the cluster holds its archive.
func (k Keys) ArchiveHolder() string { return k.Prefix + "archive:holder" }

// Hooks is a key of a partition's queue of webhooks:
//
//	hooks            stream  events: e (JSON)
//	hooks:queued     zset    room → sequence of its last event, kept for a day
//	hooks:refused    zset    the same for events that are not in any log
//	hooks:refusals   hash    room → refused clients not yet reported
//	hooks:done       hash    endpoint → the event up to which it is done
//	hooks:parked:E   hash    event id → event parked for endpoint E (JSON)
//	hooks:waiting:E  zset    id of an event to retry → retry time, in ms
//	hooks:failed:E   zset    id of a failed event → expiry time
func (k Keys) Hooks(n int, parts ...string) string {
	return k.Partition(n, strings.Join(append([]string{"hooks"}, parts...), ":"))
}

// HooksOff is a hash: endpoint that wants no more events → fingerprint of its settings.
func (k Keys) HooksOff() string { return k.Prefix + "hooks:off" }

// HooksWoken is the set of partitions whose queue a node other than the owner has added to.
func (k Keys) HooksWoken() string { return k.Prefix + "hooks:woken" }

// Large is a list of the parts of an edge's message that is too large for the log. It is not a
// string because Redis occasionally copies a growing string in full, which blocks all its clients.
func (k Keys) Large(n int, edge string, number uint64) string {
	return k.Partition(n, "large:"+edge+":"+strconv.FormatUint(number, 10))
}

// LargePart is the size in bytes of every part but the last. At 8 MB/s a part delays other traffic
// by 8 ms.
const LargePart = 64 << 10

// LargeParts returns the number of parts needed for length bytes.
func LargeParts(length int) int { return (length + LargePart - 1) / LargePart }

// Node returns a node's key, n:{incarnation}:what. Besides Out and OutMeta there are the streams
// hot, cold and in, which wake the node's blocking reads.
func (k Keys) Node(incarnation, what string) string {
	return k.Prefix + "n:{" + incarnation + "}:" + what
}

// Out is the stream from owners to a node: o (the owner's node), n (its sequence number), c
// (earlier entries were dropped), b.
func (k Keys) Out(incarnation string) string { return k.Node(incarnation, "out") }

// OutMeta is a hash of metadata for Out: put and got (bytes), o:{J} (the last number from each
// owner node J), id (of the last entry), gone (the node was declared dead).
func (k Keys) OutMeta(incarnation string) string { return k.Node(incarnation, "meta") }

// Findings is a string that expires: the problems that a node sees, as a JSON list.
func (k Keys) Findings(incarnation string) string { return k.Node(incarnation, "findings") }

// Leases is a sorted set: incarnation → lease expiry; "!" + incarnation → when it was declared
// dead. Both are in ms on Redis's clock.
func (k Keys) Leases() string { return k.Prefix + "leases" }

// Secret is a string: the secret that seals the links between nodes.
func (k Keys) Secret() string { return k.Prefix + "secret" }

// Cfg is a hash: the version that all nodes write, that version's ring parameters, and the cluster
// id.
func (k Keys) Cfg() string { return k.Prefix + "cfg" }

// Downgrade is a hash: version (an earlier version that a joining node can read) and since (when it was
// requested).
func (k Keys) Downgrade() string { return k.Prefix + "lower" }

// Memos is a hash of short texts shared by all nodes, by name. Its version field changes with every
// update.
func (k Keys) Memos() string { return k.Prefix + "memos" }

// The fields of Memos that are no memos. MemosMerged exists once those of the archive have been added.
const MemosVersion, MemosMerged = "version", "merged"

// Receipts are two hashes of what the API answered to requests that had an
// idempotency key; see receipt.lua.
func (k Keys) Receipts() []string {
	return []string{k.Prefix + "{receipts}:a", k.Prefix + "{receipts}:b"}
}

// RequestedState is a string, kept for an hour: the state that an operator has set for a node (active,
// cordoned or drained).
func (k Keys) RequestedState(node string) string { return k.Prefix + "requested:" + node }

// Events is a stream of notable events from all nodes: e, see [journal.Entry].
//
// [journal.Entry]: https://pkg.go.dev/github.com/weftsync/weft/internal/observe/journal#Entry
func (k Keys) Events() string { return k.Prefix + "events" }

// Tracing is a sorted set: traced room → when tracing ends, in ms on the lease clock.
func (k Keys) Tracing() string { return k.Prefix + "tracing" }

// Trace is a stream of a traced room's frames: f (a list of frames).
func (k Keys) Trace(room string) string { return k.Prefix + "trace:" + room }

// Traced is a sorted set: incarnation → when it stops recording the room's frames, in ms.
func (k Keys) Traced(room string) string { return k.Prefix + "traced:" + room }

// Escaped exists once room ids with braces are escaped in keys. They then stay so, even if the data
// moves to a Redis that would not need it.
func (k Keys) Escaped() string { return k.Prefix + "escaped" }

// Permit is the key on which permit.lua tries each command.
func (k Keys) Permit() string { return k.Prefix + "permit" }

// Probe is never written. Reading those of two partitions shows whether Redis is sharded, and a SET with XX
// shows whether it is full.
func (k Keys) Probe(n int) string { return k.Partition(n, "probe") }

// Migrating is a hash: the token and the progress of the node that is migrating from release 0.1.
func (k Keys) Migrating() string { return k.Prefix + "migrating" }

// Unmigrated is the set of partitions that may have rooms which the migration could not read.
func (k Keys) Unmigrated() string { return k.Prefix + "unmigrated" }

// The names that the migration adds to a partition; see [Keys.Partition].
const (
	// OldLayoutPrefix precedes the names of the old log, base and tries.
	OldLayoutPrefix = "schema1:"
	// Unreadable is a sorted set of the rooms that could not be converted.
	Unreadable = OldLayoutPrefix + "unreadable"
	// Elsewhere is a hash: room → the other partition that has its checkpoint. A program that used
	// store.Redis without a cluster chose the partitions itself.
	Elsewhere = OldLayoutPrefix + "elsewhere"
)
