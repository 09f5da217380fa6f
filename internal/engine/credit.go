package engine

import "slices"

// The answer to a resync holds other people's work, so after a loss a room must take it whatever the page's
// role. But any page can get a resync by claiming a timestamp. So the answer is exempt only if the timestamp
// is in a [Forgotten] range for which the room has a better reason than the word of such a page, and only for
// a while, since nobody can tell what was really lost.

// creditFor is how long after a loss that is. A range ends at the time when it was recorded.
const creditFor = 10 * 60 * clockSecond

// rangeOf returns the end of the forgotten range that has a timestamp, or 0 if that is not a recent one.
func (d *Document) rangeOf(timestamp float64, now int64) int64 {
	for _, f := range d.forgotten {
		if float64(f.After) < timestamp && timestamp < float64(f.Before) && now < f.Before+creditFor {
			return f.Before
		}
	}
	return 0
}

// credits reports whether the room believes that it has lost what a page saw at a timestamp.
func (d *Document) credits(timestamp float64, now int64) bool {
	end := d.rangeOf(timestamp, now)
	return end != 0 && !slices.Contains(d.noted().Doubted, end)
}

// doubt notes that the ranges which end at or after a time are no sign of a loss.
func (d *Document) doubt(from, now int64) {
	r, had := d.noted(), d.noted().Doubted
	if r.Doubted = nil; d.stretchedFrom() != 0 {
		r.Doubted = []int64{had[0]}
	}
	for _, f := range d.forgotten {
		if now < f.Before+creditFor && (f.Before >= from || slices.Contains(had, f.Before)) {
			r.Doubted = append(r.Doubted, f.Before)
		}
	}
	if !slices.Equal(had, r.Doubted) {
		d.note(r)
	}
}

// OpenedAfter returns a room that is opened now, after a loss at a time. If that was long ago, no page has
// been waiting to supply anything, and one crash must not leave every stored room open to the next who asks.
func OpenedAfter(s *Snapshot, lost, now int64) *Snapshot {
	if s == nil || now < lost+creditFor {
		return s
	}
	d := &Document{forgotten: s.forgotten, record: s.record}
	d.doubt(0, now)
	t := *s
	t.record = d.record
	return &t
}

// noteFounded doubts the loss of a room that a page begins anew while no page claims to know it. A node
// cannot tell its first start from the loss of everything. The claim of a restricted page that only looks on
// does not count.
func (s *State) noteFounded(w *write) {
	if s.doc.timestamp > 0 || len(w.Document.Patches) == 0 || !w.limits.hasRoles() {
		return
	}
	for _, x := range s.sessions {
		counts := x == w.by || !w.limits.has(edition4) || w.limits.rules.Frees(w.limits.rules.Role(x.grant.Role))
		if x.back.resync != nil && counts {
			return
		}
	}
	s.doc.doubt(0, w.now)
}

// forgetFor records that a page may have seen timestamps which the room has yet to issue.
func (d *Document) forgetFor(w *write) {
	switch {
	case w.role == nil:
		d.forget(w.now)
	case !d.passes() || !d.credits(float64(d.timestamp+1), w.now): // or it would cast doubt on a real loss
		if r := d.noted(); d.passes() && w.limits.has(edition4) {
			r.Doubted = append([]int64{-d.next()}, r.Doubted...) // doubt drops an earlier entry of this kind
			d.note(r)
		}
		d.forget(w.now)
		d.doubt(d.next(), w.now)
	}
}

// stretchedFrom returns where a range ended before a restricted page's claim last made it longer, or 0.
func (d *Document) stretchedFrom() int64 {
	if list := d.noted().Doubted; len(list) > 0 {
		return max(0, -list[0])
	}
	return 0
}

// provesLoss reports whether a page that has seen a timestamp in a forgotten range is a witness of a loss at
// the range's end. Restricted pages can widen a range in two ways, and so make a false witness of an honest page.
// They can fill the list, after which any range but the last may be [joined] over timestamps that were never
// lost. And they can stretch the range of an old loss up to the present.
func (d *Document) provesLoss(timestamp float64) bool {
	n := len(d.forgotten)
	return (n < maxForgotten || timestamp > float64(d.forgotten[n-1].After)) && timestamp >= float64(d.stretchedFrom())
}

// believe ends the doubt about a range, because a page that may do everything has seen a part of it.
func (d *Document) believe(timestamp float64, now int64) {
	if r, end := d.noted(), d.rangeOf(timestamp, now); slices.Contains(r.Doubted, end) {
		r.Doubted = slices.DeleteFunc(slices.Clone(r.Doubted), func(doubted int64) bool { return doubted == end })
		d.note(r)
	}
}
