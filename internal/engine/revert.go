package engine

import (
	"slices"

	"github.com/weftsync/weft/room/protocol"
)

// ChangeRevert is the kind of change that an [AskRevert] makes.
const ChangeRevert ChangeKind = "revert"

// NewRevert returns the request for a plan; see [Undo.Plan].
func NewRevert(plan []byte, past Past, client string, dryRun bool, g Guard) *Request {
	r := &Request{Kind: AskRevert, Client: client, If: g.If, DryRun: dryRun, Past: &past, Text: plan}
	if !dryRun {
		r.setKey(g.Key, g.Body)
	}
	return r
}

// revert carries out an [AskRevert]. The plan knows the room up to a timestamp. Whatever has been
// written since stands, by the rules of [Undo].
func (s *State) revert(a *Answer, r *Request, limits *Limits, now int64) {
	m, err := ParsePatches(r.Text, noLimits)
	if err != nil || len(m.Document.Patches) != 2 || len(m.Document.Patches[0]) != len(m.Document.Patches[1]) {
		a.Refused, a.Detail = "bad patch", "this is not the plan of a revert"
		return
	}
	d, writes, removals := s.doc, m.Document.Patches[0], m.Document.Patches[1]
	agreed, _ := d.agrees(float64(r.Past.Upto))
	since := int64(agreed)
	adopted, removed := d.entitiesTouched(writes, since)
	replaced := limits.has(edition3) && r.Past.Revives && d.noted().Deleted == 0 // a new room has the id of the deleted one
	outcomes := make([]outcome, len(writes))
	for i := range writes {
		p, key := &writes[i], string(writes[i].Key)
		c, known := d.liveComponent(p.Key), d.known(p.Key)
		written, o := known != nil && known.changedAfter(since), outcome{key: key, from: c, to: c}
		switch {
		case replaced:
			o.skips = true
		case p.Exists == protocol.Deletes:
			if o.skips = c != nil && adopted[groupOf(key)]; !o.skips {
				o.to = nil
			}
		case p.Exists == protocol.Creates:
			if o.skips = written || c != nil || removed[groupOf(key)]; !o.skips {
				o.to, _ = d.reverted(&component{key: key}, p.Fields, nil, since)
			}
		case c == nil, written && d.recast(c, slices.Concat(p.Fields, removals[i].Fields), since):
			o.skips = true
		default:
			o.to, o.skips = d.reverted(c, p.Fields, removals[i].Fields, since)
		}
		outcomes[i] = o
	}
	if d.timestamp > since && limits.has(edition3) {
		d.keepReferences(outcomes, removed, since)
	}
	from, to := new(Snapshot), new(Snapshot)
	for _, o := range outcomes {
		if o.from != o.to && o.from != nil {
			from.add(o.from)
		}
		if o.from != o.to && o.to != nil {
			to.add(o.to)
		}
		if o.skips {
			a.Skipped = append(a.Skipped, o.key)
		}
	}
	d.completeEntities(from, to)
	s.replace(a, r, ChangeRevert, from, to, limits, now)
}

// outcome is what a revert makes of a component of its plan. from and to are nil where it does not exist.
type outcome struct {
	key      string
	from, to *component
	skips    bool
}

