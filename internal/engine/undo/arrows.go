package undo

import (
	"bytes"
	"time"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/value"
)

// An arrow is an entity that is bound to its ends by the rules' follows. When the arrow or an end changes, every open
// editor may recompute the arrow's geometry, and sends that like an edit. Such an edit is undone with its cause, and
// keeps nothing from being undone.
//
// A person can drag the same fields. So an edit is a recomputation only if it comes promptly, or is among its client's
// first edits since the cause, as from a tab that was hidden or closed.
const (
	promptly   = 2 * time.Second
	firstEdits = 3
)

// recomputation counts each client's edits of an arrow's geometry since their cause.
type recomputation struct {
	cause *change
	edits map[string]int
}

// endsOf returns the entities that an entity follows.
func (u *Planner) endsOf(name string) (ends []string) {
	if u.rules == nil {
		return nil
	}
	for _, link := range u.rules.Ends {
		if end, ok := u.doc.Value(u.doc.Live([]byte(name+link.Suffix)), link.Quoted).Link(); ok && end != name && u.entities[end] != nil {
			ends = append(ends, end)
		}
	}
	return ends
}

// attribute returns the change as it counts for one of the entities that it has touched.
func (u *Planner) attribute(by *change, arrow *entity, parts []*touch, ends []string, touched map[string][]*touch) *change {
	if ends == nil || by.kind != document.ChangeEdit || by.Client == "server" || !u.onlyGeometry(parts) {
		return by
	}
	cause, byHand := arrow.edited, arrow.edited.Client == by.Client
	for _, end := range ends {
		if touched[end] != nil {
			cause, byHand = by, false
		} else if edited := u.entities[end].edited; edited.timestamp > cause.timestamp {
			cause, byHand = edited, false
		}
	}
	if arrow.recomputed == nil || arrow.recomputed.cause != cause {
		arrow.recomputed = &recomputation{cause, map[string]int{}}
	}
	arrow.recomputed.edits[by.Client]++
	if byHand || arrow.recomputed.edits[by.Client] > firstEdits && meta.FromClock(by.time).Sub(meta.FromClock(cause.time)) > promptly {
		return by
	}
	recomputed := *by
	recomputed.recomputed, recomputed.selected = true, by.selected || cause.selected
	return &recomputed
}

// onlyGeometry reports whether a change has only set numbers and lists of numbers, none of which is known to be a
// choice. A client's first edit of a component also sends the defaults of the fields that the component lacks.
func (u *Planner) onlyGeometry(parts []*touch) (moves bool) {
	for _, t := range parts {
		if t.flips() || !value.SameVersion(u.valueOf(t.before, patch.VersionName), u.valueOf(t.after, patch.VersionName)) {
			return false
		}
		for _, field := range t.changed {
			text := u.valueOf(t.after, field).AppendJSON(nil)
			if len(text) > 0 && len(bytes.Trim(text, "0123456789.eE+-[], \t\r\n")) == 0 && !u.rules.IsChosen(t.key, field, u.valueOf(t.before, field).AppendJSON(nil), text) {
				moves = true
			} else if !u.valueOf(t.before, field).IsZero() || !u.rules.MayBeDefault(t.key, field, text) {
				return false
			}
		}
	}
	return moves
}
