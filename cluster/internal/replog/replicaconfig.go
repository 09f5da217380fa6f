package replog

import (
	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/engine/rules"
)

// ReplicaConfig connects a [Replica] to its owner. Every field may be zero.
type ReplicaConfig struct {
	// OnEvent is called with events of interest to the application.
	OnEvent func(ID, RoomEvent)
	// Notify makes the rooms produce notices, the events for webhooks, which are passed to OnEvent.
	Notify bool
	// OnRecorded feeds the archive and its history. It is called when a room is erased and, if Record is set, whenever one changes.
	OnRecorded func(ID, *Recorded)
	Record     bool
	// Admit answers a [MemoryQuery]. If it is nil, everything is admitted.
	Admit func(room string, bytes int) Admission
	// ClaimWork answers a [WorkQuery], whose Held then includes the room. If it is nil, everything is granted.
	ClaimWork func(edge string, c WorkClaim) WorkAnswer
	// Grew is called with the number of bytes by which a session's message changed its room's memory.
	Grew func(room, session string, bytes int)
	// OnViolations is called with the rules that an entry has broken.
	OnViolations func(id ID, room, author string, found []rules.Violation)
	// OnStale is called for each edit of an entry whose conditions have failed.
	OnStale func(id ID)
	// Failures is what earlier owners have recorded.
	Failures    Failures
	BeforeApply func(engine.Event) // tests break the engine here
}

// source provides everything a replica needs other than the next log entry.
type source interface {
	// Load reads a room's checkpoint, or returns nil if there is none. An error means that the
	// checkpoint is unreadable; other failures are retried.
	Load(room string) (*RoomCheckpoint, error)
	// Live lists the rooms whose checkpoints have sessions.
	Live() []string
	// Base returns the start of the log, which the replica does not track across trims. After RecordPanic
	// returns, the base does not move until the replica has continued.
	Base() PartitionCheckpoint
	// History yields the log entries after base, up to and including upto.
	History(base, upto ID, yield func(ID, *Batch))
	// Text fetches the text of an edge's large item. An error means that the text does not exist.
	Text(edge string, it *Item) ([]byte, error)
	// RecordPanic reports that an item has broken the engine, and how many times so far.
	RecordPanic(at Place, room, session string, tries int)
	// RecordEntry records for the next owner which entry is about to be applied.
	RecordEntry(ID)
	// RecordTries records for the next owner how many tries of an item have failed; 0 means that it was
	// applied.
	RecordTries(at Place, tries int)
}
