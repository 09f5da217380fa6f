package engine

import (
	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/resync"
	"github.com/weftsync/weft/internal/wire"
)

// create initializes a room, from a snapshot if the request has one. If the room was previously deleted,
// the snapshot is applied as a new change so that reconnecting clients receive it.
//
// The room that the snapshot was taken from may have had later changes, and clients may have seen those. So the new
// room gets a gap, and its next change takes its timestamp from the clock.
func (c *call) create() {
	d, record, snapshot := c.doc, c.doc.Record(), new(document.Snapshot)
	if len(c.Text) > 0 {
		if snapshot = c.snapshot(); snapshot == nil {
			return
		}
	}
	if d.Journal.SetKind(document.ChangeImport); !c.limits.old.LacksAuthors() {
		snapshot = document.WithAuthor(snapshot, c.User)
	}
	needsGap := !c.limits.old.TakesAnswersAsEdits() && (snapshot.Timestamp() > 0 || snapshot.Len() > 0)
	switch {
	case !c.limits.fits(document.ComponentsOf(snapshot), document.MemoryOf(snapshot), true):
		c.refuse("too large", "")
		return
	case d.Timestamp() == 0 && d.Len() == 0:
		if d.Import(snapshot, !needsGap, c.now); needsGap {
			record.Superseded = min(c.now, d.Record().Superseded)
			if !c.limits.old.ForgetsAnswers() {
				record.Fills = resync.ImportedFills(d.Record().Fills)
				record.Receipts = meta.ImportedReceipts(d.Record().Receipts)
			}
			d.AddGap(c.now)
		}
		if c.room.roster.hidden > 0 && d.Timestamp() > 0 { // change streams are open
			c.room.out.Broadcast("", wire.Broadcast([]byte(`"server"`), document.WrapLive(d.Snapshot(), "[", "]"), nil, d.Timestamp()))
		}
	default:
		gaps := d.Gaps
		if needsGap {
			d.AddGap(c.now)
		}
		authors, _ := document.AuthorsIn(d, snapshot, true)
		if !c.write(&write{restores: true, authors: authors}, document.WrapLive(snapshot, "[", "]")) {
			d.Gaps = gaps
			return
		}
	}
	c.room.views.NoteStored()
	record.Created, record.Deleted = d.Timestamp() == 0, 0
	if d.SetRecord(record); c.limits.hasRoles() { // see old.go
		resync.Distrust(d, c.now)
	}
}

// delete deletes every component, closes all sessions, and refuses joins until a time.
func (c *call) delete(closedUntil int64) {
	if !c.limits.old.TakesAnswersAsEdits() {
		c.doc.Supersede()
	}
	c.doc.Delete(!c.limits.old.LacksRewording(), closedUntil, c.now)
	if r := c.doc.Record(); c.limits.old.LacksGuards() {
		r.Writes = nil
		c.doc.SetRecord(r)
	}
	c.room.notifier.noteDeleted()
	c.room.roster.kick(everyone, wire.CloseRoomDeleted)
}

// erase is like delete, but leaves no content. The keys of other are erased too.
func (c *call) erase(other *document.Snapshot, closedUntil int64) {
	if c.room.exists() {
		c.room.notifier.noteDeleted()
	}
	c.doc.Erase(other, closedUntil, c.now)
	for _, x := range c.room.roster.sessions { // their patches may be on the way
		x.grant.Permission, x.own.Permission = ReadOnly, ReadOnly
	}
	c.room.roster.kick(everyone, wire.CloseRoomDeleted)
}

func everyone(*session) bool { return true }
