package engine

import (
	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/policy"
	"github.com/weftsync/weft/internal/engine/resync"
	"github.com/weftsync/weft/internal/wire"
)

// recover carries out an [request.AskRecover]: the archive has a state of the room with changes that the room has lost.
func (c *call) recover() {
	snapshot := c.snapshot()
	if snapshot == nil {
		return
	}
	lost := document.Open(snapshot)
	if lost.Timestamp() >= c.doc.Next() {
		c.doc.AddGap(max(c.now, lost.Next()))
	}
	switch record := c.doc.Record(); {
	case snapshot.Erased() > record.Erased:
		c.recoverErasure(lost)
	case !c.doc.Snapshot().Follows(lost.Timestamp()):
		c.recoverChanges(lost)
	case lost.Record().Created && c.doc.Timestamp() == 0 && !record.Created:
		record.Created = true
		c.doc.SetRecord(record)
	}
	c.recoverMeasures(lost.Record())
}

// recoverErasure repeats a lost erasure, and then the content that the room has got since.
func (c *call) recoverErasure(lost *document.Document) {
	closedUntil := lost.Record().Deleted
	if c.erase(lost.Snapshot(), closedUntil); closedUntil != 0 {
		return
	}
	var entries wire.ComponentPatches
	for component := range lost.Components().Live() {
		entries = append(entries, document.AsEntry(lost, component))
	}
	authors, _ := document.AuthorsIn(c.doc, lost.Snapshot(), true)
	c.writeRecovered(&write{authors: authors}, entries)
}

// recoverChanges merges a lost state like the answer of a client that has seen it.
func (c *call) recoverChanges(lost *document.Document) {
	var oldSender *resync.OldSender
	if c.limits.old.TrustsAnswers() {
		oldSender = new(resync.OldSender)
	}
	merge, removals := resync.MergeArchived(c.doc, lost, oldSender)
	if merge == nil {
		return
	}
	theirs := lost.Record()
	deletes, writes := theirs.Deleted != 0 && !merge.EditedSince(), removals != nil || merge.Lost != nil
	authors, differ := document.AuthorsIn(c.doc, lost.Snapshot(), true) // clients may have brought entities back without authors
	if writes || differ || c.doc.Timestamp() < lost.Timestamp() {
		c.writeRecovered(&write{removals: removals, authors: authors}, merge.Lost)
	}
	if merge.Record(writes); merge.Edits != nil {
		c.writeRecovered(new(write), merge.Edits)
	}
	if record := c.doc.Record(); theirs.Superseded > record.Superseded {
		record.Superseded = theirs.Superseded
		c.doc.SetRecord(record)
	}
	if deletes {
		c.delete(theirs.Deleted)
	}
}

// writeRecovered checks and commits one patch without deltas as w.
func (c *call) writeRecovered(w *write, entries wire.ComponentPatches) {
	w.Message, w.Origin, w.room = new(wire.Message), patch.Recovered, c.room
	w.kind = policy.Recovered
	w.Document.Patches = []wire.ComponentPatches{entries}
	patch.Reencode(&w.Document)
	c.doc.Journal.SetKind(document.ChangeResent)
	w.check()
	w.commit()
}
