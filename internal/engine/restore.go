package engine

import (
	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/policy"
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/engine/undo"
)

// fromHistory carries out a restore or a revert that has a [request.Past].
func (c *call) fromHistory() {
	source := meta.Source{From: c.Past.From, Scope: c.Past.Undoes}
	if c.limits.old.HasWideReverts() {
		source.Authors = nil
	}
	c.doc.Journal.SetSource(source)
	record := c.doc.Record()
	isGone := !c.room.exists() || record.Deleted > c.now
	switch {
	case c.Past.From < record.Erased:
		c.refuse("erased", "")
	case isGone && !c.mayRevive():
		c.refuse("no room", "")
	default:
		c.guard(func() { c.applyPast(isGone) })
	}
}

// mayRevive reports whether the request brings a deleted room back. A revert does so only if its plan has seen the deletion.
func (c *call) mayRevive() bool {
	hasSeenDeletion := c.Kind != request.AskRevert || c.doc.Timestamp() <= c.Past.Upto
	return c.Past.Revives && c.doc.Record().Deleted != 0 && hasSeenDeletion
}

// applyPast restores or reverts the room, and adds to the answer what it has gone back to.
func (c *call) applyPast(wasGone bool) {
	if c.Kind == request.AskRevert {
		c.revert()
	} else {
		c.restore()
	}
	outcome := c.answer.Restored
	if outcome == nil { // the room has refused the change
		return
	}
	outcome.Revived = wasGone
	if c.Past.Time != 0 {
		outcome.From, outcome.FromTime = c.Past.From, meta.FromClock(c.Past.Time)
	}
}

// restore carries out an [request.AskRestore].
func (c *call) restore() {
	to, keys := c.snapshot(), c.Keys
	if to == nil {
		return
	}
	if !c.limits.old.HasNarrowRestores() {
		keys = document.WithComponents(keys, c.doc.Snapshot())
	}
	from := c.doc.Only(keys)
	cancel := func() {} // takes back what is prepared for the change
	if c.OnlyDeleted {
		from, to = new(document.Snapshot), document.MissingFrom(c.doc, to)
	}
	if c.OnlyDeleted || c.Keys != nil {
		document.CompleteEntities(c.doc, from, to)
	} else if !c.DryRun {
		cancel = c.doc.Supersede()
	}
	if !c.replace(document.ChangeRestore, from, to) {
		cancel()
	}
}

// revert carries out an [request.AskRevert]. Package undo decides what the revert changes.
func (c *call) revert() {
	recreated := c.Past.Revives && c.doc.Record().Deleted == 0 // a new room has the id of the deleted room
	result, err := undo.Rebase(c.doc, c.Text, undo.Options{Upto: c.Past.Upto, SkipAll: recreated, Excess: c.excessOf, Old: c.limits.old})
	if err != nil {
		c.refuse("bad patch", err.Error())
		return
	}
	c.answer.Skipped = result.Skipped
	c.replace(document.ChangeRevert, result.From, result.To)
}

// excessOf returns the entities that the rules will leave out of a revert because the room is full.
func (c *call) excessOf(r undo.Result) map[string]bool {
	set := c.limits.rules
	if set == nil || set.Report || set.MaxEntities == 0 || c.doc.Len()+r.To.Len() <= set.MaxEntities || c.limits.old.HasWideReverts() {
		return nil
	}
	patches, n := document.CountedDifference(r.From, r.To)
	if n.Created == 0 {
		return nil
	}
	m, err := patch.Parse(patches, patch.NoLimits)
	if err != nil {
		return nil // the write reports the error
	}
	return policy.ExcessEntities(c.doc, &m.Document, set.MaxEntities)
}

// replace turns from, which is a part of the document, into to, as one change. It reports whether the room has
// accepted the change.
func (c *call) replace(kind document.ChangeKind, from, to *document.Snapshot) bool {
	patches, n := document.CountedDifference(from, to)
	if kind == document.ChangeRevert && n.Changed > 0 && !c.limits.old.HasWideReverts() {
		patches = undo.AsUpdates(c.doc, patches)
	}
	revives := c.Past != nil && c.Past.Revives && c.doc.Record().Deleted != 0
	if revives && n == (meta.Restored{}) {
		patches = []byte("[{}]") // any change brings a room back
	}
	c.doc.Journal.SetKind(kind)
	w := &write{Write: patch.Write{DryRun: c.DryRun}, client: c.Client, restores: true}
	if kind == document.ChangeRevert {
		w.kind = policy.Revert
	}
	w.authors, _ = document.AuthorsIn(c.doc, to, false)
	if !c.write(w, patches) {
		return false
	}
	if w.excessEntities > 0 {
		n.Created, n.Entities.Created = n.Created-len(patch.Keys(&w.Correct)), n.Entities.Created-w.excessEntities
	}
	if revives && !c.DryRun {
		c.room.notifier.deleted = false // a deletion that has yet to be reported is no longer true
	}
	n.Timestamp = c.doc.Timestamp()
	c.answer.Restored = &n
	return true
}
