package owner

import (
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/room/budget"
	"github.com/weftsync/weft/room/protocol"
)

// weighed is the size of a partition's rooms as last reported to the budget, in bytes.
type weighed struct{ documents, presence int }

// weigh reports the rooms' current size to the budget.
func (p *partition) weigh() {
	documents, presence := p.replica.Memory()
	p.keep(weighed{documents, presence})
	p.listLarge()
}

func (p *partition) keep(now weighed) {
	b := p.config.Budget
	b.Keep(budget.Documents, now.documents-p.weighed.documents)
	b.Keep(budget.Presence, now.presence-p.weighed.presence)
	p.weighed = now
}

// growth is what a session has added while memory is full.
type growth struct {
	bytes  budget.Growth
	closed bool
}

// grew closes a session whose messages keep adding to an owner that has no memory left. It does so
// through the log, so memory is never an input of the replica.
func (p *partition) grew(room, session string, bytes int) {
	b := p.config.Budget
	if !b.Full() {
		p.growth = nil
		return
	}
	g := p.growth[session]
	if g == nil {
		if p.growth == nil {
			p.growth = map[string]*growth{}
		}
		g = &growth{}
		p.growth[session] = g
	}
	if b.Grew(&g.bytes, bytes) && !g.closed {
		g.closed = true
		p.config.Edge.Send(p.number, replog.Item{Kind: replog.ItemDisconnect, Room: room, Session: session, Close: protocol.CloseNoMemory})
	}
}
