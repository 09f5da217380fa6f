package request

import (
	"encoding/json"
	"errors"
	"fmt"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/rules"
)

// Answer is a room's response to a request.
type Answer struct {
	// Refused is why the request was refused, as a reason that [Answer.Err] recognizes.
	Refused string     `json:"refused,omitempty"`
	Detail  string     `json:"detail,omitempty"`
	Info    meta.Info  `json:"info"`
	Bans    []meta.Ban `json:"bans,omitempty"`
	// Subjects has the measures about subjects, in the answer to an [AskBans].
	Subjects []meta.Measure `json:"subjects,omitempty"`
	// Removal is set in the answer to an [AskBans] with [Request.Whole].
	Removal *Removal `json:"removal,omitempty"`
	// Restored is set if a restore or a revert was carried out.
	Restored *meta.Restored `json:"restored,omitempty"`
	// Skipped lists the keys, as canonical JSON strings, that a revert left because of changes after [Past.Upto].
	Skipped []string `json:"skipped,omitempty"`
	// Missing has the entries of a write that update or delete a component which does not exist, counted across its patches.
	Missing meta.Positions `json:"missing,omitempty"`
	// Violations has the violations for which the request was refused, or which the room has repaired.
	Violations rules.List `json:"violations,omitzero"`
	// Guarded is set if the room knew the guarded request or the [AskModerate]. A node of release 0.9 requires it.
	Guarded bool `json:"guarded,omitempty"`
	// Snapshot is the result of a read, and Patches is the patches that a write has applied.
	Snapshot *document.Snapshot `json:"-"`
	Patches  json.RawMessage    `json:"-"`
}

// Removal has the fields of a [meta.Record] that say whether the room was deleted or erased.
type Removal struct {
	Deleted int64 `json:"deleted,omitempty"`
	Erased  int64 `json:"erased,omitempty"`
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
)

// ErrOldEdition means that nothing was done, because the request is in an old log whose edition does not know it.
var ErrOldEdition = errors.New("the log's edition does not know the request")

// ErrErased means that nothing was done, because the room has been erased since the request's [Past].
var ErrErased = errors.New("the room has been erased")

// ErrDamaged means that an object of the archive differs from the object that was written.
var ErrDamaged = errors.New("the room is damaged in the archive")

// BreaksRules is the refusal of a request that has [Answer.Violations].
const BreaksRules = "breaks rules"

var refusals = map[string]error{
	"no room": ErrNoRoom, "exists": ErrExists, "changed": ErrChanged, "key reused": ErrKeyReused, "too large": ErrTooLarge, "too many keys": ErrManyKeys,
	"bad patch": patch.ErrMalformed, "bad snapshot": document.ErrBadSnapshot, "upgrading": ErrOldEdition, "erased": ErrErased,
}

// Err returns why the request was refused, or nil if it was not.
func (a *Answer) Err() error {
	err := refusals[a.Refused]
	switch {
	case a.Refused == "":
		return nil
	case a.Refused == BreaksRules && a.Violations.Items != nil:
		return &rules.Error{List: a.Violations}
	case err == nil:
		return errors.New(a.Refused)
	case a.Detail != "":
		return fmt.Errorf("%w: %s", err, a.Detail)
	}
	return err
}

// Outcome returns the outcome of a restore, from the answer to its request.
func (a *Answer) Outcome() (meta.Restored, error) {
	if a.Restored == nil {
		return meta.Restored{}, ErrOldEdition
	}
	return *a.Restored, nil
}

// InfoOf returns the description of the room, from the result of sending a request.
func InfoOf(a *Answer, err error) (meta.Info, error) {
	if err != nil {
		return meta.Info{}, err
	}
	return a.Info, nil
}
