package undo

import (
	"cmp"
	"slices"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/value"
)

// A history lists the revisions of one field, or of a component's existence, oldest first.
//
// The last revision, the top, has the current value. Following below from the top leads through the work that
// still stands. A write that undoes work is not stacked on that work: it pushes a copy of the earlier revision
// instead. So neither the undone work nor its undoing counts as a later change that could block a revert.
type history []*revision

// A revision is a run of consecutive writes by one author.
type revision struct {
	value       value.Value // after the last write
	first, last int64       // the timestamps of the run; 0 for a value that is older than the history
	by          *changeInfo // the change of the first write
	below       *revision   // the revision that the run has overwritten
	pushedBy    *changeInfo // the change that put the revision, or this copy of it, on top
	// restoredBy is a linked list of the restores and reverts that have brought the revision back, newest first.
	// Each has the revision that it replaced below it, so that it can be undone too.
	restoredBy *revision
	// targets lists the existing entities that the overwritten value referred to. Only selected revisions have it.
	targets []string

	// The other fields are for a revision of existence, whose value is true or none.

	incarnation *incarnation // nil unless the component exists
	// wholeEntity means that the entity had no component before this creation, or none after this deletion.
	wholeEntity bool
	// start is set if an author deletes a component that the same author has created. It is the revision before
	// that creation. The pair is no net change, and blocks no revert.
	start *revision
}

// An incarnation is a component from one creation to the next deletion. A deletion adds no revision to the fields.
// If the deletion is undone, the component continues as a copy of the incarnation.
type incarnation struct {
	component *document.Component // as it is now, or as it was when it was deleted
	fields    map[string]history  // only the fields that have changed
	origin    *incarnation        // the incarnation that was first copied, or this incarnation itself
	began     int64               // for a copy, the timestamp at which it was made
}

func newIncarnation(c *document.Component) *incarnation {
	inc := &incarnation{component: c, fields: map[string]history{}}
	inc.origin = inc
	return inc
}

// changeInfo is the part of a change that revisions refer to.
type changeInfo struct {
	meta.Author
	source    *meta.Source
	timestamp int64
	kind      document.ChangeKind
	gone      func(entity string) bool // whether an earlier revert removed an entity; valid only while the change is noted
	selected  bool                     // the change is to be undone
}

// unknownChange stands for the change behind a value whose origin the history does not show.
var unknownChange = new(changeInfo)

func newHistory(v value.Value) history {
	return history{{value: v, by: unknownChange, pushedBy: unknownChange}}
}

func (h history) top() *revision { return h[len(h)-1] }

func (change *changeInfo) undoes() bool {
	return change.kind == document.ChangeRestore || change.kind == document.ChangeRevert
}

// sharesAuthor reports whether one revert could select both changes.
func (change *changeInfo) sharesAuthor(other *changeInfo) bool {
	return change.Client != "" && change.Client == other.Client || change.Subject != "" && change.Subject == other.Subject || change.User != "" && change.User == other.User
}

// selects reports whether the revert with the source s was meant to undo any write of a revision.
func selects(s *meta.Source, rev *revision) bool {
	by := rev.by.Author
	return rev.last >= s.From && rev.first <= s.Last &&
		(s.Subject == "" || s.Subject == by.Subject || s.Subject == by.User) && (s.Client == "" || s.Client == by.Client)
}

// continuesRun reports whether a change may be merged into the top revision.
func (h history) continuesRun(change *changeInfo) bool {
	top := h.top()
	return top.pushedBy == top.by && top.by.kind == document.ChangeEdit && change.kind == document.ChangeEdit && top.by.Author == change.Author && top.by.selected == change.selected
}

// with returns the history after the write w, which has the current top below it. start is the result of
// [revision.netZeroBase] for the write.
func (h history) with(w, start *revision) history {
	next := w
	switch {
	case start != nil:
		next = new(*start)
	case w.by.undoes():
		next = new(*h.restoredRevision(w))
		w.restoredBy, next.restoredBy = next.restoredBy, w
	}
	next.value, next.pushedBy = w.value, w.by
	return append(h, next)
}

