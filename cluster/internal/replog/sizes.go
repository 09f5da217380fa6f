package replog

import (
	"iter"

	"github.com/weftsync/weft/internal/driver"
)

// RoomSize is the memory that a room takes.
type RoomSize struct {
	Name  string
	Size  driver.Footprint
	InUse bool // it has sessions or waiting items
	Away  bool // for work, such as its deletion
}

// Sizes yields the rooms in memory, including those that are away for work.
func (rep *Replica) Sizes() iter.Seq[RoomSize] {
	return func(yield func(RoomSize) bool) {
		for name, r := range rep.Rooms {
			if !yield(RoomSize{name, driver.FootprintOf(r.State), len(r.EdgeOf) > 0 || rep.Awaited[name] != nil, false}) {
				return
			}
		}
		for w := range rep.works() {
			if !yield(RoomSize{w.name, w.size, true, true}) {
				return
			}
		}
	}
}
