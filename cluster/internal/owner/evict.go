package owner

import (
	"maps"
	"time"

	"github.com/weftsync/weft/cluster/internal/replog"
)

// expelDeadEdges removes the sessions of nodes that were declared dead.
func (p *partition) expelDeadEdges() {
	for edge, mark := range p.replica.Edges {
		if mark.Gone != 0 || edge == p.env.ID {
			continue
		}
		p.env.Lease.Others.Watch(edge)
		if !p.env.Lease.Others.Tombstoned(edge) {
			continue
		}
		const again = 10 * time.Second // the item may have been lost
		if since, notified := p.expelled[edge]; notified && time.Since(since) < again {
			continue
		}
		p.expelled[edge] = time.Now()
		p.config.Edge.Send(p.number, replog.Item{Kind: replog.ItemEdgeGone, Session: edge})
	}
	maps.DeleteFunc(p.expelled, func(edge string, _ time.Time) bool {
		mark, known := p.replica.Edges[edge]
		return !known || mark.Gone != 0
	})
}

// evict unloads idle rooms that have no sessions and no unsaved changes. Time counts only up to the
// last successful check: a Redis that is down may come back without its last writes.
func (p *partition) evict() {
	verified := *p.verified.Load()
	for name, r := range p.replica.Rooms {
		if !r.Dirty() && !r.State.Unreported() && p.idleAt(name, verified) && p.replica.Awaited[name] == nil {
			delete(p.replica.Rooms, name)
			delete(p.lastUse, name)
		}
	}
	gone := func(name string, _ time.Time) bool { return p.replica.Rooms[name] == nil }
	maps.DeleteFunc(p.lastUse, gone)
	maps.DeleteFunc(p.noticeRequestedAt, gone)
	p.config.Counts.Rooms.Set(p.number, len(p.replica.Rooms))
}
