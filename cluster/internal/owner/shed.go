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

// listLarge publishes the partition's large rooms for chooseVictims.
func (p *partition) listLarge() {
	var list []largeRoom
	for name, r := range p.replica.Rooms {
		if r.State.Document().Size() > budget.SmallRoom && !p.stopped && !p.restoring() {
			document, presence := r.State.Memory()
			list = append(list, largeRoom{p, name, document + presence, len(r.EdgeOf)})
		}
	}
	p.largeRooms.Store(&list)
}

// chooseVictims picks enough rooms to free the given bytes: first those without sessions, then the
// largest. It reports false if there is no room to pick from.
func (o *Ownership) chooseVictims(bytes int64) bool {
	var rooms []largeRoom
	for _, p := range o.list() {
		if list := p.largeRooms.Load(); list != nil {
			rooms = append(rooms, *list...)
		}
	}
	slices.SortFunc(rooms, func(a, b largeRoom) int {
		return cmp.Or(min(a.sessions, 1)-min(b.sessions, 1), b.bytes-a.bytes, cmp.Compare(a.name, b.name))
	})
	victims := map[*partition][]string{}
	for _, r := range rooms {
		if bytes > 0 {
			victims[r.partition] = append(victims[r.partition], r.name)
			bytes -= int64(r.bytes)
		}
	}
	o.victims.Store(&victims)
	for p := range victims {
		p.wake()
	}
	return len(rooms) > 0
}

func (p *partition) victims() []string {
	if all := p.all.victims.Load(); all != nil {
		return (*all)[p]
	}
	return nil
}

// shed takes the partition's victims one step closer to eviction.
func (p *partition) shed() {
	victims := p.victims()
	if len(victims) == 0 {
		return
	}
	const again = 5 * time.Second // a join may have been admitted just before
	mayClose := time.Since(p.shedAt) >= again
	for _, name := range victims {
		switch r := p.replica.Rooms[name]; {
		case r == nil:
		case len(r.EdgeOf) == 0 && r.Dirty():
			p.save(true)
		case len(r.EdgeOf) > 0 && mayClose:
			p.shedAt = time.Now()
			p.life.Log.Warn("closing a large room's sessions to load other rooms; add nodes or raise the memory limit", "room", name, "count", len(r.EdgeOf))
			for session := range r.EdgeOf {
				p.config.Edge.Send(p.number, replog.Item{Kind: replog.ItemDisconnect, Room: name, Session: session, Close: protocol.CloseNoMemory})
			}
		}
	}
	p.evict()
	p.weigh()
}
