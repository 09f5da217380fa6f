package document

import (
	"slices"

	"github.com/weftsync/weft/internal/engine/patch"
)

// A snapshot's JSON has the values and the timestamps in two objects. A key or a field that has only a
// timestamp is missing from the values, yet it has a position, which shows once it gets a value. The loader takes
// that position from the timestamps, so that a room has the same JSON whether or not it was reloaded.

// placement collects where the members that only the timestamps name belong among the others.
type placement struct {
	known   int           // how many members there were before the timestamps
	next    int           // the first of the new members that has no place yet
	earlier map[int][]int // by known member, the new members that come right before it
}

func newPlacement(known int) placement { return placement{known: known, next: known} }

// saw takes the position of the next member of the timestamps, and the number of members so far.
func (p *placement) saw(at, all int) {
	for ; at < p.known && p.next < all; p.next++ {
		if p.earlier == nil {
			p.earlier = map[int][]int{}
		}
		p.earlier[at] = append(p.earlier[at], p.next)
	}
}

// order returns the positions from first on, as they should follow each other.
func (p *placement) order(first, all int) (order []int) {
	for at := first; at < all; at++ {
		if at < p.known || at >= p.next {
			order = append(append(order, p.earlier[at]...), at)
		}
	}
	return order
}

// placeFields puts the fields of a component that is being loaded in order.
func placeFields(d *Document, c *Component, p *placement) {
	if p.earlier != nil {
		c.keepFields(d, p.order(0, c.Len()))
	}
}

// placeKeys puts the components of a document that is being loaded in order.
func placeKeys(d *Document, p *placement) {
	if p.earlier == nil {
		return
	}
	d.order = nil
	first := p.known
	for at := range p.earlier {
		first = min(first, at)
	}
	var list []*Component
	var latest []int64
	for _, at := range p.order(first, d.Len()) {
		list, latest = append(list, d.at(uint32(at))), append(latest, d.slabs[at/slabLen].latest)
	}
	for d.Len() > first {
		d.index.removeLast(d.slabs)
	}
	for i, c := range list {
		at := first + i
		d.writableSlab(at/slabLen, latest[i]).components[at%slabLen] = c
		d.index.add(d.slabs, c.Key, at)
	}
}

// dropUnwritten removes the fields that have neither a value nor a timestamp, since stored JSON cannot record their
// position. It also removes a tombstone's notes, which may have a person's name.
func (c *Component) dropUnwritten(d *Document) {
	unwritten := func(i int) bool {
		f := c.field(i)
		return f.Value.IsZero() && (f.Timestamp == NoTimestamp || patch.IsNote(f.Name))
	}
	for i := range c.Len() {
		if unwritten(i) {
			all := newPlacement(c.Len())
			c.keepFields(d, slices.DeleteFunc(all.order(0, c.Len()), unwritten))
			return
		}
	}
}

// keepFields leaves the fields at the given positions, in that order.
func (c *Component) keepFields(d *Document, order []int) {
	was := *c
	c.delete(d, nil, NoTimestamp)
	c.kind = was.kind
	for _, i := range order {
		old := was.field(i)
		f := c.change(d, c.add(d, old.Name), old.Timestamp)
		c.count(d, f, -1)
		*f = *old
		c.count(d, f, 1)
	}
}
