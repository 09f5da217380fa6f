package undo

import (
	"errors"
	"slices"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/old"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/value"
	"github.com/weftsync/weft/internal/wire"
)

// ErrNoPlan means that a text is not the result of [Planner.Plan].
var ErrNoPlan = errors.New("this is not the plan of a revert")

// Options says how [Rebase] treats the changes after a plan.
type Options struct {
	Upto    int64 // the last timestamp that the plan has taken into account
	SkipAll bool  // the plan is for another room that had the same id
	// Excess, if set, returns the entities of a result that the room will leave out because it is full.
	Excess func(Result) map[string]bool
	Old    old.Edition
}

// Result is a revert as a part of the document and the replacement for that part.
type Result struct {
	From, To *document.Snapshot
	Skipped  []string // the keys in which the plan was not followed, or not completely
}

// Rebase fits a plan to the current document, which it does not change. Every write after the plan is kept,
// and so is the target of every reference among them.
func Rebase(d *document.Document, plan []byte, options Options) (Result, error) {
	m, err := patch.Parse(plan, patch.NoLimits)
	if err != nil || len(m.Document.Patches) != 2 || len(m.Document.Patches[0]) != len(m.Document.Patches[1]) {
		return Result{}, ErrNoPlan
	}
	writes, removals := m.Document.Patches[0], m.Document.Patches[1]
	agreed, _ := d.Gaps.Agreed(float64(options.Upto))
	since := int64(agreed)
	adopted, removed := entitiesTouched(d, writes, since)
	outcomes := make([]outcome, len(writes))
	for i := range writes {
		p, key := &writes[i], string(writes[i].Key)
		c, known := d.Live(p.Key), d.Get(p.Key)
		written, o := known != nil && known.WrittenAfter(since), outcome{key: key, from: c, to: c}
		switch {
		case options.SkipAll && !options.Old.HasNarrowRestores():
			o.skips = true
		case p.Exists == wire.Deletes:
			if o.skips = c != nil && adopted[patch.GroupOf(key)]; !o.skips {
				o.to = nil
			}
		case p.Exists == wire.Creates:
			if o.skips = written || c != nil || removed[patch.GroupOf(key)]; !o.skips {
				o.to, _ = withFields(document.Missing(key), p.Fields, nil, since)
			}
		case c == nil, written && versionConflict(d, c, slices.Concat(p.Fields, removals[i].Fields), since):
			o.skips = true
		default:
			o.to, o.skips = withFields(c, p.Fields, removals[i].Fields, since)
		}
		outcomes[i], p.Fields = o, nil // the plan and its outcome are not both held whole
	}
	if d.Timestamp() > since && !options.Old.HasNarrowRestores() {
		keepReferences(d, outcomes, removed, since)
	}
	result := resultOf(d, outcomes)
	for n := 0; n < maxRounds && options.Excess != nil && skipReferencesTo(d, outcomes, options.Excess(result)); n++ {
		keepReferences(d, outcomes, removed, since)
		result = resultOf(d, outcomes)
	}
	return result, nil
}

// maxRounds bounds the work in a full room, where each entity that stays for a reference keeps out another entity.
const maxRounds = 8

// skipReferencesTo leaves the existing components as they are that would get a reference to any of the entities. It reports
// whether there were any.
func skipReferencesTo(d *document.Document, outcomes []outcome, entities map[string]bool) (found bool) {
	for i := range outcomes {
		if o := &outcomes[i]; entities != nil && o.from != nil && slices.ContainsFunc(o.newTargets(d), func(name string) bool { return entities[name] }) {
			o.to, o.skips, found = o.from, true, true
		}
	}
	return found
}

func resultOf(d *document.Document, outcomes []outcome) (r Result) {
	var from, to []*document.Component
	for _, o := range outcomes {
		if o.from != o.to && o.from != nil {
			from = append(from, o.from)
		}
		if o.from != o.to && o.to != nil {
			to = append(to, o.to)
		}
		if o.skips {
			r.Skipped = append(r.Skipped, o.key)
		}
	}
	r.From, r.To = document.SnapshotOf(from), document.SnapshotOf(to)
	document.CompleteEntities(d, r.From, r.To)
	return r
}

// outcome is a component of the plan before and after the revert. from and to are nil where it does not exist.
type outcome struct {
	key      string
	from, to *document.Component
	skips    bool
}

// newTargets returns the entities to which the changed fields refer.
func (o *outcome) newTargets(d *document.Document) (names []string) {
	if o.to == nil || o.to == o.from {
		return nil
	}
	for f := range o.to.Values() {
		if !f.Value.Equal(d.Value(o.from, []byte(f.Name))) {
			names = slices.AppendSeq(names, references(f.Value, fieldRef{o.key, f.Name}))
		}
	}
	return names
}

