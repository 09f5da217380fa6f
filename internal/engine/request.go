package engine

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/weftsync/weft/internal/pieces"
	"github.com/weftsync/weft/internal/rules"
	"github.com/weftsync/weft/room/protocol"
)

// Request is an operation on a room that does not come from a session. It is ordered with the
// sessions' messages, and its outcome depends only on the room and the request, so it can be stored
// in a log.
type Request struct {
	Kind RequestKind `json:"kind"`
	// Client is the client that a write is attributed to, or the client to ban.
	Client string `json:"client,omitempty"`
	// Subject is who makes the request, for the history.
	Subject string `json:"subject,omitempty"`
	// User is the subject for which a backend makes the request, or empty if it names none.
	User string `json:"user,omitempty"`
	// If is the timestamp the document must have for a write; nil means any.
	If *int64 `json:"if,omitempty"`
	// Key and Body identify a retried write; see [Write].
	Key  string `json:"key,omitempty"`
	Body string `json:"body,omitempty"`
	// For is how long a ban lasts or a deleted room refuses joins, in [Clock] units. It is measured
	// from the time of the room's event, because the requester's clock may be wrong.
	For    int64  `json:"for,omitempty"`
	Reason string `json:"reason,omitempty"`
	// Keys lists the keys to read or restore, or the keys that must be unchanged for a write, as
	// canonical JSON strings; nil means all.
	Keys []string `json:"keys,omitempty"`
	// Whole makes a read return all that a backup needs; see room.Exporter.
	Whole bool `json:"whole,omitempty"`
	// DryRun asks only what a restore or a revert would change.
	DryRun bool `json:"dryRun,omitempty"`
	// OnlyDeleted limits a restore to the components that the room lacks.
	OnlyDeleted bool `json:"onlyDeleted,omitempty"`
	// Cures means that a write repairs the room.
	Cures bool `json:"cures,omitempty"`
	// Past is set if Text comes from the room's history.
	Past *Past `json:"past,omitempty"`
	// Text holds the patches to write or a new room's initial snapshot, if any.
	Text []byte `json:"-"`
}

// RequestKind is the type of a request.
type RequestKind string

// The kinds of request.
const (
	AskInfo    RequestKind = "info"
	AskRead    RequestKind = "read"    // Keys or Whole
	AskWrite   RequestKind = "write"   // Client, If, Keys, Key, Body, Text
	AskCreate  RequestKind = "create"  // Text
	AskRestore RequestKind = "restore" // Client, If, Keys, Key, Body, DryRun, OnlyDeleted, Past, Text
	AskRevert  RequestKind = "revert"  // Client, If, Key, Body, DryRun, Past, Text
	AskDelete  RequestKind = "delete"  // For
	AskBan     RequestKind = "ban"     // Client, For, Reason; a zero For lifts the ban
	AskBans    RequestKind = "bans"
	AskSay     RequestKind = "say"  // Text
	AskNotice  RequestKind = "tell" // reports [State.Unreported] changes in a [Notice], not in the answer

	AskGuardedCreate RequestKind = "guarded create" // as AskCreate, and If, Key, Body
	AskGuardedDelete RequestKind = "guarded delete" // as AskDelete, and If, Key, Body
)

// TakesSpace reports whether a request adds a significant amount of stored data. Such a request is
// refused with [ErrNoSpace] while the remaining space is reserved for clients.
func (r *Request) TakesSpace() bool {
	return r.Kind.Adds() && len(r.Text) > 4<<10
}

// Adds reports whether a request may add to a document.
func (k RequestKind) Adds() bool {
	return k == AskWrite || k.Unguarded() == AskCreate || k == AskRestore || k == AskRevert
}

// Begins reports whether a request may leave something stored for a room that does not exist.
func (r *Request) Begins() bool {
	return r.Kind.Unguarded() == AskCreate || r.Kind == AskBan || r.Kind == AskRecover || r.Past != nil && r.Past.Revives && !r.DryRun
}

// Reads reports whether a request changes nothing.
func (k RequestKind) Reads() bool {
	return k == AskInfo || k == AskRead || k == AskBans || k == AskSay || k == AskArchive || k == AskRemind
}

