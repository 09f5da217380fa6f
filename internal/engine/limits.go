package engine

import (
	"cmp"
	"math"
	"time"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/old"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/wire"
)

// Limits bounds what one room may hold. The zero value means the defaults.
type Limits struct {
	wire.Limits
	// MaxDocumentBytes is the approximate limit on a document's memory use. A patch that exceeds it
	// closes its sender with 1008. Default 256 MiB.
	MaxDocumentBytes int
	// MaxPresenceBytes is the same for the presence of one client. Default 4 MiB.
	MaxPresenceBytes int
	// MaxSessions limits the number of sessions in a room. Default 10,000.
	MaxSessions int
	// TombstoneTTL is how long a deleted component's tombstone is still sent to clients new to the
	// room. Returning clients receive it no matter how long they were away. By default every client
	// receives every tombstone. Set it only if no client starts with components of its own
	// (initialState): such a client keeps showing the components whose deletion it is not sent.
	TombstoneTTL time.Duration

	old   old.Edition
	rules *rules.Logged // nil if there are none
}

// WithDefaults returns l with its zero fields replaced.
func (l Limits) WithDefaults() Limits {
	l.Limits = l.Limits.WithDefaults()
	l.MaxDocumentBytes = cmp.Or(max(0, l.MaxDocumentBytes), 256<<20)
	l.MaxPresenceBytes = cmp.Or(max(0, l.MaxPresenceBytes), 4<<20)
	l.MaxSessions = cmp.Or(max(0, l.MaxSessions), 10_000)
	l.TombstoneTTL = cmp.Or(max(0, l.TombstoneTTL), document.Forever)
	return l
}

// UnderRules returns limits under which events are checked against rules, which may be nil.
func UnderRules(l Limits, r *rules.Logged) Limits {
	if l.old.LacksComponentRights() {
		r = r.WithoutComponentRights()
	}
	l.rules = r
	return l
}

// InEdition returns limits under which events are applied as in a log entry of a format version; see package old.
func InEdition(l Limits, version int) Limits {
	l.old = old.Edition(version)
	return UnderRules(l, l.rules)
}

// LacksConditions reports whether the limits are those of an edition without conditional edits.
func LacksConditions(l *Limits) bool { return l.old.LacksConditions() }

// hasRoles reports whether events are checked against roles.
func (l *Limits) hasRoles() bool {
	return l.rules != nil && l.rules.Roles != nil && !l.old.LacksRules()
}

// fits reports whether a document that uses the given memory is within the limit. Tombstones are never dropped, and
// must not keep earlier work from coming back. So after a restore, tombstones may take as much memory again.
func (l *Limits) fits(components document.Components, memory int, restores bool) bool {
	if memory > l.MaxDocumentBytes && memory/2 <= l.MaxDocumentBytes && restores && !l.old.HasNarrowRestores() {
		memory -= components.TombstoneMemory()
	}
	return memory <= l.MaxDocumentBytes
}

// roomPresence returns the byte limit for the combined presence of a room's clients. Above it, only
// clients using less than their share may add presence, so no client can crowd out the others'
// cursors.
func (l *Limits) roomPresence() int { return 4 * min(l.MaxPresenceBytes, math.MaxInt/4) }