// keepReferences gives up the outcomes that would break a reference because of what was written after since.
// An entity to which such a write refers loses no component, and one that would refer to an entity that has
// gone stays as it is. Both spread along references.
func (d *Document) keepReferences(outcomes []outcome, removed map[string]bool, since int64) {
	parts, needers := map[string][]*outcome{}, map[string][]string{}
	var held, gone []string
	hold := func(c *component, after int64) {
		for f := range c.valued() {
			if f.timestamp > after {
				held = slices.AppendSeq(held, f.value.references(place{c.key, f.name}))
			}
		}
	}
	for i := range outcomes {
		o, name := &outcomes[i], groupOf(outcomes[i].key)
		parts[name] = append(parts[name], o)
		switch {
		case o.skips && o.to == o.from && o.to != nil:
			hold(o.to, noTimestamp-1)
		case o.to != nil:
			for f := range o.to.valued() {
				for target := range f.value.references(place{o.key, f.name}) {
					if !f.value.same(d.valueIn(o.from, []byte(f.name))) {
						needers[target] = append(needers[target], name)
					}
				}
			}
		}
	}
	for p := range pagesAfter(d.pages, float64(since)) {
		for _, c := range p.components {
			if c.kind == live {
				hold(c, since)
			}
		}
	}
	giveUp := func(o *outcome) {
		if o.to != o.from {
			if o.to, o.skips = o.from, true; o.to != nil {
				hold(o.to, noTimestamp-1)
			}
		}
	}
	lives := map[string]bool{}
	for _, c := range d.Snapshot().components() {
		if name := groupOf(c.key); c.kind == live && needers[name] != nil {
			lives[name] = true
		}
	}
	missing := func(name string) bool {
		return !lives[name] && (removed[name] || parts[name] != nil) && !slices.ContainsFunc(parts[name], func(o *outcome) bool { return o.to != nil })
	}
	for gone = sortedKeys(needers); len(gone) > 0; gone = gone[1:] {
		if list := needers[gone[0]]; missing(gone[0]) {
			delete(needers, gone[0])
			for _, name := range list {
				for _, o := range parts[name] {
					giveUp(o)
				}
			}
			gone = append(gone, list...)
		}
	}
	for ; len(held) > 0; held = held[1:] {
		for _, o := range parts[held[0]] {
			if o.to == nil {
				giveUp(o)
			}
		}
	}
}

// entitiesTouched says what has happened to entities after since. One is adopted if it has a new component,
// or if a component that the plan deletes was written. One is removed if its last component was deleted.
func (d *Document) entitiesTouched(plan protocol.ComponentPatches, since int64) (adopted, removed map[string]bool) {
	adopted, removed = map[string]bool{}, map[string]bool{}
	for _, p := range plan {
		if c := d.liveComponent(p.Key); p.Exists == protocol.Deletes && c != nil && c.changedAfter(since) {
			adopted[groupOf(c.key)] = true
		}
	}
	for p := range pagesAfter(d.pages, float64(since)) {
		for _, c := range p.components {
			if d.writtenAt(c, existsTrue.Name) <= since {
				continue
			}
			if c.kind == live {
				adopted[groupOf(c.key)] = true
			} else {
				removed[groupOf(c.key)] = true
			}
		}
	}
	if len(removed) > 0 {
		for _, c := range d.Snapshot().components() {
			if c.kind == live {
				delete(removed, groupOf(c.key))
			}
		}
	}
	return adopted, removed
}

// recast reports whether what was written to c after since may not mix with the given fields: c was
// written whole, or either side sets its version.
func (d *Document) recast(c *component, fields []protocol.Field, since int64) bool {
	return d.writtenAt(c, existsTrue.Name) > since || d.writtenAt(c, []byte(versionName)) > since || slices.ContainsFunc(fields, isVersion)
}

// reverted returns a copy of c with some fields set and others removed, except those written after since.
// skips reports whether there are any such. The copy is only for [CountedDifference].
func (d *Document) reverted(c *component, set, remove []protocol.Field, since int64) (want *component, skips bool) {
	want = &component{key: c.key, kind: live}
	for fields := range c.all() {
		want.fields = append(want.fields, fields...)
	}
	for n, f := range slices.Concat(set, remove) {
		var v value
		if n < len(set) {
			v = newValue(f.Value, 0)
		}
		switch i := c.find(d, f.Name); {
		case i < 0:
			want.fields = append(want.fields, field{name: string(f.Name), value: v})
		case want.fields[i].timestamp <= since:
			want.fields[i].value = v
		default:
			skips = skips || !v.same(want.fields[i].value)
		}
	}
	return want, skips
}