// Answer is a room's response to a request.
type Answer struct {
	// Refused is why the request was refused, as a reason that [Answer.Err] recognizes.
	Refused string `json:"refused,omitempty"`
	Detail  string `json:"detail,omitempty"`
	Info    Info   `json:"info"`
	Bans    []Ban  `json:"bans,omitempty"`
	// Restored is set if a restore or a revert was carried out.
	Restored *Restored `json:"restored,omitempty"`
	// Skipped lists the keys, as canonical JSON strings, that a revert left because of changes after [Past.Upto].
	Skipped []string `json:"skipped,omitempty"`
	// Violations has those of the rules for which the request was refused, or which the room has repaired.
	Violations rules.List `json:"violations,omitzero"`
	// Guarded is set if the room knew the guarded request; see [GuardedOutcome].
	Guarded bool `json:"guarded,omitempty"`
	// Snapshot is what was read, and Patches what was written.
	Snapshot *Snapshot       `json:"-"`
	Patches  json.RawMessage `json:"-"`

	repeated bool // the answer is that of an earlier request with the same key
}

// RoomFailed is the refusal of a room whose engine has panicked.
const RoomFailed = "the room failed; see the server's log"

// Reasons for refusing a request.
var (
	ErrNoRoom    = errors.New("there is no such room")
	ErrExists    = errors.New("the room already exists")
	ErrDeleted   = errors.New("the room was deleted")
	ErrBanned    = errors.New("the client is banned from the room")
	ErrChanged   = errors.New("the document has a different timestamp")
	ErrKeyReused = errors.New("the idempotency key was used for another write")
	ErrTooLarge  = errors.New("the change exceeds the room's size limit")
	ErrNoSpace   = errors.New("there is not enough space in room storage; what is left is reserved for client edits")
	// ErrManyKeys means that nothing was written because the room could not remember another key.
	ErrManyKeys = errors.New("too many writes with an idempotency key in the last few minutes")
	// ErrBadPatch is wrapped by an error that gives the location.
	ErrBadPatch = errors.New("malformed patches")
)

const breaksRules = "breaks rules"

var refusals = map[string]error{
	"no room": ErrNoRoom, "exists": ErrExists, "changed": ErrChanged, "key reused": ErrKeyReused, "too large": ErrTooLarge, "too many keys": ErrManyKeys,
	"bad patch": ErrBadPatch, "bad snapshot": ErrBadSnapshot, "upgrading": ErrUpgrading, "erased": ErrErased,
}

// Err returns why the request was refused, or nil if it was not.
func (a *Answer) Err() error {
	err := refusals[a.Refused]
	switch {
	case a.Refused == "":
		return nil
	case a.Refused == breaksRules && a.Violations.Items != nil:
		return &rules.Error{List: a.Violations}
	case err == nil:
		return errors.New(a.Refused)
	case a.Detail != "":
		return fmt.Errorf("%w: %s", err, a.Detail)
	}
	return err
}

// Encode serializes the request.
func (r *Request) Encode() []byte {
	head, _ := json.Marshal(r) // strings and numbers cannot fail
	return pieces.Append(append(head, '\n'), r.Text)
}

// ParseRequest parses the output of [Request.Encode]. It retains text.
func ParseRequest(text []byte) (*Request, error) {
	head, rest, ok := bytes.Cut(text, []byte("\n"))
	r := &Request{Text: rest}
	if !ok {
		return nil, errors.New("a request is truncated")
	}
	return r, json.Unmarshal(head, r)
}

// noLimits is for input that has already been validated.
var noLimits = protocol.Limits{MaxBufferLength: min(math.MaxInt, maxTimestamp)}

// exists reports whether the room exists from a backend's point of view: it has a document, was
// created, or is occupied.
func (s *State) exists() bool {
	r := s.doc.noted()
	return r.Deleted == 0 && (s.doc.timestamp > 0 || r.Created) || len(s.sessions) > s.hidden
}

// answer carries out a request. The answer describes the room after the request.
func (s *State) answer(r *Request, limits *Limits, now int64) *Answer {
	a, kind := &Answer{}, r.Kind
	if limits.has(edition2) {
		kind = kind.Unguarded()
	}
	a.Guarded = kind != r.Kind
	switch exists := s.exists(); {
	case !limits.has(edition2) && (kind == AskErase || kind == AskRecover || kind == AskArchive || r.Past != nil):
		a.Refused = "upgrading"
	case kind == AskArchive:
	case kind == AskRemind:
		s.remind(r.Client, limits, now)
	case kind == AskRecover:
		s.recover(a, r, limits, now)
	case (exists || limits.has(edition2)) && s.repeats(a, r, now):
	case kind == AskCreate && exists:
		a.Refused = "exists"
	case kind == AskCreate:
		s.guard(a, r, now, func() { s.create(a, r, limits, now) })
	case kind == AskBan:
		s.ban(r, now)
	case kind == AskRead && r.Whole:
		s.export(a, now)
	case r.Kind == AskErase && (exists || s.doc.timestamp > 0):
		s.guard(a, r, now, func() { s.erase(nil, now+r.For, now) })
	case r.Past != nil:
		s.fromPast(a, r, limits, now)
	case !exists:
		a.Refused = "no room"
	case kind == AskWrite && r.Cures && limits.has(edition3):
		s.guard(a, r, now, func() { s.cure(a, r, limits, now) })
	case kind == AskWrite:
		s.guard(a, r, now, func() { s.edit(a, &write{limits: limits, now: now, client: r.Client, author: r.User}, r.Text) })
	case kind == AskRestore && limits.has(edition2):
		s.guard(a, r, now, func() { s.restore(a, r, limits, now) })
	case kind == AskSay:
		s.broadcast("", protocol.Event(r.Text))
	case kind == AskDelete:
		s.guard(a, r, now, func() { s.delete(r, limits, now) })
	case kind == AskRead:
		a.Snapshot = s.doc.only(r.Keys)
	}
	record := s.doc.noted()
	a.Bans = record.banned("", now)
	if !a.repeated {
		a.Info = s.info()
	}
	return a
}

