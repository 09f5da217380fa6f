// Package request has what a backend can ask of a room, and the room's answers. Both are plain data, which a cluster stores
// in its log. The engine carries a request out.
package request

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"

	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/memory/pieces"
)

// Request is an operation on a room that does not come from a session. It is ordered with the
// sessions' messages, and its outcome depends only on the room and the request, so it can be stored
// in a log.
type Request struct {
	Kind Kind `json:"kind"`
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
	// For is how long a ban lasts or a deleted room refuses joins, in [meta.Clock] units. It is measured
	// from the time of the room's event, because the requester's clock may be wrong.
	For    int64  `json:"for,omitempty"`
	Reason string `json:"reason,omitempty"`
	// Measure is the measure to impose or lift.
	Measure *meta.Measure `json:"measure,omitempty"`
	// Keys lists the keys to read or restore, or the keys that must be unchanged for a write, as
	// canonical JSON strings; nil means all.
	Keys []string `json:"keys,omitempty"`
	// Whole makes a read return all that a backup needs; see room.Host.Export. With [AskBans], it asks for [Answer.Removal].
	Whole bool `json:"whole,omitempty"`
	// DryRun asks only what a restore or a revert would change.
	DryRun bool `json:"dryRun,omitempty"`
	// OnlyDeleted limits a restore to the components that the room lacks.
	OnlyDeleted bool `json:"onlyDeleted,omitempty"`
	// Cures means that a write repairs the room.
	Cures bool `json:"cures,omitempty"`
	// Past is set if Text comes from the room's history.
	Past *Past `json:"past,omitempty"`
	// Text is patches, a snapshot, the plan of a revert or an event, depending on Kind.
	Text []byte `json:"-"`
}

// Past says where in a room's history the content of a request comes from.
type Past struct {
	// From is the earliest timestamp that it comes from. After a later erasure, the request is refused.
	From int64 `json:"from"`
	// Time is when the state that a restore goes back to came about, as a [meta.Clock] value.
	Time int64 `json:"time,omitempty"`
	// Upto is the last timestamp that a revert has taken into account.
	Upto int64 `json:"upto,omitempty"`
	// Undoes is for the history, which records what a revert has undone.
	Undoes meta.Scope `json:"undoes,omitzero"`
	// Revives lets the request bring back a deleted room.
	Revives bool `json:"revives,omitempty"`
}

// Kind is the type of a request.
type Kind string

// The kinds of request.
const (
	AskInfo    Kind = "info"
	AskRead    Kind = "read"    // Keys or Whole; Text is a search.Query, which the engine leaves to its driver
	AskWrite   Kind = "write"   // Client, If, Keys, Key, Body, Text
	AskCreate  Kind = "create"  // Text
	AskRestore Kind = "restore" // Client, If, Keys, Key, Body, DryRun, OnlyDeleted, Past, Text
	AskRevert  Kind = "revert"  // Client, If, Key, Body, DryRun, Past, Text
	AskDelete  Kind = "delete"  // For
	AskBan     Kind = "ban"     // Client, For, Reason; a zero For lifts the ban
	AskBans    Kind = "bans"
	AskSay     Kind = "say"  // Text
	AskNotice  Kind = "tell" // reports the latest changes in a notice, not in the answer

	AskGuardedCreate Kind = "guarded create" // as AskCreate, and If, Key, Body
	AskGuardedDelete Kind = "guarded delete" // as AskDelete, and If, Key, Body
)

// Requests that concern the archive.
const (
	AskErase   Kind = "erase"   // as AskGuardedDelete; also for a room that is already deleted
	AskRecover Kind = "recover" // Text is a snapshot with changes that the room has lost
	AskArchive Kind = "archive" // changes nothing; the host archives the room at once
)

// AskRemind has a session sent its pending corrections, although it has sent no patch since its reconnect. Client
// is the session's id. It changes nothing.
const AskRemind Kind = "remind"

// AskModerate imposes a measure about a subject: Measure, For. A zero For lifts it.
const AskModerate Kind = "moderate"

// Moderates reports whether a request imposes or lifts a measure. Such a request may be repeated.
func Moderates(r *Request) bool { return r.Kind == AskBan || r.Kind == AskModerate }

// guarded maps each guarded kind of request to its plain kind. They are kinds of their own because an
// earlier release would ignore the guard of a kind that it knows, and carry the request out.
var guarded = map[Kind]Kind{AskGuardedCreate: AskCreate, AskGuardedDelete: AskDelete, AskErase: AskDelete}

// Unguarded returns the kind that has the same effect, without a [Guard].
func (k Kind) Unguarded() Kind {
	return cmp.Or(guarded[k], k)
}

// TakesSpace reports whether a request adds a significant amount of stored data. Such a request is
// refused with [ErrNoSpace] while the remaining space is reserved for clients.
func (r *Request) TakesSpace() bool {
	return r.Kind.Adds() && len(r.Text) > 4<<10
}

// Adds reports whether a request may add to a document.
func (k Kind) Adds() bool {
	return k == AskWrite || k.Unguarded() == AskCreate || k == AskRestore || k == AskRevert
}

// Begins reports whether a request may leave something stored for a room that does not exist.
func (r *Request) Begins() bool {
	return r.Kind.Unguarded() == AskCreate || Moderates(r) || r.Kind == AskRecover || r.Past != nil && r.Past.Revives && !r.DryRun
}

// Reads reports whether a request changes nothing.
func (k Kind) Reads() bool {
	return k == AskInfo || k == AskRead || k == AskBans || k == AskSay || k == AskArchive || k == AskRemind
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
