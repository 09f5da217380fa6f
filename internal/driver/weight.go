package driver

import "github.com/weftsync/weft/room/budget"

// Weight is the memory of some rooms as last reported to a budget, in bytes.
type Weight struct{ documents, presence int }

// Set reports the rooms' current size. Set it to zero when they leave memory.
func (w *Weight) Set(b *budget.Budget, documents, presence int) {
	b.Keep(budget.Documents, documents-w.documents)
	b.Keep(budget.Presence, presence-w.presence)
	*w = Weight{documents, presence}
}

// Total returns the size that was last reported.
func (w *Weight) Total() int { return w.documents + w.presence }