// delete deletes every component and refuses joins for a while. Tombstones remain so that a client
// that was offline cannot bring anything back.
func (s *State) delete(r *Request, limits *Limits, now int64) {
	if limits.has(edition2) {
		s.doc.supersede()
	}
	was := s.doc.Snapshot()
	s.doc.count()
	for at, c := range was.components() {
		if c.kind == live {
			dead := s.doc.writable(uint32(at), true, []byte(c.key), s.doc.timestamp)
			dead.delete(s.doc, deleted, s.doc.timestamp)
			if limits.has(edition2) {
				dead.keepVersion(s.doc, c)
			}
		}
	}
	s.history.deleted(s.doc, was)
	record := s.doc.noted()
	if !limits.has(edition2) {
		record.Writes = nil
	}
	s.ending = s.notifies
	s.end(record, now+r.For, now)
}

// end gives the room a record that says it is deleted, and closes its sessions.
func (s *State) end(record Record, closedUntil, now int64) {
	record.Created, record.Deleted = false, max(1, closedUntil)
	s.doc.note(record)
	s.doc.changed = now
	s.closeAll(func(string) bool { return true }, protocol.CloseRoomDeleted)
}

func (s *State) ban(r *Request, now int64) {
	record := s.doc.noted()
	list := record.banned(r.Client, now)
	if r.For > 0 {
		if len(list) >= maxBans {
			list = list[1:]
		}
		list = append(list, Ban{Client: r.Client, Until: now + r.For, Reason: r.Reason})
		s.closeAll(func(client string) bool { return client == r.Client }, banClose(r.Reason))
	}
	record.Bans = list
	s.doc.note(record)
}

// Barred returns the error for a client that may not join a room: [ErrDeleted] or [ErrBanned],
// depending on how its session was closed. The error's CloseSocket method tells the socket handler
// how to close the socket.
func Barred(why protocol.Close) error { return &barred{why} }

type barred struct{ why protocol.Close }

func (b *barred) CloseSocket() protocol.Close { return b.why }

func (b *barred) Unwrap() error {
	if b.why == protocol.CloseRoomDeleted {
		return ErrDeleted
	}
	return ErrBanned
}

func (b *barred) Error() string {
	if err := b.Unwrap(); err == ErrDeleted { //nolint:errorlint // it is never wrapped here
		return err.Error()
	}
	return ErrBanned.Error() + ": " + b.why.Reason
}

func banClose(reason string) protocol.Close {
	if reason == "" {
		reason = "banned from the room"
	}
	return protocol.PolicyViolation(reason)
}

// closeAll closes the sessions of all matching clients.
func (s *State) closeAll(of func(client string) bool, why protocol.Close) {
	for _, id := range slices.Sorted(maps.Keys(s.sessions)) {
		if of(s.sessions[id].client.id) {
			s.sessions[id].cause = CauseKicked
			s.close(id, why)
		}
	}
}

// AsRead returns what a read of the given keys would have returned when the document was s.
func (s *Snapshot) AsRead(keys []string) *Snapshot { return s.Document().only(quotedKeys(keys)) }

// only returns a snapshot of the given keys, without the record. Nil means all keys.
func (d *Document) only(keys []string) *Snapshot {
	s := d.Snapshot()
	s.record = nil
	if d.passes() { // says nothing yet, and a room that is created from s skips ahead anyway
		s.forgotten = s.forgotten[:len(s.forgotten)-1]
	}
	if keys == nil {
		return s
	}
	s.pages, s.size, s.memory = nil, 0, 0
	for _, key := range keys {
		if at, known := d.index[key]; known {
			s.add(d.at(at))
		}
	}
	return s
}
