package room

import (
	"context"
	"encoding/json"
	"time"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/storage"
	"github.com/weftsync/weft/room/protocol"
)

// Host holds rooms and lets a backend read and change them without a session. A [Manager] is a Host
// for the rooms in its process. A cluster node is a Host for all rooms, whichever node owns them.
// Code written against Host therefore runs on one node or many. To wrap a Host, embed it in a struct.
//
// In addition to the errors it lists, a method may return errors from the context, from
// [Manager.Room] and, in a cluster, from the node.
type Host interface {
	// Connect adds a session to a room.
	Connect(ctx context.Context, room string, o ConnectOptions) (Session, error)
	// List lists rooms in bytewise id order, including rooms that are only in storage. more reports
	// whether further rooms follow. List returns [ErrNotListed] if the storage cannot list its
	// rooms.
	List(ctx context.Context, o ListOptions) (rooms []Info, more bool, err error)
	// Info describes a room. It may return [ErrNoRoom].
	Info(ctx context.Context, room string) (Info, error)
	// Document reads a room's document, limited to keys if any are given. It may return
	// [ErrNoRoom].
	Document(ctx context.Context, room string, keys ...string) (*Snapshot, error)
	// Write applies w as a single change, broadcasts it like any other, and returns the document's
	// new timestamp. After a successful return, the change is stored where it outlives the
	// process. Write may return [ErrNoRoom], [ErrChanged], [ErrKeyReused], [ErrTooLarge],
	// [ErrNoSpace] or an error wrapping [ErrBadPatch].
	Write(ctx context.Context, room string, w Write) (timestamp int64, err error)
	// Say broadcasts an application-defined message to a room: {"type":"event","event":…} with any
	// JSON value. canvas-store's own client ignores it, so applications read it from the WebSocket.
	// Clients that are not connected never receive it. Say may return [ErrNoRoom], or an error
	// wrapping [ErrBadPatch] if event is not JSON.
	Say(ctx context.Context, room string, event json.RawMessage) error
	// Create creates a room, initialized from s if s is not nil. It may return [ErrExists],
	// [ErrTooLarge] or [ErrNoSpace].
	Create(ctx context.Context, room string, s *Snapshot) (Info, error)
	// Delete deletes a room and closes its sessions. No client can join until closedFor has passed
	// or the room is recreated. Delete may return [ErrNoRoom].
	Delete(ctx context.Context, room string, closedFor time.Duration) error
	// CreateGuarded is [Host.Create] with a guard. A repeat returns the first result. Like the next two methods, it
	// may also return [ErrChanged], [ErrKeyReused] or [ErrManyKeys].
	CreateGuarded(ctx context.Context, room string, s *Snapshot, g Guard) (Info, error)
	// DeleteGuarded is [Host.Delete] with a guard.
	DeleteGuarded(ctx context.Context, room string, closedFor time.Duration, g Guard) error
	// Erase deletes a room as [Host.DeleteGuarded] does, even one that is already deleted, and returns
	// once its content and history are gone from everything that the host stores. No late write and no
	// returning client brings them back. After an error, call it again.
	Erase(ctx context.Context, room string, closedFor time.Duration, g Guard) error
	// Restore makes the changes of [Difference] as one step in the room's order, whatever others write
	// meanwhile. It may return the errors of [Host.Write].
	Restore(ctx context.Context, room string, r Restore) (Restored, error)
	// Sessions lists a room's sessions, hidden ones included. The order depends on the host.
	Sessions(ctx context.Context, room string) ([]SessionInfo, error)
	// SetPermission changes what a session may do; an empty permission means [ReadOnly]. Like the
	// next three methods, it may return [ErrNoSession].
	SetPermission(ctx context.Context, room, session string, p Permission) error
	// SetRole changes a session's role under the rules, starting with its next message and until its
	// next token. An empty role means their default role.
	SetRole(ctx context.Context, room, session, role string) error
	// SetMetadata replaces a session's metadata; nil clears it.
	SetMetadata(ctx context.Context, room, session string, metadata json.RawMessage) error
	// Disconnect closes a session's socket, and removes the session. A zero code means 1000.
	// The client reconnects at once; to keep it out, use [Host.Ban].
	Disconnect(ctx context.Context, room, session string, c protocol.Close) error
	// Ban closes a client's sessions and keeps it out of the room for d, on every node. A zero
	// duration lifts the ban. A page gets another client id when it reloads, so use [Moderator] to ban a user from the room.
	Ban(ctx context.Context, room, client string, d time.Duration, reason string) error
	// Bans lists a room's bans of clients.
	Bans(ctx context.Context, room string) ([]Ban, error)
	// Flush returns once the room's current state is stored where it outlives the process.
	Flush(ctx context.Context, room string) error
	// ExportIDs lists, like [Host.List], the id of every room for which something may be stored,
	// including rooms that were deleted or cannot be read.
	ExportIDs(ctx context.Context, o ListOptions) (ids []string, more bool, err error)
	// Export reads a room's document together with its bans and, if the room was deleted, its
	// tombstones and deletion: see [Snapshot.Bans] and [Snapshot.ClosedUntil]. It returns [ErrNoRoom]
	// if none of these exists.
	Export(ctx context.Context, room string) (*Snapshot, error)
	// ArchiveStatus describes this node's share of the archiving. It does no I/O. ok is false without an archive.
	ArchiveStatus() (s ArchiveStatus, ok bool)

	Moderator
	Historian

	// Driver is for Weft's own packages, which reach the host's rules, budgets and nodes through it.
	Driver() driver.Host
}

