package replog

import (
	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/resync"
	"github.com/weftsync/weft/room"
)

// To thaw a room is to give it a checkpoint in Redis when it has none: it is new, or it was idle and only the archive has it.
//
// A room's timestamp counts its changes, and a client that reconnects names the last one that it has seen. If changes may
// have been lost, the room must not use their timestamps again. It gets a gap instead: a range of timestamps, up to the
// present time, that it skips. A client that names one of them is asked to send what it has.

// Archived is a room as the archive has it.
type Archived struct {
	// Snapshot is the room's document.
	Snapshot *room.Snapshot
	// Position is the last log entry that the document includes.
	Position ID
	// SameLog means that Position is in the current log, and not in that of an earlier Redis.
	SameLog bool
	// Stale means that the archive may have lost later states of the room, and has given the snapshot a gap for them.
	Stale bool
}

// FirstCheckpoint is the checkpoint that a thawed room starts from.
type FirstCheckpoint struct {
	Snapshot *room.Snapshot
	// Applied is the last entry that counts as included. It is never before the first item that waits for the room. This
	// owner may have refused earlier items, as while the archive was down, and no later owner must apply them.
	Applied ID
}

// ThawNew returns the checkpoint of a room that the archive lacks too. before is the partition before the first item that
// waits for the room.
func ThawNew(before PartitionCheckpoint) FirstCheckpoint {
	// If Redis has ever lost entries, the room may have existed in them.
	withGap := new(room.Snapshot).Forget(before.Lost.clock())
	return FirstCheckpoint{Snapshot: withGap, Applied: before.Position}
}

// ThawArchived returns the checkpoint of a room from the archive. before is the partition before the first item that waits
// for the room, and now is a [meta.Clock] value.
func ThawArchived(archived Archived, before PartitionCheckpoint, now int64) FirstCheckpoint {
	c := FirstCheckpoint{Snapshot: archived.Snapshot, Applied: before.Position}
	if archived.SameLog && archived.Position.After(c.Applied) { // Redis has rolled back
		c.Applied = archived.Position
	}
	// A room normally gets its gap with its first item after a loss ([RoomReplica.skipLostTimestamps]). This one would not,
	// because Applied may lie after the loss.
	mayLackChanges := !archived.SameLog || before.Lost.After(archived.Position)
	if mayLackChanges {
		c.Snapshot = c.Snapshot.Resume(max(now, before.Lost.clock())) // adds a gap up to that time
	}
	// A node of release 0.9 marks the gap, and must get the same record.
	if mayLackChanges || archived.Stale {
		c.Snapshot = resync.Distrusted(c.Snapshot, now)
	}
	return c
}

// Replacement returns the document that takes the place of a corrupt checkpoint. base is the archive's copy of the room, or
// an empty document, and now is a [meta.Clock] value. Clients may have seen any timestamp since that of base, so the room
// issues none of them again, and asks those clients to resend what they have.
func Replacement(base *room.Snapshot, now int64) *room.Snapshot {
	s := resync.Distrusted(base.Resume(now), now)
	if s.Timestamp() > 0 {
		return s
	}
	record := document.RecordOf(s)
	record.Created = true // a restore needs a room that exists
	return document.WithRecord(s, record)
}
