package engine

import (
	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/resync"
)

// Old editions trust some answers to a resync, and take them from any role. This file has what their replay needs; see package old.

// recordOldClaim notes the timestamp that a reconnecting writer claims to have seen.
func (w *write) recordOldClaim() {
	s := w.room
	resync.RecordOldClaim(s.doc, w.LastTimestamp, s.now, w.role != nil, s.limits.old)
}

// oldSender describes the writer of an answer.
func (w *write) oldSender(pending *resync.Pending) *resync.OldSender {
	return &resync.OldSender{Subject: w.author, Restricted: w.role != nil, Trusted: pending.Trusted(w.room.doc, w.room.now)}
}

// distrustOldFirstWrite marks the gaps of a new room as untrusted: w is its first write, so it has lost nothing.
func (w *write) distrustOldFirstWrite() {
	s := w.room
	if s.doc.Timestamp() == 0 && s.limits.old.TrustsAnswers() && w.beginsRoom() {
		resync.Distrust(s.doc, s.now)
	}
}

// beginsRoom reports whether the first write to an empty room shows that the room is new. A node cannot tell its first
// start from the loss of all rooms, so even a new room has a gap, through which a resync could bypass the roles. The
// room counts as new unless the writer or an unrestricted client claims to know an earlier state of it.
func (w *write) beginsRoom() bool {
	l := w.room.limits
	if !l.hasRoles() || !w.From(patch.OwnEdit) || len(w.Document.Patches) == 0 && w.excessEntities == 0 {
		return false
	}
	for _, x := range w.room.roster.sessions {
		if x.resync != nil && (x == w.session || l.old.HasLooseTrust() || l.rules.IsUnrestricted(l.rules.Role(x.grant.Role))) {
			return false
		}
	}
	return true
}

// prepareRollback marks the gaps of a room that the event has changed as untrusted. Today's rules do not read those marks, but
// a node of 0.9 computes the same record, so they stay while format 6 is written.
func (s *State) prepareRollback(before document.Version) {
	if s.limits.hasRoles() && !s.limits.old.TrustsAnswers() && s.Version() != before && resync.HasTrustedGap(s.doc, s.now) {
		resync.Distrust(s.doc, s.now)
	}
}
