package replog

import "slices"

// turns is a fair queue for items that the log cannot take all at once. There is one line per
// client in a room; see lineOf. The lines take turns, each gaining quantum bytes of credit per
// turn, so that no client waits for another's whole backlog. New lines go first.
type turns struct {
	ring  []*line // in turn order; an empty line is removed on its turn
	fresh int     // how many lines at the front have not had a turn
	lines map[lineName]*line
	items int // in all lines
}

type line struct {
	name   lineName
	items  []Item
	credit int // bytes that it may send
}

type lineName struct{ room, client, session string }

// lineOf names an item's line. A client's sessions share one, or the edits left over from before a
// reconnect would overwrite those made after it. Items without a client have one line per session,
// or one per room if they have no session either.
func lineOf(it *Item) lineName {
	if it.Client != "" {
		return lineName{room: it.Room, client: it.Client}
	}
	return lineName{room: it.Room, session: it.Session}
}

const quantum = 1 << 10

func (t *turns) add(it Item) {
	name := lineOf(&it)
	l := t.lines[name]
	if l == nil {
		if t.lines == nil {
			t.lines = map[lineName]*line{}
		}
		l = &line{name: name}
		t.lines[name], t.ring = l, slices.Insert(t.ring, t.fresh, l)
		t.fresh++
	}
	l.items = append(l.items, it)
	t.items++
}

// take dequeues up to most bytes of items. If long is set, it also takes one larger item when its
// turn comes. An item whose text is beside the log is returned alone. The result is empty if no
// item is short enough.
func (t *turns) take(most int, long bool) (batch []Item) {
	size := 0
	for passed := 0; passed < len(t.ring); { // until all remaining items are too long
		l := t.ring[0]
		t.ring = append(t.ring[1:], l)
		t.fresh = max(0, t.fresh-1)
		if len(l.items) == 0 {
			t.ring = t.ring[:len(t.ring)-1]
			delete(t.lines, l.name)
			continue
		}
		passed++
		if l.credit < l.items[0].logged() {
			l.credit += quantum
		}
		for len(l.items) > 0 {
			n := l.items[0].logged()
			beside := l.items[0].Large != 0
			switch {
			case n > l.credit:
				passed = 0 // it gets more credit next turn
			case beside && len(batch) > 0:
				t.ring = slices.Insert(t.ring[:len(t.ring)-1], 0, l)
				return batch
			case size+n <= most, long && n > most && size+n <= maxBatch, long && len(batch) == 0:
				batch = append(batch, l.items[0])
				l.items[0] = Item{}
				l.items = l.items[1:]
				t.items--
				size += n
				l.credit -= n
				if passed = 0; beside || size > most {
					return batch
				}
				continue
			}
			break
		}
		if len(l.items) == 0 {
			l.credit = 0
		}
	}
	return batch
}

// find returns the line and index of a wanted item. The line is nil if there is none.
func (t *turns) find(wanted func(Item) bool) (*line, int) {
	for _, l := range t.ring {
		if n := slices.IndexFunc(l.items, wanted); n >= 0 {
			return l, n
		}
	}
	return nil, 0
}

// takeOut removes and returns an item located by find.
func (t *turns) takeOut(l *line, n int) Item {
	it := l.items[n]
	l.items = slices.Delete(l.items, n, n+1)
	t.items--
	return it
}
