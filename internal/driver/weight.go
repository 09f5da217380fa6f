package driver

import (
	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/memory/budget"
)

// Footprint is the memory of some rooms, in bytes.
type Footprint struct {
	Documents, Presence int
	// Pending is for the indexes that a document builds at its first edits. Boards that are only being looked at could
	// otherwise fill a node, and outgrow it together.
	Pending int
	// Unforeseen is the part of Documents by which the indexes exceed their estimate.
	Unforeseen int
}

// indexBytesPerKey is what the indexes of a typical board take for each component.
const indexBytesPerKey = 180

// ExpectedIndexMemory estimates what a document's indexes take once it is edited.
func ExpectedIndexMemory(d *document.Document) int {
	return min(indexBytesPerKey*d.Len(), d.Memory()/2)
}

// FootprintOf estimates the memory of a room.
func FootprintOf(s *engine.State) Footprint {
	documents, presence := s.Memory()
	d := engine.DocumentOf(s)
	indexes := ExpectedIndexMemory(d)
	return Footprint{documents, presence, max(0, indexes-d.IndexMemory()), max(0, d.IndexMemory()-indexes)}
}

// Plus returns the sum of two footprints.
func (f Footprint) Plus(g Footprint) Footprint {
	return Footprint{f.Documents + g.Documents, f.Presence + g.Presence, f.Pending + g.Pending, f.Unforeseen + g.Unforeseen}
}

// Total returns the bytes of all kinds, with the indexes at their estimate. So it does not change when an index is built,
// and the session whose small edit has caused that is not taken to have grown the room.
func (f Footprint) Total() int { return f.Documents + f.Presence + f.Pending - f.Unforeseen }

// Weight is the footprint that was last reported to a budget.
type Weight struct{ reported Footprint }

// Set reports the rooms' current footprint. Set it to zero when they leave memory.
func (w *Weight) Set(b *budget.Budget, f Footprint) {
	b.Keep(budget.Indexes, f.Pending-w.reported.Pending)
	b.Keep(budget.Documents, f.Documents-w.reported.Documents)
	b.Keep(budget.Presence, f.Presence-w.reported.Presence)
	w.reported = f
}

// Total returns the size that was last reported.
func (w *Weight) Total() int { return w.reported.Total() }
