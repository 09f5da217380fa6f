package rules

import "github.com/weftsync/weft/internal/wire"

// OnlyFields begins an entry of [wire.Message.Correct] that requests a correction of only the entry's other fields.
// Their values are what the page shows where the room has none. Release 0.3 sends the whole component instead.
var OnlyFields = wire.Field{Name: []byte(`"weft:only"`), Value: []byte("0")}

// LeaveOut takes what [Set.Inspect] has found out of a page's patches, and puts cleaned HTML in. It does not re-encode the
// list's text. The page shows what it has sent, so LeaveOut returns the corrections to request for it: a patch for single
// fields, and one for whole components. They are two because a patch names a key once.
//
// The unit is the field. But a component of an unknown version cannot be read at all, so its entity is not
// created.
func (s *Set) LeaveOut(l *wire.List, found []Violation) []wire.ComponentPatches {
	var fieldCorrections wire.ComponentPatches
	var componentCorrections wire.ComponentPatches
	droppedEntries := map[*wire.ComponentPatch]bool{}
	droppedEntities := map[string]bool{} // none of their components is created
	for len(found) > 0 {
		ofEntry := firstEntrysViolations(found)
		found = found[len(ofEntry):]
		p := ofEntry[0].entry
		result := s.leaveOutOfEntry(p, ofEntry)
		if result.dropsEntity {
			droppedEntities[string(entityOf(p.Key))] = true
		}
		if result.dropsEntry {
			droppedEntries[p] = true
			continue
		}
		if len(result.fieldsToCorrect) > 0 {
			fieldCorrections = append(fieldCorrections, wire.ComponentPatch{Key: p.Key, Fields: result.fieldsToCorrect})
		}
		if result.correctsComponent {
			componentCorrections = append(componentCorrections, wire.ComponentPatch{Key: p.Key})
		}
	}
	for n, patch := range l.Patches {
		kept := make(wire.ComponentPatches, 0, len(patch))
		for i := range patch {
			p := &patch[i]
			entity := entityOf(p.Key)
			createsDropped := p.Exists == wire.Creates && string(entity) != singletonEntity && droppedEntities[string(entity)]
			switch {
			case droppedEntries[p] || createsDropped:
				componentCorrections = append(componentCorrections, wire.ComponentPatch{Key: p.Key})
			case len(p.Fields) > 0:
				kept = append(kept, *p)
			}
		}
		l.Patches[n] = kept
	}
	return []wire.ComponentPatches{fieldCorrections, componentCorrections}
}

// leftOut says what else must happen after the invalid fields of an entry are gone.
type leftOut struct {
	dropsEntry        bool         // the whole entry must go
	dropsEntity       bool         // the entries that create the other components of its entity must go too
	fieldsToCorrect   []wire.Field // [OnlyFields] and the fields that the page must reset, if there are any
	correctsComponent bool         // the page must be sent the whole component
}

// leaveOutOfEntry removes or cleans the invalid fields of one entry.
func (s *Set) leaveOutOfEntry(p *wire.ComponentPatch, found []Violation) (result leftOut) {
	removed := make([]int, 0, fewFields)
	for i := range found {
		v := &found[i]
		if v.remedy == removeComponent {
			result.dropsEntry = true
			continue
		}
		hasMigrations := v.Rule == Version && string(v.replacement) != "null"
		if hasMigrations && p.Exists == wire.Creates {
			result.dropsEntry = true
			result.dropsEntity = true
		}
		f := &p.Fields[v.fieldIndex]
		if value, ok := s.defaultOnPage(p.Key, f.Name, v.Rule); ok {
			result.correctField(wire.Field{Name: f.Name, Value: value})
		} else {
			result.correctsComponent = true // only that removes the field from the page
		}
		f.Delta = nil
		if v.Rule == HTML && string(v.replacement) != `""` {
			f.Value = v.replacement
		} else {
			removed = append(removed, v.fieldIndex)
		}
	}
	removeFields(p, removed)
	return result
}

func (l *leftOut) correctField(f wire.Field) {
	if len(l.fieldsToCorrect) == 0 {
		l.fieldsToCorrect = []wire.Field{OnlyFields, f}
		return
	}
	l.fieldsToCorrect = append(l.fieldsToCorrect, f)
}

// defaultOnPage returns what a page shows for a field that has broken a rule, if the room has no value for it. ok is false
// if the schema does not say.
func (s *Set) defaultOnPage(key, name []byte, rule string) (value []byte, ok bool) {
	if rule == Version {
		return []byte("null"), true
	}
	c := s.components[string(key[len(entityOf(key))+1:])]
	if c == nil {
		return nil, false
	}
	f := c.fields[string(name)]
	if f == nil || f.def == nil {
		return nil, false
	}
	return f.def.fallback(), true
}
