package undo

import (
	"cmp"
	"iter"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/value"
)

// A write gave a value to a field, or to the existence of a component or an entity. Consecutive edits by one author
// are one write. A history is known by its latest write, and begins with a write that has only a value.
type write struct {
	value       value.Value // for an existence, true or none
	version     value.Value // the _version to which a field's value belongs
	first, last int64       // timestamps
	by          *change
	previous    *write
	// back is the earlier write whose value this write has brought back, by a restore, a revert or its author's own
	// undo. The work between the two is undone, and blocks no revert.
	back *write
	// reset is set if a deletion has brought the value back. The document never had that state, so no write returns to it.
	reset bool
}

// change is the part of a [document.Change] that writes refer to.
type change struct {
	meta.Author
	source          *meta.Source
	timestamp, time int64
	kind            document.ChangeKind
	selected        bool
	recomputed      bool // see arrows.go
}

var (
	unknownChange = new(change)
	exists        = value.Of("true")
	// absent and present begin the histories of existence.
	absent, present = &write{by: unknownChange}, &write{by: unknownChange, value: exists}
)

func (c *change) person() string { return cmp.Or(c.User, c.Subject, c.Client) }

func (c *change) undoes() bool {
	return c.kind == document.ChangeRestore || c.kind == document.ChangeRevert
}

// continues reports whether the writes of c may be merged into those of an earlier change.
func (c *change) continues(earlier *change) bool {
	return c.kind == document.ChangeEdit && earlier.kind == c.kind && earlier.Author == c.Author &&
		earlier.selected == c.selected && earlier.recomputed == c.recomputed
}

func (w *write) isSet() bool { return !w.value.IsZero() }

func (w *write) equals(other *write) bool {
	return w.value.Identical(other.value) && (!w.isSet() || value.SameVersion(w.version, other.version))
}

// lastStored returns the value that the document had last.
func (w *write) lastStored() value.Value {
	for w.reset {
		w = w.previous
	}
	return w.value
}

// followedBy returns the write that follows w.
func (w *write) followedBy(by *change, v, version value.Value) *write {
	return &write{value: v, version: version, first: by.timestamp, last: by.timestamp, by: by, previous: w}
}

// undoable yields the writes that can be undone from w, newest first. It passes over undone work, and ends at the first
// other write that does not match.
func (w *write) undoable(matches func(*write) bool) iter.Seq[*write] {
	return func(yield func(*write) bool) {
		for at := w; at != nil && at.previous != nil; {
			switch {
			case !matches(at):
				at = at.back
			case yield(at):
				at = at.previous
			default:
				return
			}
		}
	}
}

// without undoes the selected writes after the timestamp pin. It returns the write that remains, and the earliest write
// that it has undone, if any.
func (w *write) without(pin int64) (rest, undone *write) {
	rest = w
	for undone = range w.undoable(func(w *write) bool { return w.by.selected && w.first > pin }) {
		rest = undone.previous
	}
	return rest, undone
}

// origin returns the write that has first made w's value, as opposed to bringing it back.
func (w *write) origin() *write {
	for w.back != nil {
		w = w.back
	}
	return w
}

// originAfter is like origin, but goes back only to writes after a timestamp.
func (w *write) originAfter(timestamp int64) *write {
	for w.back != nil && w.back.first > timestamp {
		w = w.back
	}
	return w
}

// lastEffectiveForeign returns the latest foreign write that has not been undone, or else the history's beginning.
func (w *write) lastEffectiveForeign() *write {
	rest, _ := w.without(0)
	return rest.origin()
}

// at returns the write that was the latest at a timestamp.
func (w *write) at(timestamp int64) *write {
	for w.previous != nil && w.first > timestamp {
		w = w.previous
	}
	return w
}

// until returns the part of several merged edits that ended at a timestamp. Its value is not kept, so then supplies it.
func (w *write) until(timestamp int64, then *write) *write {
	part := *w
	part.last, part.value = timestamp, then.value
	part.findBack(nil)
	return &part
}

// absenceFunc reports whether an entity was missing at a timestamp, and a revert had ever removed it. Only then does a
// revert clear references to the entity. Removals that this revert has undone do not count.
type absenceFunc func(entity string, at int64, undone func(*write) bool) bool

// findBack sets [write.back] in a new write. Only a revert's write needs gone.
func (w *write) findBack(gone absenceFunc) {
	if w.back = w.broughtBack(gone); w.back == nil && w.previous.equals(w) {
		w.back = w.previous
	}
	for w.back != nil && w.back.reset {
		w.back = w.back.back
	}
}

func (w *write) broughtBack(gone absenceFunc) *write {
	source := w.by.source
	switch {
	case !w.by.undoes():
		return w.ownUndo()
	case source == nil:
		then := w.previous
		for then != nil && !then.equals(w) {
			then = then.previous
		}
		return then
	case w.by.kind == document.ChangeRevert:
		return w.revertedTo(source, gone)
	}
	then := w.previous.at(source.From)
	switch {
	case then.last > source.From:
		return then.until(source.From, w)
	case then.equals(w):
		return then
	}
	return w.over(then)
}

// over is [write.back] for a write that has undone the work after rest, but whose value the history does not have.
// That value is older than the history, or was repaired, and counts as new work.
func (w *write) over(rest *write) *write {
	if rest == w.previous {
		return nil
	}
	return rest.followedBy(w.by, w.value, w.version)
}

// ownUndo returns an earlier write with w's value, if only w's author has worked on the field since.
func (w *write) ownUndo() *write {
	left, person := 32, w.by.person() // the search is short, because it runs for every edit
	for own := range w.previous.undoable(func(w *write) bool { return person != "" && w.by.person() == person }) {
		if own.previous.equals(w) {
			return own.previous
		}
		if left--; left == 0 {
			break
		}
	}
	return nil
}

// revertedTo retraces the steps of the revert that has made w.
func (w *write) revertedTo(s *meta.Source, gone absenceFunc) *write {
	selects := func(w *write) bool {
		return w.last >= s.From && (w.by.recomputed || w.first <= s.Last && s.Names(w.by.Author))
	}
	gives := func(then *write, at int64) bool {
		return then.equals(w) || w.value.IsClearedFrom(then.value, func(entity string) bool { return gone(entity, at, selects) && gone(entity, w.first, selects) })
	}
	var pinned *write // a write on the way, at which a pin may have stopped the revert; an edit is preferred
	rest := w.previous
	for undone := range rest.undoable(selects) {
		if undone.first < s.From {
			return undone.until(s.From-1, w)
		}
		// A pinned reference keeps its target, so the revert has cleared it only if the target was gone already.
		if gives(undone, w.first-1) && (pinned == nil || pinned.reset || !undone.by.undoes() && !undone.reset) {
			pinned = undone
		}
		rest = undone.previous
	}
	switch {
	case gives(rest, w.first):
		return rest
	case pinned == nil && !rest.isSet() && gives(w.previous, w.first): // a singleton has kept its new field, but not the target
		return w.previous
	case rest == w.previous: // the revert's history began later, and hid that the write had been undone already
		for undone := rest; undone.previous != nil; undone = undone.previous {
			if selects(undone) && undone.previous.equals(w) {
				return undone.previous
			}
		}
	}
	return cmp.Or(pinned, w.over(rest))
}
