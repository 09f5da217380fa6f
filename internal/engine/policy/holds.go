package policy

import (
	"slices"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/rules"
	"github.com/weftsync/weft/room/protocol"
)

// Holder says on which entities a session may have presence.
type Holder struct{ may permissions }

// NewHolder returns the holder for a subject in a role. r may be nil if the role is [rules.Reader].
func NewHolder(d *document.Document, r *rules.Logged, role *rules.Role, subject string) (h Holder) {
	h.may.reset(d, r, &Write{Role: role, Subject: subject, Strict: true})
	return h
}

// MayHold reports whether the session may have a key in its presence. It may if the document has never had the key's
// entity, as with a cursor, or if it may change the entity in its own right: following a shape is not enough.
func MayHold[T string | []byte](h *Holder, key T) bool {
	var buffer [64]byte // keeps a cursor's update free of allocations
	text := append(buffer[:0], key...)
	a, entity := &h.may, text[:max(0, slices.Index(text, '/'))]
	author, known := a.doc.Authors()[string(entity)]
	return !known || a.inScope(a.role.Change, author) && h.mayWrite(string(key[:len(entity)]))
}

// mayWrite reports whether an entity is unlocked, and has a component that the role may write.
func (h *Holder) mayWrite(entity string) bool {
	a := &h.may
	if a.isLocked(entity) {
		return false
	}
	for suffix := range a.role.Suffixes() {
		if a.key = append(append(a.key[:0], entity...), suffix...); a.doc.Live(a.key) != nil {
			return true
		}
	}
	return len(a.role.Components) == 0
}

// AffectsHolds reports whether a client's patches can change an answer of [MayHold]. r may be nil.
func AffectsHolds(r *rules.Logged, l *protocol.List) bool {
	for _, p := range patch.Entries(l) {
		writes := func(s *rules.Spot) bool { return s != nil && s.In(p.Key) && patch.FieldIn(p.Fields, s.Quoted) != nil }
		if p.Exists != protocol.Updates {
			return true
		}
		for i := 0; r != nil && i < len(r.Locks); i++ {
			if writes(&r.Locks[i].Spot) || writes(r.Locks[i].Covers) {
				return true
			}
		}
	}
	return false
}
