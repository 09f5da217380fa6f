package owner

import "github.com/weftsync/weft/room/budget"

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
