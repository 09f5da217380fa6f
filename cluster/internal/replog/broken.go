package replog

import (
	"maps"

	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/wire"
)

// An item that makes the engine panic leaves its room half changed. The room is rebuilt from its
// checkpoint and the log, and the item is retried once. If the engine panics again, the item is
// skipped and its session is closed. Each failure is also counted in Redis before the next try, so
// that the next owner, which reads the same log, does not start from zero. If the item succeeds in
// the end, its count is removed before any output is sent, because a replay may fail just as often.
//
// An item can also kill the process, by a stack overflow or by exhausting memory, and then the
// failure cannot be counted. So an owner whose predecessors died one after another records each
// log entry in Redis before it applies it. If that owner dies too, its successor
// knows the last entry, and counts a try for each of its items in advance.

// Trying is an item that is being applied.
type Trying struct {
	At      Place
	Tries   int // before this one
	Room    string
	Session string
}

// Failures is what the owners of a partition have recorded about items that broke the engine.
type Failures struct {
	Tries   map[Place]int // how often each item has failed
	Deaths  int           // consecutive owners that died before they had applied the whole log
	Suspect ID            // the entry that the last of them was about to apply, if it recorded its entries
}

const (
	// maxTries is how many times an item may break the engine before it is skipped.
	maxTries = 2
	// deathsBeforeRecording is how many deaths make a replica record its entries. That costs one Redis call per entry.
	deathsBeforeRecording = 2
)

// Survived ends the recording of entries, once the replica has applied all entries that may have crashed earlier owners.
func (rep *Replica) Survived() { rep.recordsEntries = false }

// Trying returns the item being applied, or nil. Any goroutine may call it.
func (rep *Replica) Trying() *Trying { return rep.trying.Load() }

// applyWithRetry applies an item to a room, and retries or skips it if it breaks the engine.
func (rep *Replica) applyWithRetry(at Place, b *Batch, it *Item, name string) []Output {
	// The previous owner died in this entry, so each try is counted before it is made.
	suspect := rep.recordsEntries && at.ID == rep.config.Failures.Suspect
	for rep.tries[at] < maxTries {
		if rep.recordsEntries && at.ID != rep.lastRecorded {
			rep.source.RecordEntry(at.ID)
			rep.lastRecorded = at.ID
		}
		if suspect {
			rep.source.RecordTries(at, rep.tries[at]+1)
		}
		out, ok := rep.applyRecovering(at, b, it, name)
		if ok {
			if suspect || rep.tries[at] > 0 {
				delete(rep.tries, at)
				rep.source.RecordTries(at, 0)
			}
			return out
		}
		rep.notePanic(at, name, it)
	}
	return rep.skipItem(at.ID, b, it, name)
}

// applyRecovering is one try. It reports false if the engine panicked. The panic value is discarded because it may quote the
// document.
func (rep *Replica) applyRecovering(at Place, b *Batch, it *Item, name string) (out []Output, ok bool) {
	rep.trying.Store(&Trying{at, rep.tries[at], name, it.Session})
	defer rep.trying.Store(nil)
	defer func() {
		if recover() != nil {
			out = nil
			ok = false
		}
	}()
	return rep.applyToRoom(at.ID, b, it, name), true
}

// notePanic counts a failed try of an item and rebuilds its room.
func (rep *Replica) notePanic(at Place, name string, it *Item) {
	rep.tries[at]++
	rep.source.RecordPanic(at, name, it.Session, rep.tries[at])
	rep.rebuild(name, at)
}

// rebuild recomputes a room as it was just before the given place.
func (rep *Replica) rebuild(name string, before Place) {
	// The new room must keep track of its webhooks (Notify) and its history (Record), as the old one did.
	again := NewReplica(rep.source.Base(), rep.source, ReplicaConfig{Notify: rep.config.Notify, Record: rep.config.Record, BeforeApply: rep.config.BeforeApply})
	again.onlyRoom = name
	again.tries = rep.tries
	rep.source.History(again.Position, before.ID, func(id ID, b *Batch) {
		if id == before.ID {
			part := *b
			part.Items = b.Items[:before.index]
			b = &part
		}
		again.Apply(id, b)
	})
	delete(rep.Rooms, name)
	if r := again.Rooms[name]; r != nil {
		rep.Rooms[name] = r
	}
}

// skipItem closes the session whose item cannot be applied to a room. The sessions of a dead edge are
// removed silently.
func (rep *Replica) skipItem(id ID, b *Batch, it *Item, name string) (out []Output) {
	defer func() {
		panicked := recover() != nil
		if r := rep.Rooms[name]; panicked && r != nil {
			r.untrack(it.Session) // even the leave breaks the engine
		}
	}()
	r, err := rep.roomOrLoad(name)
	loaded := err == nil && id.After(r.Saved)
	if loaded {
		r.skipLostTimestamps(b.lastLoss)
	}
	if it.Kind == ItemEdgeGone {
		if loaded {
			r.applied = id
			maps.DeleteFunc(r.EdgeOf, func(_, edge string) bool { return edge == it.goneEdge() })
			r.edges.remove(it.goneEdge())
		}
		return nil
	}
	why := wire.CloseInternal
	out = []Output{{ID: id, Edge: b.Edge, Room: it.Room, To: it.Session, Close: &why}}
	if it.QueryID != 0 {
		out[0] = Output{ID: id, Edge: b.Edge, Room: it.Room, Reply: &Reply{QueryID: it.QueryID}}
	}
	if !loaded {
		return out
	}
	out[0].timestamp = r.timestamp()
	if _, _, known := r.State.Session(it.Session); !known {
		return out
	}
	r.untrack(it.Session)
	return append(out, r.applyEvent(rep, id, engine.Event{Kind: engine.Leave, Session: it.Session})...)
}
