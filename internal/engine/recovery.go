package engine

import (
	"maps"
	"slices"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/output"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/policy"
	"github.com/weftsync/weft/internal/engine/resync"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/wire"
)

// A room that has lost changes gets them back from its clients. Package resync decides which values of a client's
// answer are lost state. This file checks and commits those values like any other write. The room cannot distinguish
// lost work from fabricated work, so an answer counts only for what its role may write.

// skipClaimed keeps the room from issuing the timestamps that a reconnecting writer has seen.
func (w *write) skipClaimed() {
	s := w.room
	if s.limits.old.TrustsAnswers() {
		w.recordOldClaim()
		return
	}
	resync.SkipClaimed(s.doc, w.LastTimestamp, s.now, s.limits.hasRoles())
}

// receiveAnswer takes the answer to a resync as two writes: the state that the room had lost, and the client's own
// edits of that state. Then it corrects the client, which has ignored the room's values for everything in its answer.
func (x *session) receiveAnswer(w *write) {
	s := x.room
	s.merged = true
	w.Origin = patch.Answer
	if !s.limits.old.LacksRules() {
		x.view.Prepare(&w.Write)
	}
	r := w.split(x.resync)
	x.resync = nil
	accepted := r.commit()
	r.report()
	if !accepted || x.closeIfOverAllowance(w) {
		return
	}

	x.send(wire.Ack(w.ID, s.doc.Timestamp()))
	x.sendClearedLinks(r.lost)
	x.view.TookLost(r.merge.Lost)
	x.sendCorrection(x.view.AmendResync(r.merge.Edits, r.merge.Corrections()))
	x.sendParts(x.view.Acknowledged(&w.Write))
	x.correct(w)
}

// recovery is an answer to a resync, and the writes that the room makes of it.
type recovery struct {
	answer *write
	merge  *resync.Merge
	lost   *write
	edits  *write
	// reclaimed has the entities that are back already, and that the answer marks as its writer's.
	reclaimed document.Authors
}

// split merges the answer w with the room, and changes nothing yet.
func (w *write) split(pending *resync.Pending) *recovery {
	s := w.room
	missing, reclaimed := w.claims()
	from := w.sender(pending, reclaimed)
	merge := resync.MergeAnswer(s.doc, pending, &w.Document, from)
	if w.isRestricted() && !from.IsRoomState {
		merge.OmitEdits()
	}
	r := &recovery{answer: w, merge: merge, lost: w.merged(merge.Lost), edits: w.merged(merge.Edits), reclaimed: reclaimed}
	if len(missing) > 0 {
		r.lost.authors = missing
		r.edits.authors = maps.Clone(missing)
	}
	r.lost.Presence = w.Presence
	if !from.IsRoomState {
		r.lost.kind = policy.Resent
		r.edits.kind = policy.EditOfLost
	}
	if from.Old != nil && from.Old.Trusted {
		r.lost.role = nil
	}
	return r
}

// sender describes the writer of an answer.
func (w *write) sender(pending *resync.Pending, reclaimed document.Authors) resync.Sender {
	s := w.room
	from := resync.Sender{Now: s.now, Refused: slices.Concat(w.Correct.Patches...), IsRoomState: s.limits.old.MixesOwnEdits()}
	if s.limits.old.TrustsAnswers() {
		from.Old = w.oldSender(pending)
		return from
	}
	from.Reclaimed = reclaimed
	from.IgnoresOnlyOwn = s.limits.old.LacksComponentRights()
	if w.isRestricted() {
		from.MayConfirm = policy.NewConfirmer(s.doc, s.limits.rules, w.role, w.author, reclaimed, s.limits.old).MayConfirm
		from.OnlyCreates = w.role.Change != rules.All
		from.OnlyOwn = w.role.OwnSuffixes()
	}
	return from
}

// claims returns the entities that an answer's marks make its writer's; see [resync.Claimed]. Of an entity without a component, the room
// cannot know that it has ever existed. So such a mark counts only if the writer could take the id by an edit too.
func (w *write) claims() (missing, resent document.Authors) {
	s := w.room
	if w.isRestricted() && !w.role.Create && !s.limits.old.TrustsAnswers() {
		maps.DeleteFunc(w.marked, func(entity string, _ bool) bool { return s.doc.Entities().Components(entity) == 0 })
	}
	return resync.Claimed(s.doc, w.marked, w.author, s.now)
}

// merged returns a write for a part of the answer w. The entities that it creates have no author, unless they are marked.
func (w *write) merged(entries wire.ComponentPatches) *write {
	m := &wire.Message{Document: *patch.ListOf(slices.Clone(entries))} // checks remove entries in place
	patch.Reencode(&m.Document)
	return &write{Write: patch.Write{Message: m, Origin: patch.Merged}, room: w.room, session: w.session, role: w.role}
}

// commit checks and commits the writes, and reports whether the room has accepted them.
func (r *recovery) commit() bool {
	s := r.answer.room
	s.doc.Journal.SetKind(document.ChangeResent)
	r.reclaim()
	r.lost.check()
	if !r.lost.commit() {
		return false
	}
	wrote := len(r.lost.Document.Patches) > 0 || r.answer.role == nil && s.limits.old.ForgetsAnswers()
	r.merge.Record(r.merge.Lost != nil && wrote)
	s.doc.Journal.SetKind(document.ChangeEdit)
	if r.merge.Kept != nil { // unchecked, since the room has these values: a new timestamp keeps other answers from replacing them
		r.answer.merged(r.merge.Kept).commit()
	}
	r.edits.check()
	return r.edits.commit()
}

// report gives the answer the results of its writes, for the client's corrections and for [State.Changed].
func (r *recovery) report() {
	w := r.answer
	w.Correct.Patches = slices.Concat(w.Correct.Patches, r.lost.Correct.Patches, r.edits.Correct.Patches)
	w.CorrectFields = slices.Concat(r.lost.CorrectFields, r.edits.CorrectFields)
	w.voidDeletions = slices.Concat(r.lost.voidDeletions, r.edits.voidDeletions)
	w.Document.Raw = patch.Encode(slices.Concat(r.lost.Document.Patches, r.edits.Document.Patches))
}

// reclaim gives the reclaimed entities their author in a change of its own, so that the writer's role covers them in the rest of the answer.
func (r *recovery) reclaim() {
	if len(r.reclaimed) > 0 {
		change := r.answer.merged(nil)
		change.authors = r.reclaimed
		change.Document = wire.List{Patches: []wire.ComponentPatches{nil}, Raw: []byte("[{}]")}
		change.commit()
	}
}

// resendWithoutTimestamp repeats the deletions of components that the room has never had, with timestamp 0. Such a
// deletion is no change of the room. The client must not supply it after another loss, since it would keep out the
// copies of other clients.
func (x *session) resendWithoutTimestamp(sent document.Parts) {
	known := func(c *document.Component) bool { return x.room.doc.Get([]byte(c.Key)) != nil }
	if unknown := slices.DeleteFunc(slices.Clone(sent), known); len(unknown) > 0 {
		x.room.out.SendDiff(x.id, output.Correction(0, unknown))
	}
}
