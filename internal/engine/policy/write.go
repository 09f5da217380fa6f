package policy

import (
	"iter"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/old"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/wire"
)

// Kind says how a write relates to the room's past.
type Kind uint8

const (
	// Edit is new work.
	Edit Kind = iota
	// EditOfLost is a client's edit of lost state, so a field that the document lacks may have had any value.
	EditOfLost
	// Resent is lost state from a client. Its links to refused entities stay, since others may supply those entities.
	Resent
	// Recovered is lost state from the archive. The room had accepted it before, so no limit applies.
	Recovered
	// Revert puts back earlier values, and must keep later work.
	Revert
)

// Write is the input of the checks.
type Write struct {
	Kind Kind
	// Document and Presence are the write's patches. Either may be empty, but not nil.
	Document *wire.List
	Presence *wire.List

	Role *rules.Role // nil for a backend, and for a role that forbids nothing
	// Subject is the writer, who owns the entities of which it is the author. For a backend's write, it is the user on whose behalf
	// the backend acts.
	Subject string
	ByPage  bool // the write is no backend's
	// Claimed has the authors of entities that the document has lost, as far as clients have proved them.
	Claimed document.Authors
	// Present is the room's presence. It may be nil if the write has no presence.
	Present PresenceKeys
	// Sanitize asks for patches without the violations. Otherwise violations are only reported.
	Sanitize bool
	Old      old.Edition
}

// breaksOwnLink reports whether a cycle is broken at the write's own link, because that link is older than the room's.
// Otherwise it is broken at a link that the write does not name, if it can be.
func (w *Write) breaksOwnLink() bool {
	return !w.Old.BreaksLaterLinks() && (w.Kind == Resent || w.Kind == Recovered || w.Kind == Revert)
}

// isFromResync reports whether the write is a part of a client's answer to a resync.
func (w *Write) isFromResync() bool { return w.Kind == Resent || w.Kind == EditOfLost }

// PresenceKeys is the presence keys that a room's clients have created.
type PresenceKeys interface {
	// Len returns the number of keys.
	Len() int
	// Has reports whether any client has created a key.
	Has(key []byte) bool
	// All yields each key, and whether the writer's client has created it.
	All() iter.Seq2[string, bool]
}
