package replog

import (
	"iter"
	"maps"
	"slices"
	"sync"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine"
)

// Work is an entry that may take seconds to apply to a room, because it has a long message or a
// request about a large room. It has exclusive use of the room until it is done, so it can run on
// another goroutine while the partition's other rooms continue.
type Work struct {
	name  string           // of the room
	room  *RoomReplica     // which the replica does not have meanwhile
	size  driver.Footprint // of the room before the work
	items []awaitingItem   // the entry's items for the room

	isolated *Replica // a replica that has only this room
	once     sync.Once
	done     int // how many items have been applied; the next one has broken the engine
	out      []Output

	// These run on the partition's goroutine, when it takes the room back.
	stores []func() // record the results of a save that started before the work
	events []func() // call the owner's callbacks
}

const (
	longText  = 64 << 10 // A text with more bytes than this is work.
	largeRoom = 1 << 20  // So is a request about a room that uses more memory than this.
)

// isWork reports whether an item may be slow to apply.
func (rep *Replica) isWork(r *RoomReplica, it *Item) bool {
	if len(it.Text) > rep.longText {
		return true
	}
	document, _ := r.State.Memory()
	return it.Kind == ItemRequest && document > largeRoom
}

// needsWork reports whether a room's first waiting entry is slow, and may be applied on another goroutine. An entry that
// has broken the engine before, or may have crashed an owner, is applied inline, where its tries are counted.
func (rep *Replica) needsWork(name string, entry []awaitingItem) bool {
	r := rep.Rooms[name]
	if r == nil || !entry[0].at.ID.After(r.Saved) || rep.recordsEntries {
		return false
	}
	isSlow := func(x awaitingItem) bool { return rep.isWork(r, x.item) }
	hasFailed := func(x awaitingItem) bool { return rep.tries[x.at] > 0 }
	return slices.ContainsFunc(entry, isSlow) && !slices.ContainsFunc(entry, hasFailed)
}

// startWork takes a room out of the replica, and returns the Work for its first waiting entry.
func (rep *Replica) startWork(name string, entry []awaitingItem) *Work {
	r := rep.Rooms[name]
	w := &Work{name: name, items: entry, room: r}
	w.size = driver.FootprintOf(r.State)
	c := ReplicaConfig{Notify: rep.config.Notify, Record: rep.config.Record, BeforeApply: rep.config.BeforeApply, OnViolations: rep.config.OnViolations, OnStale: rep.config.OnStale}
	if rep.config.OnEvent != nil {
		c.OnEvent = func(id ID, h RoomEvent) { w.events = append(w.events, func() { rep.config.OnEvent(id, h) }) }
	}
	if rep.config.OnRecorded != nil {
		c.OnRecorded = func(id ID, x *Recorded) { w.events = append(w.events, func() { rep.config.OnRecorded(id, x) }) }
	}
	w.isolated = NewReplica(PartitionCheckpoint{}, rep.source, c)
	w.isolated.Rooms[name] = r
	delete(rep.Rooms, name)
	rep.Awaited[name].work = w
	return w
}

// Do does the work, or waits for it if another goroutine has started it.
func (w *Work) Do() {
	w.once.Do(func() {
		for _, x := range w.items {
			out, ok := w.isolated.applyRecovering(x.at, x.batch, x.item, w.name)
			if !ok {
				break
			}
			w.out = append(w.out, out...)
			w.done++
			engine.DropResults(w.room.State)
		}
	})
}

// Trying returns the item being applied, or nil.
func (w *Work) Trying() *Trying { return w.isolated.trying.Load() }

// CompleteWork takes a room back from its Work, doing the work first if necessary, and returns the
// outputs. The caller must then call [Replica.Proceed]. CompleteWork does nothing if the room has no
// work.
func (rep *Replica) CompleteWork(name string) []Output {
	r := rep.Awaited[name]
	if r == nil || r.work == nil {
		return nil
	}
	w := r.work
	w.Do()
	r.work = nil
	rep.Rooms[name] = w.room
	for _, store := range w.stores {
		store()
	}
	for _, report := range w.events {
		report()
	}
	for range w.done {
		w.out = append(w.out, rep.dropFirstWaiting(r)...)
	}
	left := len(w.items) - w.done
	if left > 0 {
		rep.notePanic(r.items[0].at, name, r.items[0].item)
	}
	return append(w.out, rep.applyWaiting(name, left)...)
}

// FinishWork calls [Replica.CompleteWork] for every room, as is needed before [Replica.Adopt].
func (rep *Replica) FinishWork() (out []Output) {
	for _, name := range slices.Sorted(maps.Keys(rep.Awaited)) {
		out = append(out, rep.CompleteWork(name)...)
	}
	return out
}

// works yields all work in progress.
func (rep *Replica) works() iter.Seq[*Work] {
	return func(yield func(*Work) bool) {
		for _, r := range rep.Awaited {
			if r.work != nil && !yield(r.work) {
				return
			}
		}
	}
}