// NotAsked is the error a [Host] returns when a request never reached the room, so nothing has
// changed. After any other error that does not come from the room, the request may have taken
// effect.
type NotAsked struct{ Why error }

func (e *NotAsked) Error() string { return e.Why.Error() }
func (e *NotAsked) Unwrap() error { return e.Why }

// ErrNotListed means that the storage cannot list its rooms.
var ErrNotListed = storage.ErrNotListed

// ListOptions selects the rooms that [Host.List] returns. Its fields are:
//
//	Prefix, After string // the ids start with Prefix, and sort after After
//	Limit         int    // default 100
//	Deleted       bool   // also list the rooms that were deleted or erased
type ListOptions = driver.ListOptions

// Reasons for which a room refuses a request or a client.
var (
	ErrNoRoom    = request.ErrNoRoom    // there is no such room
	ErrExists    = request.ErrExists    // the room already exists
	ErrDeleted   = request.ErrDeleted   // the room was deleted, and refuses joins for a while
	ErrBanned    = request.ErrBanned    // the client is banned from the room
	ErrChanged   = request.ErrChanged   // the document has a different timestamp
	ErrKeyReused = request.ErrKeyReused // the idempotency key was used for another write
	ErrManyKeys  = request.ErrManyKeys  // the room cannot remember another idempotency key yet
	ErrTooLarge  = request.ErrTooLarge  // the change exceeds the room's size limit
	ErrNoSpace   = request.ErrNoSpace   // the space left in storage is reserved for client edits
	ErrBadPatch  = patch.ErrMalformed   // malformed patches; the error that wraps it gives the location
)

// ErrDamaged is wrapped by the error of a call that needs a damaged or missing object of the archive, or a room
// that is damaged in a cluster's Redis.
// Trying again does not help. Restoring or erasing the room does, as does `weft archive repair`. The error
// of an attempt to create the room also wraps [ErrExists].
var ErrDamaged = request.ErrDamaged

// Info describes a room. Its fields are:
//
//	ID         string
//	Timestamp  int64      // of the document
//	Keys       int        // components, excluding deleted ones
//	Bytes      int        // approximate document size
//	Sessions   int        // excluding hidden ones
//	LastChange *time.Time // when the document last changed; nil if unknown
//	Owner      string     // the node that owns the room; empty if none, or if there is only one node
//	Damaged    bool       // set by List if nothing else can be read of the room; see ErrDamaged
//	Deleted    bool       // set by List; see ListOptions.Deleted
type Info = meta.Info

// Ban keeps a client out of a room. Its fields are:
//
//	Client string
//	Until  int64 // a time in 10 µs since 1970
//	Reason string
type Ban = meta.Ban

// Write is a change to a document by a backend.
type Write struct {
	// Patches is a list of patches, as in the documentPatches member of a client message. They are
	// applied as one change.
	Patches json.RawMessage
	// Client is the clientId that the change is attributed to. It need not belong to a real client.
	// Default "server".
	Client string
	// If, when not nil, is the timestamp the document must have. With Keys set, it is enough that
	// those keys have not changed since then.
	If   *int64
	Keys []string
	// Key is an optional idempotency key that makes retries safe: for a day, another write with the
	// same key only returns the first write's timestamp. A room remembers 4096 keys and evicts the
	// oldest to make space, but keeps each for at least five minutes. If none can be evicted yet,
	// the write fails with [ErrManyKeys] and nothing is written.
	Key string
	// Body distinguishes a retry from a different write, which must not reuse the key. If empty, it
	// is derived from the rest of the write.
	Body string
}
