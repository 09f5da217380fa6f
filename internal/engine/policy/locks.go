package policy

import (
	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/wire"
)

// A lock is a field that protects its entity while it is true. It may also cover other entities, as a layer's lock covers
// the shapes that link to the layer.

// isLocked reports whether an entity has or is under a lock that is set.
func (a *permissions) isLocked(entity string) bool {
	for i := range a.locks {
		lock := &a.locks[i]
		if lock.Covers != nil && a.isSet(lock, patch.EntityIn(a.value(entity, lock.Covers))) {
			return true
		}
		protectsOwnEntity := lock.Covers == nil || !a.old.HasLooseRoles()
		if protectsOwnEntity && a.isSet(lock, entity) {
			return true
		}
	}
	return false
}

// isSet reports whether an entity has a lock's field, and that is true.
func (a *permissions) isSet(lock *rules.Lock, entity string) bool {
	return a.value(entity, &lock.FieldRef) == "true"
}

// lockedFields returns the fields by which an entry would clear a lock, or move its entity under a lock that is set.
// c is the entry's component, or nil.
func (a *permissions) lockedFields(p *wire.ComponentPatch, c *document.Component) (fields []wire.Field) {
	for i := range a.locks {
		lock := &a.locks[i]
		if lock.In(p.Key) && a.doc.Value(c, lock.Quoted).Raw() == "true" {
			switch f := patch.FieldIn(p.Fields, lock.Quoted); {
			case f != nil && string(f.Value) != "true":
				fields = append(fields, *f)
			case f == nil && p.Exists != wire.Updates: // other clients reset the fields that a whole component lacks
				fields = append(fields, wire.Field{Name: lock.Quoted})
			}
		}
		if lock.Covers != nil && lock.Covers.In(p.Key) {
			link := patch.FieldIn(p.Fields, lock.Covers.Quoted)
			if link != nil && a.isSet(lock, patch.EntityIn(string(link.Value))) {
				fields = append(fields, *link)
			}
		}
	}
	return fields
}
