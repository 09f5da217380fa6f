package owner

import (
	"cmp"
	"slices"
	"time"

	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/memory/budget"
	"github.com/weftsync/weft/internal/wire"
)

// A victim is a room that must leave memory as soon as it can. It admits no joins or requests. Its sessions are closed, and it
// is saved and evicted. There are two kinds: a room that does not fit, and is loaded only so that its items can be applied
// and the log trimmed; and an open room that makes space for a load that cannot wait. The node's memoryQueue chooses
// victims, and each partition's admission empties its own.

const (
	// evictionTimeout is how long a required load waits for evictions that do not happen, as when saves fail.
	evictionTimeout = 30 * time.Second
	// givingWayTimeout bounds [memoryQueue.givesWay], and leaves a deletion most of a request's time.
	givingWayTimeout = 12 * time.Second
	// victimDelay lies between a room's refusal and its load as a victim. In that time its partition dismisses the
	// waiting joins, which the load would admit only to close them.
	victimDelay = time.Second
)

// loadOneAsVictim lets a refused room into memory for a moment, so that its partition's log can be trimmed. Victims
// share what is left until the budget is full. A larger one goes alone, up to the limit.
func (q *memoryQueue) loadOneAsVictim(refused []*waitingLoad, total usage) {
	b := q.env.Memory
	if q.env.Memory.Used(budget.Opening) > 0 { // the actual size of those rooms is not known yet
		return
	}
	at := slices.IndexFunc(refused, func(w *waitingLoad) bool {
		if w.required() {
			return !w.givingWay.Load()
		}
		fits := b.OverLimit(w.bytes) == 0 && (total.victims == 0 || b.Fits(w.bytes))
		return fits && time.Since(w.refusedAt) >= victimDelay
	})
	if at < 0 {
		return
	}
	w := refused[at]
	if w.required() && !q.makeSpace(w, total) {
		return
	}
	r, _ := q.reserve(budget.Ask{Class: budget.GoesAhead, Bytes: w.bytes})
	q.victim.Store(w)
	q.grant(w, r)
}

// givesWay reports whether the load of a large room, for which only an operator's request waits, still lets other large
// rooms leave first. Loading it, deleting it and archiving it each take its memory again, which the limit alone does not cover.
func (q *memoryQueue) givesWay(w *waitingLoad) bool {
	if w.partition.urgent.Load() || !budget.IsLarge(w.bytes) || time.Since(w.since) >= givingWayTimeout {
		return false
	}
	mayLeave := func(r roomUsage) bool { return r.bytes > int64(w.bytes/4) && (!r.open || r.away) }
	return slices.ContainsFunc(q.partitions(), func(d *partitionMemory) bool {
		u := d.usage.Load()
		return u != nil && !d.stuck.Load() && slices.ContainsFunc(u.rooms, mayLeave)
	})
}

// makeSpace reports whether a required load may begin. If it would exceed the limit, the largest open rooms become
// victims. It goes ahead regardless only if no memory can be freed.
func (q *memoryQueue) makeSpace(w *waitingLoad, total usage) bool {
	over := q.env.Memory.OverLimit(w.bytes)
	if over == 0 || q.env.Memory.Excess() == 0 { // rooms are closed only while memory is scarce
		return true
	}
	var open []roomUsage
	anyRoom := false
	for _, d := range q.partitions() {
		u := cmp.Or(d.usage.Load(), &usage{})
		anyRoom = anyRoom || len(u.rooms) > 0
		for _, r := range u.rooms {
			if r.open && !d.stuck.Load() {
				open = append(open, r)
			}
		}
	}
	stalled := min(time.Since(w.since), time.Since(q.movedAt))
	if stalled >= evictionTimeout || (!anyRoom && stalled >= budget.Patience) {
		return true
	}
	over -= total.idle + total.victims
	if over <= 0 || len(open) == 0 || q.collectGarbage() {
		return false
	}
	slices.SortFunc(open, func(a, b roomUsage) int { return cmp.Or(cmp.Compare(b.bytes, a.bytes), cmp.Compare(a.name, b.name)) })
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, r := range open {
		if over <= 0 {
			break
		}
		over -= r.bytes
		if !slices.Contains(r.partition.chosen, r.name) {
			r.partition.chosen = append(r.partition.chosen, r.name)
		}
		flow.Wake(r.partition.woken)
	}
	return false
}

// takeChosen returns the rooms that were chosen as victims since the last call.
func (q *memoryQueue) takeChosen(d *partitionMemory) (names []string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	names = d.chosen
	d.chosen = nil
	return names
}

// closeVictims closes the sessions of the partition's victims. It reports whether a victim needs only a
// save before it can be evicted.
func (a *admission) closeVictims() (unsaved bool) {
	const retryInterval = 5 * time.Second // a join may have been admitted just before
	for _, name := range a.memoryQueue.takeChosen(&a.shared) {
		if _, is := a.victims[name]; !is {
			a.victims[name] = time.Time{}
			a.env.Log.Warn("closing a room's sessions to load a room that cannot wait; add nodes or raise the memory limit", "room", name)
		}
	}
	if a.env.Memory.Excess() == 0 { // the edges no longer request admission, so a victim's clients would rejoin immediately
		clear(a.victims)
	}
	for name, closedAt := range a.victims {
		switch r := a.replica.Rooms[name]; {
		case r == nil:
		case len(r.EdgeOf) == 0:
			unsaved = unsaved || r.Dirty()
		case time.Since(closedAt) >= retryInterval:
			a.victims[name] = time.Now()
			for session := range r.EdgeOf {
				a.config.Edge.Send(a.number, replog.Item{Kind: replog.ItemDisconnect, Room: name, Session: session, Close: wire.CloseNoMemory})
			}
		}
	}
	return unsaved
}
