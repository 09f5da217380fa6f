package engine

import (
	"github.com/weftsync/weft/internal/rules"
	"github.com/weftsync/weft/room/protocol"
)

// warrant says what a role lets one page do. It goes by the room as it was before the write, so that no part
// of a write can open the way for another. Its verdicts are the name of the rule that forbids something, or "".
type warrant struct {
	doc     *Document
	rules   *rules.Logged
	role    *rules.Role
	locks   []rules.Lock // those that bind the role
	subject string

	alive *entityIndex // nil until it is needed
	key   []byte       // a buffer
}

// warrantOf returns the warrant of a write that has a role. It is valid until the next call.
func (s *State) warrantOf(w *write) *warrant {
	if s.warrant == nil {
		s.warrant = new(warrant)
	}
	*s.warrant = warrant{doc: s.doc, rules: w.limits.rules, role: w.role, subject: w.by.subject, key: s.warrant.key}
	if !w.role.Unlock {
		s.warrant.locks = w.limits.rules.Locks
	}
	return s.warrant
}

// entity returns the entity of a key and its author. c is the key's component, or nil. The entity is "" for a
// singleton, which is nobody's.
func (a *warrant) entity(key []byte, c *component) (entity string, author subject) {
	var ok bool
	if c != nil {
		entity, ok = entityOf(c.key)
		author = c.author
	} else if entity, ok = entityOf(string(key)); ok {
		author = a.doc.indexAuthors()[entity]
	}
	if !ok {
		return "", noAuthor
	}
	return entity, author
}

func (a *warrant) lives(entity string) bool {
	if a.alive == nil {
		a.alive = a.doc.indexEntities()
	}
	return a.alive.parts[entity] > 0
}

func (a *warrant) reaches(reach rules.Reach, author subject) bool {
	return reach == rules.All || reach == rules.Own && author != noAuthor && author.Value() == a.subject
}

// creation judges an entry for an entity that does not exist. One that did stays its author's, so bringing
// it back must not be a way to write in another's name.
func (a *warrant) creation(entity string, p *protocol.ComponentPatch) string {
	author, known := a.doc.indexAuthors()[entity]
	switch {
	case !a.role.Create, !a.role.Writes(p.Key), known && !a.reaches(rules.Own, author) && a.role.Change != rules.All:
		return rules.ByRole
	case a.lockedFields(p, nil) != nil:
		return rules.ByLock
	}
	return ""
}

// deletion judges the removal of a component. Each needs the right to delete, or an entity could be taken apart.
func (a *warrant) deletion(entity string, c *component) string {
	switch key := []byte(c.key); {
	case !a.role.Writes(key), !a.reaches(a.role.Delete, c.author):
		return rules.ByRole
	case a.covered(entity), a.lockedFields(&protocol.ComponentPatch{Key: key, Exists: protocol.Deletes}, c) != nil:
		return rules.ByLock
	}
	return ""
}

// change judges a write to a singleton, or to an entity that exists. c is nil if it adds the component.
func (a *warrant) change(key []byte, c *component) string {
	switch entity, author := a.entity(key, c); {
	case !a.role.Writes(key), !a.reaches(a.role.Change, author) && !a.follows(entity):
		return rules.ByRole
	case a.covered(entity):
		return rules.ByLock
	}
	return ""
}

// follows reports whether an entity follows one that the page may change. That may have been deleted.
func (a *warrant) follows(entity string) bool {
	for i := range a.rules.Follows {
		target := entityIn(a.value(entity, &a.rules.Follows[i]))
		if target != "" && a.reaches(a.role.Change, a.doc.indexAuthors()[target]) && !a.covered(target) {
			return true
		}
	}
	return false
}

// value returns the JSON of an entity's field, or "" if it has none.
func (a *warrant) value(entity string, spot *rules.Spot) string {
	if entity == "" {
		return ""
	}
	a.key = append(append(a.key[:0], entity...), spot.Suffix...)
	return a.doc.valueIn(a.doc.liveComponent(a.key), spot.Quoted).raw
}

// covered reports whether an entity is under a lock that is set.
func (a *warrant) covered(entity string) bool {
	for i := range a.locks {
		lock, holder := &a.locks[i], entity
		if lock.Covers != nil {
			holder = entityIn(a.value(entity, lock.Covers))
		}
		if a.value(holder, &lock.Spot) == "true" {
			return true
		}
	}
	return false
}

// lockedFields returns the fields by which an entry would clear a lock, or bring its entity under one that is
// set. A whole component clears the fields that it lacks on other pages. c is the entry's component, or nil.
func (a *warrant) lockedFields(p *protocol.ComponentPatch, c *component) (fields []protocol.Field) {
	for i := range a.locks {
		lock := &a.locks[i]
		if lock.In(p.Key) && a.doc.valueIn(c, lock.Quoted).raw == "true" {
			if f := fieldIn(p.Fields, lock.Quoted); f != nil && string(f.Value) != "true" {
				fields = append(fields, *f)
			} else if f == nil && p.Exists != protocol.Updates {
				fields = append(fields, protocol.Field{Name: lock.Quoted})
			}
		}
		if lock.Covers != nil && lock.Covers.In(p.Key) {
			if f := fieldIn(p.Fields, lock.Covers.Quoted); f != nil && a.value(entityIn(string(f.Value)), &lock.Spot) == "true" {
				fields = append(fields, *f)
			}
		}
	}
	return fields
}
