package owner

import (
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/memory/budget"
	"github.com/weftsync/weft/internal/wire"
)

// growth is what a session has added while memory is full.
type growth struct {
	bytes  budget.Growth
	closed bool // the item that closes it has been sent
}

// limitGrowth closes a session whose messages keep adding to an owner that has no memory left. It does so
// through the log, so memory is never an input of the replica.
func (a *admission) limitGrowth(room, session string, bytes int) {
	b := a.env.Memory
	if !b.Full() {
		a.growth = nil
		return
	}
	g := a.growth[session]
	if g == nil {
		if a.growth == nil {
			a.growth = map[string]*growth{}
		}
		g = &growth{}
		a.growth[session] = g
	}
	if b.Grew(&g.bytes, bytes) && !g.closed {
		g.closed = true
		a.config.Edge.Send(a.number, replog.Item{Kind: replog.ItemDisconnect, Room: room, Session: session, Close: wire.CloseNoMemory})
	}
}
