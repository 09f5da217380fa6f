package engine

import "slices"

// A snapshot's text has the values and the timestamps in two lists. A key or a field that has only a
// timestamp is missing from the first, yet it keeps its place, which shows once it has a value. So the
// loader takes that place from the second list, and a room has the same text after it was reloaded.

// places collects where the members that only the timestamps name belong among the others.
type places struct {
	known   int           // how many members there were before the timestamps
	next    int           // the first of the new members that has no place yet
	earlier map[int][]int // by known member, the new ones that come right before it
}

func newPlaces(known int) places { return places{known: known, next: known} }

// saw takes the position of the next member of the timestamps, and the number of members so far.
func (p *places) saw(at, all int) {
	for ; at < p.known && p.next < all; p.next++ {
		if p.earlier == nil {
			p.earlier = map[int][]int{}
		}
		p.earlier[at] = append(p.earlier[at], p.next)
	}
}

// order returns the positions from first on, as they should follow each other.
func (p *places) order(first, all int) (order []int) {
	for at := first; at < all; at++ {
		if at < p.known || at >= p.next {
			order = append(append(order, p.earlier[at]...), at)
		}
	}
	return order
}

// placeFields puts the fields of a component that is being loaded in order.
func (d *Document) placeFields(c *component, p *places) {
	if p.earlier != nil {
		c.keepFields(d, p.order(0, c.len()))
	}
}

// placeKeys puts the components of a document that is being loaded in order.
func (d *Document) placeKeys(p *places) {
	if p.earlier == nil {
		return
	}
	first := p.known
	for at := range p.earlier {
		first = min(first, at)
	}
	var list []*component
	var latest []int64
	for _, at := range p.order(first, d.Len()) {
		list, latest = append(list, d.at(uint32(at))), append(latest, d.pages[at/pageLen].latest)
	}
	for i, c := range list {
		at := first + i
		d.writablePage(at/pageLen, latest[i]).components[at%pageLen], d.index[c.key] = c, uint32(at)
	}
}

// dropUnwritten removes the fields that have neither a value nor a timestamp. No text has their place.
func (c *component) dropUnwritten(d *Document) {
	unwritten := func(i int) bool { return c.field(i).value.isZero() && c.field(i).timestamp == noTimestamp }
	for i := range c.len() {
		if unwritten(i) {
			all := newPlaces(c.len())
			c.keepFields(d, slices.DeleteFunc(all.order(0, c.len()), unwritten))
			return
		}
	}
}

// keepFields leaves the fields at the given positions, in that order.
func (c *component) keepFields(d *Document, order []int) {
	was := *c
	c.delete(d, nil, noTimestamp)
	c.kind = was.kind
	for _, i := range order {
		old := was.field(i)
		f := c.change(d, c.add(d, old.name), old.timestamp)
		c.count(d, f, -1)
		*f = *old
		c.count(d, f, 1)
	}
}
