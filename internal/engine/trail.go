package engine

import (
	"cmp"
	"slices"
)

// A trail is what has happened to one field, or to a component's existence, oldest first.
//
// The last layer holds the value, and the layers below it are the work that still stands. A write that
// undoes work does not cover it, but puts a copy of an earlier layer on top. So neither the undone work nor
// the undoing is anybody's later change.
type trail []*layer

// A layer is a run of writes by one author.
type layer struct {
	value       value // after the last of them
	first, last int64 // their timestamps; 0 for what is older than the trail
	by          *step // the first of them
	below       *layer
	put         *step // which has put the layer, or this copy of it, on top
	// via lists the restores and reverts that have brought the layer back, newest first. Each is a layer
	// above the one that it has replaced, so that it can be undone in its turn.
	via *layer
	// links lists the living entities that the value below referred to. Only the author's layers have it.
	links []string

	// The rest is for existence, whose value is true or none.
	life *life // nil unless the component exists
	// alone means that the entity had no component before this creation, or none after this deletion.
	alone bool
	// start is the earlier absence, if this is a deletion by whoever has created the component since. Both
	// together stand in nobody's way.
	start *layer
}

// A life is a component from its creation on. Its deletion writes no field, and undoing that goes on from a copy.
type life struct {
	component *component       // as it is, or was at the end
	fields    map[string]trail // those that have changed
	origin    *life            // the one that it is a copy of, or itself
	began     int64            // for a copy, when it was made
}

func newLife(c *component) *life {
	l := &life{component: c, fields: map[string]trail{}}
	l.origin = l
	return l
}

// A step is what trails need to know of a change.
type step struct {
	Author
	source    *source
	timestamp int64
	kind      ChangeKind
	gone      func(entity string) bool // because of an earlier revert; only for use while the step is noted
	selected  bool                     // it is the author's, and to be undone
}

// unknownStep has made what a trail does not know the origin of.
var unknownStep = new(step)

func newTrail(v value) trail { return trail{{value: v, by: unknownStep, put: unknownStep}} }

func (t trail) top() *layer { return t[len(t)-1] }

func (s *step) undoes() bool { return s.kind == ChangeRestore || s.kind == ChangeRevert }

// sharesAuthor reports whether one revert could select both steps.
func (s *step) sharesAuthor(other *step) bool {
	return s.Client != "" && s.Client == other.Client || s.Subject != "" && s.Subject == other.Subject || s.User != "" && s.User == other.User
}

// goesOn reports whether a step may join the run of the top layer.
func (t trail) goesOn(s *step) bool {
	top := t.top()
	return top.put == top.by && top.by.kind == ChangeEdit && s.kind == ChangeEdit && top.by.Author == s.Author && top.by.selected == s.selected
}

// with returns the trail after a write, which is given as a layer above the top one. start is nil, or the
// layer that the write's author has gone back to.
func (t trail) with(w, start *layer) trail {
	next := w
	switch {
	case start != nil:
		next = new(*start)
	case w.by.undoes():
		next = new(*t.broughtBack(w))
		w.via, next.via = next.via, w
	}
	next.value, next.put = w.value, w.by
	return append(t, next)
}

// ownStart returns the layer with the value v from which the author of s alone has led to l, if there is one.
// Whoever puts back what they found has changed nothing, and reverting them would not clear the way either.
func (l *layer) ownStart(s *step, v value) *layer {
	const most = 32 // layers to look at, since every write asks
	found := []*layer{l}
	for i := 0; i < len(found) && s.kind != ChangeRevert; i++ {
		for w := found[i]; w != nil && len(found) < most; w = w.via {
			if w.below == nil || !w.by.sharesAuthor(s) || s.selected && !w.by.selected {
				continue
			}
			if w.below.value.identical(v) {
				return w.below
			}
			found = append(found, w.below)
		}
		if start := found[i].start; start != nil && len(found) < most {
			found = append(found, start)
		}
	}
	return nil
}

// broughtBack returns the layer that a restore's or a revert's write brings back. If the trail does not have
// it, it is a new one that is nobody's.
func (t trail) broughtBack(w *layer) *layer {
	s, unknown := w.by, &layer{by: unknownStep, first: w.first, last: w.last, alone: w.alone}
	switch {
	case s.source == nil:
		return cmp.Or(t.having(w.value), unknown)
	case s.kind == ChangeRestore:
		return cmp.Or(t.at(s.source.From, w.value), unknown)
	}
	// A layer that is nobody's and has one below may be a value from within a run.
	undone := func(l *layer) bool { return s.source.selects(l) || l.by == unknownStep && l.below != nil }
	var exact, cleared, lowest *layer
	rest := t.top()
	if w.value.clears(rest.value, s.gone) {
		cleared = rest
	}
	for next := rest.latest(undone); next != nil && (exact == nil || exact.life == nil); next = rest.latest(undone) {
		if lowest, rest = next, next.below; rest.value.identical(w.value) {
			exact = rest
		} else if w.value.clears(rest.value, s.gone) {
			cleared = rest
		}
	}
	if exact == nil && lowest != nil && lowest.by != unknownStep && lowest.first < s.source.From {
		return lowest.until(s.source.From - 1)
	}
	if lowest == nil || lowest.by != unknownStep && lowest.first == lowest.last {
		rest = nil
	}
	return cmp.Or(exact, cleared, t.before(s.source, w.value), &layer{by: unknownStep, below: rest})
}

// before returns the layer that the last write has covered, if it has the value v and a revert selects that
// write. It is not below the top if the write has put back its author's own start.
func (t trail) before(s *source, v value) *layer {
	put := t.top().put
	if len(t) > 1 && s.selects(&layer{by: put, first: put.timestamp, last: put.timestamp}) && t[len(t)-2].value.identical(v) {
		return t[len(t)-2]
	}
	return nil
}

// having returns the layer with the value v that is nearest below the top, or else the latest one.
func (t trail) having(v value) *layer {
	for l := t.top(); l != nil; l = l.below {
		if l.value.identical(v) {
			return l
		}
	}
	for _, l := range slices.Backward(t) {
		if l.value.identical(v) {
			return l
		}
	}
	return nil
}

// at returns the layer that was on top at a moment, unless it cannot have had the value v then.
func (t trail) at(moment int64, v value) *layer {
	for _, l := range slices.Backward(t) {
		switch {
		case l.put.timestamp > moment:
		case l.put == l.by && l.last > moment:
			return l.until(moment)
		case l.value.identical(v):
			return l
		default:
			return nil
		}
	}
	return nil
}

// until returns a copy of a run that ends earlier.
func (l *layer) until(moment int64) *layer {
	part := *l
	part.last = moment
	return &part
}

// latest returns the last write among those that have made l or brought it back which is one of some, or nil.
func (l *layer) latest(some func(*layer) bool) *layer {
	for ; l != nil; l = l.start {
		for w := l.via; w != nil; w = w.via {
			if some(w) {
				return w
			}
		}
		if l.below != nil && some(l) {
			return l
		}
	}
	return nil
}

// authors returns the write after pin by which the author has made l or brought it back, or nil.
func (l *layer) authors(pin int64) *layer {
	return l.latest(func(w *layer) bool { return w.by.selected && w.first > pin })
}

// without returns what is left of l without the author's writes after pin, and the earliest of those.
func (l *layer) without(pin int64) (rest, earliest *layer) {
	for w := l.authors(pin); w != nil; w = l.authors(pin) {
		l, earliest = w.below, w
	}
	return l, earliest
}

// identical is [value.same] for values that are copied rather than written anew. It is faster.
func (v value) identical(other value) bool { return v.len() == other.len() && v.same(other) }
