package rules

import (
	"slices"

	"github.com/weftsync/weft/internal/wire"
)

// Repair repairs what [Set.Inspect] has found, in the entries that it was found in. A value becomes the nearest valid one, or
// else its default, and what must not be there at all is removed. A component that is removed is left as an update without fields.
func Repair(found []Violation) {
	for len(found) > 0 {
		ofEntry := firstEntrysViolations(found)
		repairEntry(ofEntry[0].entry, ofEntry)
		found = found[len(ofEntry):]
	}
}

func repairEntry(p *wire.ComponentPatch, found []Violation) {
	removed := make([]int, 0, fewFields)
	for i := range found {
		switch v := &found[i]; v.remedy {
		case removeComponent:
			p.Exists = wire.Updates
			p.Fields = nil
		case removeField:
			removed = append(removed, v.fieldIndex)
		case replaceValue:
			p.Fields[v.fieldIndex].Value = v.replacement
			p.Fields[v.fieldIndex].Delta = nil
		}
	}
	removeFields(p, removed)
}

// firstEntrysViolations returns the violations at the start of found that are in the same entry. found is not empty.
func firstEntrysViolations(found []Violation) []Violation {
	n := 1
	for n < len(found) && found[n].entry == found[0].entry {
		n++
	}
	return found[:n]
}

// fewFields is a capacity for indexes of fields that usually suffices, and needs no allocation.
const fewFields = 8

// removeFields removes the fields with some indexes from an entry, in place. It sorts indexes.
func removeFields(p *wire.ComponentPatch, indexes []int) {
	if len(indexes) == 0 {
		return
	}
	slices.Sort(indexes)
	kept := p.Fields[:0]
	for i, f := range p.Fields {
		if _, removed := slices.BinarySearch(indexes, i); !removed {
			kept = append(kept, f)
		}
	}
	clear(p.Fields[len(kept):])
	p.Fields = kept
}
