package owner

import (
	"cmp"
	"slices"
	"time"

	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/room/budget"
	"github.com/weftsync/weft/room/protocol"
)

// While a load waits for memory, other large rooms are chosen as victims. A victim admits no joins
// or requests, and is emptied, saved and evicted. Its sessions are closed through the log, like any
// kick, so memory is never an input of the replica.

// largeRoom is a room that could be evicted to make space.
type largeRoom struct {
	partition       *partition
	name            string
	bytes, sessions int
}

// listLarge publishes the partition's large and demanded rooms for makeSpace.
func (p *partition) listLarge() {
	var list []largeRoom
	for name, r := range p.replica.Rooms {
		if r.State.Document().Size() > budget.SmallRoom {
			document, presence := r.State.Memory()
			list = append(list, largeRoom{p, name, document + presence, len(r.EdgeOf)})
		}
	}
	if last := p.largeRooms.Load(); last != nil {
		for _, r := range *last {
			if p.replica.Rooms[r.name] == nil && p.replica.Awaited[r.name] != nil { // away for work
				list = append(list, r)
			}
		}
	}
	if p.stopped || p.restoring() {
		list = nil
	}
	p.largeRooms.Store(&list)
	p.demanded.Store(new(p.replica.Demanded()))
}

// candidates lists the possible victims: first those without sessions, then the largest.
func (o *Ownership) candidates() (rooms []largeRoom) {
	for _, p := range o.list() {
		if list := p.largeRooms.Load(); list != nil {
			rooms = append(rooms, *list...)
		}
	}
	slices.SortFunc(rooms, func(a, b largeRoom) int {
		return cmp.Or(min(a.sessions, 1)-min(b.sessions, 1), b.bytes-a.bytes, cmp.Compare(a.name, b.name))
	})
	return rooms
}

// chooseVictims picks from rooms for the first load in line, which takes the given bytes. An
// eviction takes seconds, so it provides for the rest of the line too. But it closes no sessions
// for background loads, which can take turns in the same memory.
func (o *Ownership) chooseVictims(rooms []largeRoom, bytes int) []largeRoom {
	lacks := o.config.Budget.Lacks(bytes)
	if lacks == 0 {
		return nil
	}
	all, demanded := o.loads.behindFirst()
	for n, r := range rooms {
		if lacks+all <= 0 || r.sessions > 0 && lacks+demanded <= 0 {
			return rooms[:n]
		}
		lacks -= int64(r.bytes)
	}
	return rooms
}

// makeSpace updates the victims. It reports false if there is no room to pick from.
func (o *Ownership) makeSpace(bytes int) bool {
	rooms := o.candidates() // before the budget is read, or an eviction could be missing from both
	chosen := o.chooseVictims(rooms, bytes)
	closes := func(r largeRoom) bool {
		was := r.partition.victim(r.name)
		return r.sessions > 0 && (was == nil || was.sessions == 0)
	}
	if slices.ContainsFunc(chosen, closes) {
		o.config.Budget.Collect() // the last measurement may include rooms that are gone
		chosen = o.chooseVictims(rooms, bytes)
	}
	victims := map[*partition][]largeRoom{}
	for _, r := range chosen {
		victims[r.partition] = append(victims[r.partition], r)
	}
	o.victims.Store(&victims)
	for p := range victims {
		p.wake()
	}
	return len(rooms) > 0
}

func (p *partition) victims() []largeRoom {
	if all := p.all.victims.Load(); all != nil {
		return (*all)[p]
	}
	return nil
}

// victim returns a room as it was when it was chosen, or nil if it is not a victim.
func (p *partition) victim(name string) *largeRoom {
	for _, v := range p.victims() {
		if v.name == name {
			return &v
		}
	}
	return nil
}

// shed takes the partition's victims one step closer to eviction.
func (p *partition) shed() {
	victims := p.victims()
	if len(victims) == 0 {
		return
	}
	p.closeVictims()
	for _, v := range victims {
		if r := p.replica.Rooms[v.name]; r != nil && len(r.EdgeOf) == 0 && r.Dirty() {
			p.save(true)
		}
	}
	p.evict()
	p.weigh()
}

// closeVictims closes the sessions of the partition's victims. It spares a room that was chosen for
// having none, since the next choice may be another.
func (p *partition) closeVictims() {
	const again = 5 * time.Second // a join may have been admitted just before
	mayClose := time.Since(p.shedAt) >= again
	for _, v := range p.victims() {
		if r := p.replica.Rooms[v.name]; r != nil && v.sessions > 0 && len(r.EdgeOf) > 0 && mayClose {
			p.shedAt = time.Now()
			p.env.Log.Warn("closing a large room's sessions to load other rooms; add nodes or raise the memory limit", "room", v.name, "count", len(r.EdgeOf))
			for session := range r.EdgeOf {
				p.config.Edge.Send(p.number, replog.Item{Kind: replog.ItemDisconnect, Room: v.name, Session: session, Close: protocol.CloseNoMemory})
			}
		}
	}
}