// netZeroBase returns an earlier revision with the value v, if only the author of change has written between that revision
// and rev. An author who changes A to B and back made no net change, and must not block the revert of an earlier author.
func (rev *revision) netZeroBase(change *changeInfo, v value.Value) *revision {
	const most = 32 // revisions to search, because this runs for every write
	found := []*revision{rev}
	for i := 0; i < len(found) && change.kind != document.ChangeRevert; i++ {
		for w := found[i]; w != nil && len(found) < most; w = w.restoredBy {
			if w.below == nil || !w.by.sharesAuthor(change) || change.selected && !w.by.selected {
				continue
			}
			if w.below.value.Identical(v) {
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

// restoredRevision returns the revision that the write of a restore or a revert brings back. If the history has no
// such revision, it returns a new revision of unknown origin.
func (h history) restoredRevision(w *revision) *revision {
	change, unknown := w.by, &revision{by: unknownChange, first: w.first, last: w.last, wholeEntity: w.wholeEntity}
	switch {
	case change.source == nil:
		return cmp.Or(h.withValue(w.value), unknown)
	case change.kind == document.ChangeRestore:
		return cmp.Or(h.at(change.source.From, w.value), unknown)
	}
	// One author's consecutive writes are merged, so a revision of unknown origin may be an intermediate value of theirs.
	undone := func(rev *revision) bool {
		return selects(change.source, rev) || rev.by == unknownChange && rev.below != nil
	}
	var exact, cleared, lowest *revision
	rest := h.top()
	if w.value.IsClearedFrom(rest.value, change.gone) {
		cleared = rest
	}
	for next := rest.latest(undone); next != nil && (exact == nil || exact.incarnation == nil); next = rest.latest(undone) {
		if lowest, rest = next, next.below; rest.value.Identical(w.value) {
			exact = rest
		} else if w.value.IsClearedFrom(rest.value, change.gone) {
			cleared = rest
		}
	}
	if exact == nil && lowest != nil && lowest.by != unknownChange && lowest.first < change.source.From {
		return lowest.until(change.source.From - 1)
	}
	if lowest == nil || lowest.by != unknownChange && lowest.first == lowest.last {
		rest = nil
	}
	return cmp.Or(exact, cleared, h.before(change.source, w.value), &revision{by: unknownChange, below: rest})
}

// before returns the revision that was on top before the last write, if it has the value v and the revert s selects
// that write. If the last write made no net change, that revision cannot be reached through below.
func (h history) before(s *meta.Source, v value.Value) *revision {
	put := h.top().pushedBy
	if len(h) > 1 && selects(s, &revision{by: put, first: put.timestamp, last: put.timestamp}) && h[len(h)-2].value.Identical(v) {
		return h[len(h)-2]
	}
	return nil
}

// withValue returns a revision with the value v: the nearest below the top, or else the latest of all, or nil.
func (h history) withValue(v value.Value) *revision {
	for rev := h.top(); rev != nil; rev = rev.below {
		if rev.value.Identical(v) {
			return rev
		}
	}
	for _, rev := range slices.Backward(h) {
		if rev.value.Identical(v) {
			return rev
		}
	}
	return nil
}

// at returns the revision that was on top at a timestamp, or nil if that revision cannot have had the value v then.
func (h history) at(moment int64, v value.Value) *revision {
	for _, rev := range slices.Backward(h) {
		switch {
		case rev.pushedBy.timestamp > moment:
		case rev.pushedBy == rev.by && rev.last > moment:
			return rev.until(moment)
		case rev.value.Identical(v):
			return rev
		default:
			return nil
		}
	}
	return nil
}

// until returns a copy of the revision whose run ends at an earlier timestamp.
func (rev *revision) until(moment int64) *revision {
	part := *rev
	part.last = moment
	return &part
}

// latest returns the latest matching write among the writes that made rev or brought it back, or nil.
func (rev *revision) latest(matches func(*revision) bool) *revision {
	for ; rev != nil; rev = rev.start {
		for w := rev.restoredBy; w != nil; w = w.restoredBy {
			if matches(w) {
				return w
			}
		}
		if rev.below != nil && matches(rev) {
			return rev
		}
	}
	return nil
}

// selectedAfter returns the selected write after the timestamp pin that made rev or brought it back, or nil.
func (rev *revision) selectedAfter(pin int64) *revision {
	return rev.latest(func(w *revision) bool { return w.by.selected && w.first > pin })
}

// without peels the selected writes after the timestamp pin off rev. It returns the revision that remains, and the
// earliest write that it has peeled off, if any.
func (rev *revision) without(pin int64) (rest, earliest *revision) {
	for w := rev.selectedAfter(pin); w != nil; w = rev.selectedAfter(pin) {
		rev, earliest = w.below, w
	}
	return rev, earliest
}