// keepReferences gives up the outcomes that would break a reference because of writes after since. An entity to
// which such a write refers loses no component. An entity that would refer to a removed entity stays as it is.
// Both rules spread along references.
func keepReferences(d *document.Document, outcomes []outcome, removed map[string]bool, since int64) {
	parts, dependents := map[string][]*outcome{}, map[string][]string{}
	var targets, gone []string
	keepTargets := func(c *document.Component, after int64) {
		for f := range c.Values() {
			if f.Timestamp > after {
				targets = slices.AppendSeq(targets, references(f.Value, fieldRef{c.Key, f.Name}))
			}
		}
	}
	for i := range outcomes {
		o, name := &outcomes[i], patch.GroupOf(outcomes[i].key)
		parts[name] = append(parts[name], o)
		if o.skips && o.to == o.from && o.to != nil {
			keepTargets(o.to, document.NoTimestamp-1)
		}
		for _, target := range o.newTargets(d) {
			dependents[target] = append(dependents[target], name)
		}
	}
	for c := range d.Components().OnSlabsAfter(float64(since)) {
		if c.IsLive() {
			keepTargets(c, since)
		}
	}
	giveUp := func(o *outcome) {
		if o.to != o.from {
			if o.to, o.skips = o.from, true; o.to != nil {
				keepTargets(o.to, document.NoTimestamp-1)
			}
		}
	}
	lives := map[string]bool{}
	for c := range d.Components().All() {
		if name := patch.GroupOf(c.Key); c.IsLive() && dependents[name] != nil {
			lives[name] = true
		}
	}
	missing := func(name string) bool {
		return !lives[name] && (removed[name] || parts[name] != nil) && !slices.ContainsFunc(parts[name], func(o *outcome) bool { return o.to != nil })
	}
	for gone = patch.SortedKeys(dependents); len(gone) > 0; gone = gone[1:] {
		if list := dependents[gone[0]]; missing(gone[0]) {
			delete(dependents, gone[0])
			for _, name := range list {
				for _, o := range parts[name] {
					giveUp(o)
				}
			}
			gone = append(gone, list...)
		}
	}
	for ; len(targets) > 0; targets = targets[1:] {
		for _, o := range parts[targets[0]] {
			if o.to == nil {
				giveUp(o)
			}
		}
	}
}

// entitiesTouched finds the entities that were changed after since. An entity is adopted if it has a new component,
// or if a component that the plan deletes was written. An entity is removed if its last component was deleted.
func entitiesTouched(d *document.Document, plan wire.ComponentPatches, since int64) (adopted, removed map[string]bool) {
	adopted, removed = map[string]bool{}, map[string]bool{}
	for _, p := range plan {
		if c := d.Live(p.Key); p.Exists == wire.Deletes && c != nil && c.WrittenAfter(since) {
			adopted[patch.GroupOf(c.Key)] = true
		}
	}
	for c := range d.Components().OnSlabsAfter(float64(since)) {
		if d.WrittenAt(c, patch.ExistsTrue.Name) <= since {
			continue
		}
		if c.IsLive() {
			adopted[patch.GroupOf(c.Key)] = true
		} else {
			removed[patch.GroupOf(c.Key)] = true
		}
	}
	if len(removed) > 0 {
		for c := range d.Components().All() {
			if c.IsLive() {
				delete(removed, patch.GroupOf(c.Key))
			}
		}
	}
	return adopted, removed
}

// versionConflict reports whether the writes to c after since may be of another schema version than the given
// fields: c was written whole, or either side sets _version.
func versionConflict(d *document.Document, c *document.Component, fields []wire.Field, since int64) bool {
	return d.WrittenAt(c, patch.ExistsTrue.Name) > since || d.WrittenAt(c, []byte(patch.VersionName)) > since || slices.ContainsFunc(fields, patch.IsVersion)
}

// withFields returns a copy of c with some fields set and others removed. It leaves the fields that were written
// after since, and skips reports whether that made a difference.
func withFields(c *document.Component, set, remove []wire.Field, since int64) (_ *document.Component, skips bool) {
	fields := make([]document.Field, 0, c.Len()+len(set))
	position := map[string]int{}
	for f := range c.Fields() {
		position[f.Name], fields = len(fields), append(fields, f)
	}
	for n, f := range slices.Concat(set, remove) {
		var v value.Value
		if n < len(set) {
			v = value.New(f.Value, 0)
		}
		switch i, has := position[string(f.Name)]; {
		case !has:
			fields = append(fields, document.Field{Name: string(f.Name), Value: v})
		case fields[i].Timestamp <= since:
			fields[i].Value = v
		default:
			skips = skips || !v.Equal(fields[i].Value)
		}
	}
	return document.PackedPart(document.NewPart(c.Key, fields...)), skips
}
