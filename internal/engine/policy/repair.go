package policy

import (
	"slices"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/wire"
)

// Repair is the violations in a stored document, and the patches that remove them.
type Repair struct {
	Found   []rules.Violation
	of      *document.Snapshot // the document
	patches wire.List
}

// NewRepair checks a document's values. If whole is set, s is all of a room, and NewRepair also checks the trees and the
// number of entities.
func NewRepair(s *document.Snapshot, set *rules.Set, whole bool) *Repair {
	r := &Repair{of: s}
	d := document.Open(s)
	// The repair has up to four patches, which apply in this order.
	var (
		deletions wire.ComponentPatches // of the components that must go, or must lose a field
		sanitized wire.ComponentPatches // the components with their repaired values
		cleared   wire.ComponentPatches // the links that close a cycle
		excess    wire.ComponentPatches // deletes the entities beyond the limit
	)
	var remaining wire.ComponentPatches // the components that the repair of values leaves
	for c := range document.ComponentsOf(s).All() {
		if !c.IsLive() {
			continue
		}
		p := new(document.AsEntry(d, c))
		found := set.InspectStored(p)
		r.Found = append(r.Found, found...)
		fieldsBefore := len(p.Fields)
		rules.Repair(found)
		remains := p.Fields != nil
		if len(p.Fields) < fieldsBefore { // no patch can remove one field, so the component is deleted and created again
			deletions = append(deletions, patch.Deletion(c.Key))
			if remains && p.Exists == wire.Updates {
				p.Exists = wire.Creates
				p.Fields = append(p.Fields, patch.ExistsTrue)
			}
		}
		if remains && found != nil {
			sanitized = append(sanitized, *p)
		}
		if remains && whole {
			remaining = append(remaining, treeFieldsOf(p, set))
		}
	}
	// The other checks see the document as one write to an empty room.
	w := &Write{Document: patch.ListOf(remaining), Presence: new(wire.List), Sanitize: true}
	for _, refusal := range new(Checker).Check(document.New(), &set.Logged, w).Refusals {
		if refusal.Violation != nil {
			r.Found = append(r.Found, *refusal.Violation)
		}
		if refusal.Whole {
			excess = append(excess, patch.Deletion(string(refusal.Key)))
		} else {
			cleared = patch.AppendUpdate(cleared, refusal.Key, refusal.Fields)
		}
	}
	r.patches.Patches = patch.NonEmpty(deletions, sanitized, cleared, excess)
	return r
}

// treeFieldsOf returns an entry with only the fields that the trees need, so that no second document is held.
func treeFieldsOf(p *wire.ComponentPatch, set *rules.Set) wire.ComponentPatch {
	entry := wire.ComponentPatch{Key: p.Key, Exists: p.Exists}
	for i := range set.Trees {
		name := set.Trees[i].Quoted().Parent
		if at := slices.IndexFunc(p.Fields, func(f wire.Field) bool { return string(f.Name) == string(name) }); at >= 0 {
			entry.Fields = append(entry.Fields, p.Fields[at])
		}
	}
	return entry
}

// Snapshot returns the repaired document, at its own timestamp.
func (r *Repair) Snapshot() *document.Snapshot {
	d := document.Open(r.of)
	d.Apply(&r.patches, d.Timestamp())
	return d.Snapshot()
}

// Patches returns the patches that repair the document, and the document's timestamp. The list has no text.
func (r *Repair) Patches() (_ *wire.List, timestamp int64) { return &r.patches, r.of.Timestamp() }
