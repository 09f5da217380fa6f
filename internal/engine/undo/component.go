package undo

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/value"
)

// component has the histories of one key. Its fields outlast a deletion, so that undoing the deletion brings them back.
type component struct {
	key       string
	entity    *entity
	existence *write
	// resumed is like existence, but also has the foreign restores and reverts of the live component, which may have
	// returned it to an earlier incarnation. It is nil until the first such change.
	resumed *write
	base    *document.Component // the values with which the histories begin; nil after [Planner.Shrink]
	fields  map[string]*write   // only the fields that have changed
	size    int                 // of the fields' earlier values
	memory  int                 // of base, the map and the values of the writes
	pin     int64
}

// history returns the latest write to a field.
func (u *Planner) history(c *component, field string) *write {
	if w := c.fields[field]; w != nil {
		return w
	}
	return &write{by: unknownChange, value: u.valueOf(c.base, field), version: u.valueOf(c.base, patch.VersionName)}
}

// names returns the fields that have or had a value, in order.
func (c *component) names() []string {
	return sortedSet(slices.AppendSeq(fieldNames(c.base), maps.Keys(c.fields)))
}

// record adds a change of a component to its histories.
func (u *Planner) record(c *component, t *touch, by *change) {
	if t.flips() && c.resumed != nil || !t.flips() && by.undoes() && by.source != nil && !by.selected {
		c.resumed, u.size = cmp.Or(c.resumed, c.existence).followedBy(by, existence(t.after != nil), value.Value{}), u.size+document.PerField
		c.resumed.findBack(u.gone)
	}
	if t.flips() {
		u.recordExistence(c, t, by)
	}
	if t.after == nil {
		return
	}
	// A migration writes every field, because the same number may mean something else in another version.
	fields, version := t.changed, u.valueOf(t.after, patch.VersionName)
	if t.flips() || slices.Contains(fields, patch.VersionName) {
		fields = sortedSet(append(c.names(), fields...))
	}
	for _, field := range fields {
		top := u.history(c, field)
		w := top.followedBy(by, u.valueOf(t.after, field), version)
		// If the deletion has reset a field, undoing the deletion undoes that too, even where the value is the same.
		if !top.reset && w.equals(top) {
			continue
		}
		if by.continues(top.by) && top.first > c.entity.sealed {
			w.first, w.previous = top.first, top.previous
			u.keep(c, -top.value.Len())
		} else {
			u.grow(c, document.PerField+top.value.Len())
			u.writes++
		}
		if c.fields == nil {
			const mapBytes = 350
			c.fields = map[string]*write{}
			u.keep(c, mapBytes)
		}
		if t.after.IsPacked() { // the write would keep its whole slab in memory
			field, w.value, w.version = strings.Clone(field), value.Of(strings.Clone(w.value.Raw())), value.Of(strings.Clone(version.Raw()))
		}
		u.keep(c, w.value.Len())
		w.findBack(u.gone)
		c.fields[field] = w
	}
}

func (u *Planner) recordExistence(c *component, t *touch, by *change) {
	w := u.flip(&u.componentFlip, c.existence, by, t.after != nil, by.undoes() || c.existence.first > u.floor)
	c.existence, u.size = w, u.size+document.PerField
	if c.base == nil && t.after != nil {
		c.base = t.after
		u.keep(c, c.base.ResidentMemory())
	}
	if t.after != nil {
		return
	}
	u.deletedFields += t.before.Len()
	if u.grow(c, t.before.TextSize()); w.back == nil {
		return
	}
	for field, top := range c.fields { // undoing a creation undoes the edits since
		if then := top.at(w.back.first); then != top {
			c.fields[field] = top.followedBy(by, then.value, then.version)
			c.fields[field].back, c.fields[field].reset = then, true
			u.grow(c, document.PerField)
		}
	}
}

func (u *Planner) keep(c *component, bytes int) { c.memory, u.memory = c.memory+bytes, u.memory+bytes }

func (u *Planner) grow(c *component, bytes int) { c.size, u.size = c.size+bytes, u.size+bytes }

func existence(live bool) value.Value {
	if live {
		return exists
	}
	return value.Value{}
}

func (u *Planner) valueOf(c *document.Component, field string) value.Value {
	return u.doc.Value(c, []byte(field))
}

// fieldNames returns the fields that have a value, without _exists. c may be nil.
func fieldNames(c *document.Component) (names []string) {
	if c != nil {
		for f := range c.Values() {
			names = append(names, f.Name)
		}
	}
	return names
}

func sortedSet(names []string) []string {
	slices.Sort(names)
	return slices.Compact(names)
}
