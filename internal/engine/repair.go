package engine

import (
	"slices"

	"github.com/weftsync/weft/internal/rules"
	"github.com/weftsync/weft/room/protocol"
)

// Repair is what makes a document obey the rules.
type Repair struct {
	Found   []rules.Violation
	of      *Snapshot
	patches protocol.List
}

// NewRepair checks a document's values. If it is a whole one, it checks its trees and its size too.
func NewRepair(s *Snapshot, set *rules.Set, whole bool) *Repair {
	r, d := &Repair{of: s}, s.Document()
	var all, deletions, mended protocol.ComponentPatches
	for _, c := range s.components() {
		if c.kind != live {
			continue
		}
		p := new(d.asEntry(c))
		found := set.InspectStored(p)
		had := len(p.Fields)
		if rules.Mend(found); len(p.Fields) < had { // no patch can remove one field
			deletions = append(deletions, deletion(c.key))
			if p.Fields != nil && p.Exists == protocol.Updates {
				p.Exists, p.Fields = protocol.Creates, append(p.Fields, existsTrue)
			}
		}
		if r.Found = append(r.Found, found...); found != nil && p.Fields != nil {
			mended = append(mended, *p)
		}
		if whole && p.Fields != nil {
			all = append(all, shapeOf(p, set))
		}
	}
	// The other checks see the document as one write to an empty room.
	logged := set.Logged
	logged.Report = false
	w := &write{Message: &protocol.Message{Document: *listOf(all)}, origin: fromBackend, restores: true, limits: &Limits{rules: &logged}}
	empty := &State{doc: newDocument()}
	empty.limitEntities(w)
	empty.breakCycles(w)
	var excess protocol.ComponentPatches
	for _, p := range entries(&w.Correct) {
		excess = append(excess, deletion(string(p.Key)))
	}
	r.Found = append(r.Found, w.found...)
	r.patches.Patches = slices.DeleteFunc([]protocol.ComponentPatches{deletions, mended, w.dropped, excess}, func(p protocol.ComponentPatches) bool { return p == nil })
	return r
}

// shapeOf returns an entry with only the fields that the trees need, so that no second document is held.
func shapeOf(p *protocol.ComponentPatch, set *rules.Set) protocol.ComponentPatch {
	shape := protocol.ComponentPatch{Key: p.Key, Exists: p.Exists}
	for i := range set.Trees {
		_, name, _ := set.Trees[i].Quoted()
		if at := slices.IndexFunc(p.Fields, func(f protocol.Field) bool { return string(f.Name) == string(name) }); at >= 0 {
			shape.Fields = append(shape.Fields, p.Fields[at])
		}
	}
	return shape
}

// Snapshot returns the repaired document, at its own timestamp.
func (r *Repair) Snapshot() *Snapshot {
	d := r.of.Document()
	d.applyAll(&r.patches, d.timestamp)
	return d.Snapshot()
}

// Request returns the write that repairs a room, unless what it repairs has changed since the document.
func (r *Repair) Request() *Request {
	q := &Request{Kind: AskWrite, Client: "repair", Cures: true, If: &r.of.timestamp, Text: encodePatches(r.patches.Patches)}
	q.Keys = sortedKeys(keySet(&r.patches))
	return q
}

// MendPlan repairs the values that the plan of a revert would put back. It returns the plan's new text.
func MendPlan(plan []byte, set *rules.Set) (text []byte, found []rules.Violation) {
	m, err := ParsePatches(plan, noLimits)
	if err != nil || len(m.Document.Patches) == 0 {
		return plan, nil // the room refuses it
	}
	for i := range m.Document.Patches[0] {
		found = append(found, set.InspectStored(&m.Document.Patches[0][i])...)
	}
	rules.Mend(found)
	return encodePatches(m.Document.Patches), found
}

// InspectPatches returns the violations in the values of a backend's write.
func InspectPatches(patches []byte, set *rules.Set) []rules.Violation {
	m, err := ParsePatches(patches, noLimits)
	if err != nil {
		return nil // the room refuses it
	}
	return set.Inspect(&m.Document, false)
}
