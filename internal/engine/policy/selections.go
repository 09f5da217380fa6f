package policy

import (
	"slices"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/wire"
)

// Selector says on which entities a session may have presence. Presence on an entity is a selection, which keeps other
// users from editing it.
type Selector struct{ may permissions }

// NewSelector returns the selector for a subject in a role. r may be nil if the role is [rules.Reader].
func NewSelector(d *document.Document, r *rules.Logged, role *rules.Role, subject string) (s Selector) {
	s.may.reset(d, r, &Write{Role: role, Subject: subject})
	return s
}

// MaySelect reports whether the session may have a key in its presence. It may if the document has never had the key's
// entity, as with a cursor, or if it may change the entity in its own right: following a shape is not enough.
func MaySelect[T string | []byte](s *Selector, key T) bool {
	var buffer [64]byte // keeps a cursor's update free of allocations
	text := append(buffer[:0], key...)
	entity := text[:max(0, slices.Index(text, '/'))]
	author, known := s.may.doc.Authors()[string(entity)]
	if !known {
		return true
	}
	return s.may.inScope(s.may.role.Change, author) && s.mayWrite(string(key[:len(entity)]), author)
}

// mayWrite reports whether an entity is unlocked, and has a component that the role may write.
func (s *Selector) mayWrite(entity string, author document.Author) bool {
	a := &s.may
	if a.isLocked(entity) {
		return false
	}
	var barred []string // the components that the role may change only on its own entities
	if !a.inScope(rules.Own, author) {
		barred = a.role.OwnSuffixes()
	}
	for suffix := range a.role.Suffixes() {
		if a.component(entity, suffix) != nil && !slices.Contains(barred, suffix) {
			return true
		}
	}
	if len(a.role.Components) > 0 {
		return false
	}
	found := 0
	for _, suffix := range barred {
		if a.component(entity, suffix) != nil {
			found++
		}
	}
	return found == 0 || found < a.count(entity)
}

// Affected says for which entities an entry can end the right to select them.
type Affected struct {
	Own    bool // the entry's entity
	Others bool // any entity, because the entry sets a lock that covers others
}

// AffectsSelections says which selections must be checked again after an entry. r may be nil.
func AffectsSelections(r *rules.Logged, p *wire.ComponentPatch) Affected {
	affected := Affected{Own: p.Exists != wire.Updates}
	if r == nil {
		return affected
	}
	for i := range r.Locks {
		lock := &r.Locks[i]
		coversOthers := lock.Covers != nil
		if f := patch.FieldIn(p.Fields, lock.Quoted); f != nil && lock.In(p.Key) && string(f.Value) == "true" {
			affected.Own = true
			affected.Others = affected.Others || coversOthers
		}
		if !affected.Own && coversOthers && lock.Covers.In(p.Key) {
			affected.Own = patch.FieldIn(p.Fields, lock.Covers.Quoted) != nil // the entity may come under another lock
		}
	}
	return affected
}
