package room

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/weftsync/weft/internal/pieces"
	"github.com/weftsync/weft/internal/usertext"
	"github.com/weftsync/weft/room/protocol"
)

// Host holds rooms and lets a backend read and change them without a session. A [Manager] is a Host
// for the rooms in its process. A cluster node is a Host for all rooms, whichever node owns them.
// Code written against Host therefore runs on one node or many.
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
	// JSON value. The published client ignores it, so applications read it from the WebSocket.
	// Clients that are not connected never receive it. Say may return [ErrNoRoom], or an error
	// wrapping [ErrBadPatch] if event is not JSON.
	Say(ctx context.Context, room string, event json.RawMessage) error
	// Create creates a room, initialized from s if s is not nil. It may return [ErrExists],
	// [ErrTooLarge] or [ErrNoSpace].
	Create(ctx context.Context, room string, s *Snapshot) (Info, error)
	// Delete deletes a room and closes its sessions. No client can join until closedFor has passed
	// or the room is recreated. Delete may return [ErrNoRoom].
	Delete(ctx context.Context, room string, closedFor time.Duration) error
	// Sessions lists a room's sessions.
	Sessions(ctx context.Context, room string) ([]SessionInfo, error)
	// SetPermission changes what a session may do. Like the next two methods, it may return
	// [ErrNoSession].
	SetPermission(ctx context.Context, room, session string, p Permission) error
	// SetMetadata replaces a session's metadata; nil clears it.
	SetMetadata(ctx context.Context, room, session string, metadata json.RawMessage) error
	// Disconnect closes a session's socket, and removes the session.
	// The client reconnects at once; to keep it out, use [Host.Ban].
	Disconnect(ctx context.Context, room, session string, c protocol.Close) error
	// Ban closes a client's sessions and keeps it out of the room for d, on every node. A zero
	// duration lifts the ban.
	Ban(ctx context.Context, room, client string, d time.Duration, reason string) error
	// Bans lists a room's bans.
	Bans(ctx context.Context, room string) ([]Ban, error)
	// Flush returns once the room's current state is stored where it outlives the process.
	Flush(ctx context.Context, room string) error
}

// NotAsked is the error a [Host] returns when a request never reached the room, so nothing has
// changed. After any other error that does not come from the room, the request may have taken
// effect.
type NotAsked struct{ Why error }

func (e *NotAsked) Error() string { return e.Why.Error() }
func (e *NotAsked) Unwrap() error { return e.Why }

// ErrNotListed means that the storage cannot list its rooms.
var ErrNotListed = errors.New("the storage cannot list its rooms")

// ListOptions selects up to Limit rooms (default 100) whose ids start with Prefix and sort after
// After.
type ListOptions struct {
	Prefix, After string
	Limit         int
}

// Info describes a room.
type Info struct {
	ID        string `json:"id"`
	Timestamp int64  `json:"timestamp"` // document timestamp
	Keys      int    `json:"keys"`      // components, excluding deleted ones
	Bytes     int    `json:"bytes"`     // approximate document size
	Sessions  int    `json:"sessions"`
	// LastChange is when the document last changed, or nil if unknown.
	LastChange *time.Time `json:"lastChange"`
	// Owner names the node that owns the room. It is empty if there is no owner or only one node.
	Owner string `json:"owner"`
}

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

// NewWrite returns the request for a write. The error wraps [ErrBadPatch] if the patches are
// malformed or exceed the limits.
func NewWrite(w Write, limits protocol.Limits) (*Request, error) {
	if err := usertext.CheckUTF8(w.Patches); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrBadPatch, err)
	}
	if _, err := ParsePatches(w.Patches, limits); err != nil {
		return nil, err
	}
	r := &Request{Kind: AskWrite, Client: w.Client, If: w.If, Keys: quotedKeys(w.Keys), Text: w.Patches}
	if r.Client == "" {
		r.Client = "server"
	}
	r.setKey(w.Key, w.Body)
	return r, nil
}

