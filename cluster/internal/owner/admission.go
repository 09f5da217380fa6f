package owner

import (
	"context"
	"sync"
	"time"

	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/room/budget"
	"github.com/weftsync/weft/room/protocol"
)

// admission keeps a partition within the node's memory budget. A large room has its memory reserved
// until it is loaded, so that simultaneous loads cannot all count on the same free memory. A join or
// a request asks first and may be refused (admit). A load that the log already calls for, as after a
// takeover, can only be delayed (affordLoad).
//
// While a load waits, other large rooms are chosen as victims. A victim admits no joins or requests,
// and is emptied, saved and evicted. Its sessions are closed through the log, like any kick, so
// memory is never an input of the replica.
type admission struct {
	*tenure
	replica *replog.Replica
	loads   *loads
	rooms   *residents
	log     *replog.Backlog

	admitted map[string]*reservation // by the current entry
	shedAt   time.Time               // when a victim's sessions were last closed
	weight   driver.Weight
	growth   map[string]*growth // by session, while memory is full
	demand   demand
}

func newAdmission(t *tenure, f *replog.Replica, l *loads, rooms *residents, log *replog.Backlog) *admission {
	return &admission{tenure: t, replica: f, loads: l, rooms: rooms, log: log, admitted: map[string]*reservation{}, demand: demand{woken: t.woken}}
}

// admit answers a [replog.MemoryQuestion].
func (a *admission) admit(room string, bytes int) replog.Admission {
	b := a.config.Budget
	switch {
	case bytes <= 0 && b.Full(), a.loads.victim(&a.demand, room) != nil:
		return replog.MemoryFull
	case bytes <= 0 || b == nil || a.replica.Rooms[room] != nil || a.replica.Awaited[room] != nil || a.admitted[room] != nil:
		a.rooms.use(room, time.Now()) // keep it for the item that follows
		return replog.Admitted
	case len(a.loads.waiting()) > 0 && b.Fits(bytes): // the loads in line go first
		return replog.MemoryBusy
	}
	r, answer := a.loads.reserve(bytes, false)
	if r != nil {
		a.admitted[room] = r
	}
	return answer
}

// affordLoad is [loads.afford] for this partition. Any goroutine may call it, and affordText.
func (a *admission) affordLoad(ctx context.Context, room string, stored int) (*reservation, error) {
	return a.loads.afford(ctx, &a.demand, room, stored)
}

// affordText waits for memory to fetch an item's text. It fails only if the partition ends. It does
// not use the share for handling, which a socket may hold while it waits for this very message.
func (a *admission) affordText(it *replog.Item) (*reservation, error) {
	claim := a.config.Budget.Claim(budget.Loading).For(it.Room)
	if !claim.Grow(a.ctx.Done(), it.Length) {
		return nil, a.ctx.Err()
	}
	return newReservation(claim.Free), nil
}

// noteUrgency publishes whether the partition's loads must not wait for memory, because its other
// rooms would suffer: it is blocked until they finish, it cannot restore without them, or they keep
// a log that is filling up from being trimmed.
func (a *admission) noteUrgency(blocked bool) {
	urgent := blocked || len(a.replica.Awaited) > 0 && (a.replica.Restoring() || a.log.HalfFull())
	if was := a.demand.urgent.Swap(urgent); urgent && !was {
		a.loads.wake()
	}
}

// listLarge publishes the partition's large and demanded rooms for [loads.makeSpace].
func (a *admission) listLarge() {
	var list []largeRoom
	for name, r := range a.replica.Rooms {
		if r.State.Document().Size() > budget.SmallRoom {
			document, presence := r.State.Memory()
			list = append(list, largeRoom{&a.demand, name, document + presence, len(r.EdgeOf)})
		}
	}
	if last := a.demand.large.Load(); last != nil {
		for _, r := range *last {
			if a.replica.Rooms[r.name] == nil && a.replica.Awaited[r.name] != nil { // away for work
				list = append(list, r)
			}
		}
	}
	if a.phase() == stopped || a.replica.Restoring() {
		list = nil
	}
	a.demand.large.Store(&list)
	a.demand.awaited.Store(new(a.replica.Demanded()))
}

func (a *admission) hasVictims() bool { return len(a.loads.victimsOf(&a.demand)) > 0 }

// closeVictims closes the sessions of the partition's victims. It spares a room that was chosen for
// having none, since the next choice may be another. It reports whether a victim needs only a save
// before it can be evicted.
func (a *admission) closeVictims() (unsaved bool) {
	const again = 5 * time.Second // a join may have been admitted just before
	mayClose := time.Since(a.shedAt) >= again
	for _, v := range a.loads.victimsOf(&a.demand) {
		switch r := a.replica.Rooms[v.name]; {
		case r == nil:
		case len(r.EdgeOf) == 0:
			unsaved = unsaved || r.Dirty()
		case v.sessions > 0 && mayClose:
			a.shedAt = time.Now()
			a.env.Log.Warn("closing a large room's sessions to load other rooms; add nodes or raise the memory limit", "room", v.name, "count", len(r.EdgeOf))
			for session := range r.EdgeOf {
				a.config.Edge.Send(a.number, replog.Item{Kind: replog.ItemDisconnect, Room: v.name, Session: session, Close: protocol.CloseNoMemory})
			}
		}
	}
	return unsaved
}

// memoryLapse is how long memory stays reserved for a text or a room that has not arrived. A
// partition that is stuck, on its Redis master or in a callback, must not block the others forever.
const memoryLapse = 30 * time.Second

// reservation is memory set aside for a large text or room. Its methods accept nil.
type reservation struct {
	release func()
	lapse   *time.Timer
}

// newReservation returns a reservation that calls release once, when it is freed or lapses.
func newReservation(release func()) *reservation {
	release = sync.OnceFunc(release)
	return &reservation{release, time.AfterFunc(memoryLapse, release)}
}

// keep stops the reservation from lapsing.
func (r *reservation) keep() {
	if r != nil {
		r.lapse.Stop()
	}
}

func (r *reservation) free() {
	if r != nil {
		r.lapse.Stop()
		r.release()
	}
}
