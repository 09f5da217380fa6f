package owner

import (
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/driver"
)

// partitionMemory is what a partition and the node's [memoryQueue] know about each other.
type partitionMemory struct {
	// woken wakes the partition's goroutine.
	woken chan<- struct{}
	// usage is the memory of its rooms, or nil before it has reported any.
	usage atomic.Pointer[usage]
	// urgent means that its loads are required; see [admission.publishUrgency].
	urgent atomic.Bool
	// stuck means that it can evict nothing for now.
	stuck atomic.Bool

	// The queue's mu guards the rest.

	// waiting has its loads that are in the queue.
	waiting []*waitingLoad
	// paused means that it is being handed over, so that its loads are left to the next owner.
	paused bool
	// chosen has its open rooms that must become victims.
	chosen []string
}

// usage is the memory of a partition's rooms.
type usage struct {
	rooms   []roomUsage
	victims int64 // bytes of the victims, which are about to be evicted
	idle    int64 // bytes of the other rooms without sessions, which could be
}

// roomUsage is the memory of one room.
type roomUsage struct {
	partition *partitionMemory
	name      string
	bytes     int64
	open      bool // it has sessions, and is no victim
	away      bool // for work, such as its deletion
}

// reportUsage reports the rooms' current size to the budget, and publishes it for the memory queue.
func (a *admission) reportUsage() {
	if a.env.Memory == nil {
		return
	}
	maps.DeleteFunc(a.victims, func(name string, _ time.Time) bool {
		return a.replica.Rooms[name] == nil && a.replica.Awaited[name] == nil
	})
	u := &usage{}
	all := driver.Footprint{}
	for r := range a.replica.Sizes() {
		_, victim := a.victims[r.Name]
		bytes := int64(r.Size.Total())
		all = all.Plus(r.Size)
		switch {
		case victim:
			u.victims += bytes
		case !r.InUse:
			u.idle += bytes
		}
		u.rooms = append(u.rooms, roomUsage{partition: &a.shared, name: r.Name, bytes: bytes, open: r.InUse && !victim, away: r.Away})
	}
	a.weight.Set(a.env.Memory, all)
	a.shared.usage.Store(u)
}

// Resident returns the bytes that a room took when its partition last reported, or 0 if this node does not have it.
func (o *Ownership) Resident(room string) int {
	if p := o.get(replog.PartitionOf(room)); p != nil {
		if u := p.memory.shared.usage.Load(); u != nil {
			if i := slices.IndexFunc(u.rooms, func(r roomUsage) bool { return r.name == room }); i >= 0 {
				return int(u.rooms[i].bytes)
			}
		}
	}
	return 0
}