// setKey gives a request an idempotency key, unless key is empty; see [Write].
func (r *Request) setKey(key, body string) {
	if key == "" {
		return
	}
	r.Key, r.Body = digest(key), digest(body)
	if body == "" {
		condition := ""
		if r.If != nil {
			condition = fmt.Sprint(*r.If)
		}
		parts := []string{r.Client, condition, pieces.String(r.Text)}
		if r.Kind != AskWrite { // whose digests are in rooms that earlier releases stored
			parts = append(parts, string(r.Kind), fmt.Sprint(r.For))
		}
		r.Body = digest(parts...)
	}
}

// digest returns a short hash of a list of strings.
func digest(texts ...string) string {
	h := sha256.New()
	for _, t := range texts {
		_, _ = fmt.Fprintf(h, "%d:%s", len(t), t)
	}
	return base64.RawURLEncoding.EncodeToString(h.Sum(nil)[:12])
}

// NewSay returns a request to broadcast an event.
func NewSay(event json.RawMessage) (*Request, error) {
	if err := usertext.CheckUTF8(event); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrBadPatch, err)
	}
	if !json.Valid(event) {
		return nil, fmt.Errorf("%w: this is not JSON", ErrBadPatch)
	}
	return &Request{Kind: AskSay, Text: event}, nil
}

// NewRead returns a request to read a document, or only the given keys.
func NewRead(keys []string) *Request {
	return &Request{Kind: AskRead, Keys: quotedKeys(keys)}
}

func quotedKeys(keys []string) (quoted []string) {
	for _, key := range keys {
		quoted = append(quoted, string(protocol.AppendQuoted(nil, key)))
	}
	return quoted
}

// NewCreate returns a request to create a room from s, or an empty room if s is nil.
func NewCreate(s *Snapshot) (*Request, error) {
	r := &Request{Kind: AskCreate}
	if s == nil {
		return r, nil
	}
	bare, err := s.WithRecord(nil)
	if err == nil {
		if s.record != nil { // this much of the record is about the document
			bare.record = &Record{Superseded: s.record.Superseded}
		}
		r.Text, err = bare.MarshalJSON()
	}
	return r, err
}

// NewBan returns a request to ban a client or lift its ban.
func NewBan(client string, d time.Duration, reason string) *Request {
	return &Request{Kind: AskBan, Client: client, For: clockUnits(d), Reason: protocol.CutReason(reason)}
}

// NewDelete returns a request to delete a room.
func NewDelete(closedFor time.Duration) *Request {
	return &Request{Kind: AskDelete, For: clockUnits(closedFor)}
}

// clockUnits converts a duration to [Clock] units.
func clockUnits(d time.Duration) int64 { return d.Microseconds() / 10 }

// FromClock converts a [Clock] value to a time.
func FromClock(c int64) time.Time { return time.UnixMicro(c * 10).UTC() }

// info describes the room.
func (s *State) info() Info {
	i := s.doc.info()
	i.Sessions = len(s.sessions) - s.hidden
	return i
}

// StoredInfo describes a room that is not in memory, and reports whether it exists from a backend's
// point of view.
func StoredInfo(s *Snapshot, sessions []SessionState) (Info, bool) {
	state := State{doc: &Document{timestamp: s.timestamp, changed: s.changed, record: s.record, pages: s.pages, size: s.size}}
	i := state.doc.info()
	for _, x := range sessions {
		if !isHidden(x.ID) {
			i.Sessions++
		}
	}
	return i, state.exists() || i.Sessions > 0
}

func (d *Document) info() Info {
	i := Info{Timestamp: d.timestamp, Bytes: d.size}
	for _, p := range d.pages {
		for _, c := range p.components {
			if c.kind == live {
				i.Keys++
			}
		}
	}
	if d.changed > 0 {
		at := FromClock(d.changed)
		i.LastChange = &at
	}
	return i
}
