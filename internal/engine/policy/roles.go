package policy

import (
	"cmp"
	"slices"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/rules"
	"github.com/weftsync/weft/room/protocol"
)

// A write loses the parts that its role forbids. Creations and deletions are refused for a whole entity, and changes
// for a whole component. A single field is refused only if that field alone conflicts with a lock, or is no geometry of an
// entity that the writer may only move.

// Forbidden returns the violation of a session that may not write a component.
func Forbidden(key []byte, rule string) rules.Violation {
	return rules.NewViolation(string(key), "", rule, "may not be written by this session")
}

// roleCheck is the state of [Checker.enforceRole] for one write.
type roleCheck struct {
	checker         *Checker
	may             *permissions
	list            *protocol.List
	rejectedCreates map[string]bool // entities
	rejectedDeletes map[string]bool // entities
	created         map[string]bool // the keys that earlier patches of the list create
}

// enforceRole leaves out the entries and fields that the writer's role forbids.
func (c *Checker) enforceRole() {
	l := c.verdict.Document
	if c.write.Role == nil || len(l.Patches) == 0 {
		return
	}
	r := roleCheck{checker: c, may: &c.may, list: l}
	r.checkEntities()
	var patches []protocol.ComponentPatches // nil while nothing has changed
	for n, entries := range l.Patches {
		if kept := r.filter(entries); kept != nil && c.write.Sanitize {
			if patches == nil {
				patches = slices.Clone(l.Patches)
			}
			patches[n] = kept
		}
	}
	if patches != nil {
		c.verdict.Document = withPatches(l, patch.NonEmpty(patches...))
	}
}

// checkEntities finds the entities that the write may not create or delete.
func (r *roleCheck) checkEntities() {
	for _, p := range patch.Entries(r.list) {
		if p.Exists == protocol.Updates {
			continue
		}
		entity, ok := patch.EntityOf(string(p.Key))
		switch c := r.may.doc.Live(p.Key); {
		case !ok:
		case p.Exists == protocol.Creates && !r.may.exists(entity):
			r.rejectEntity(&r.rejectedCreates, entity, p.Key, r.may.forbidsCreation(entity, p))
		case p.Exists == protocol.Deletes && c != nil:
			r.rejectEntity(&r.rejectedDeletes, entity, p.Key, r.may.forbidsDeletion(entity, c))
		}
	}
}

// rejectEntity adds an entity to a set and reports it once, unless rule is empty.
func (r *roleCheck) rejectEntity(set *map[string]bool, entity string, key []byte, rule string) {
	if rule != "" && !(*set)[entity] {
		*set = patch.With(*set, []byte(entity))
		r.checker.report(Forbidden(key, rule))
	}
}

// filter returns the allowed entries of one patch, or nil if the patch can stay as it is.
func (r *roleCheck) filter(entries protocol.ComponentPatches) (kept protocol.ComponentPatches) {
	for i, p := range entries {
		stays := r.allows(&p)
		if kept == nil && (!stays || len(p.Fields) != len(entries[i].Fields) || r.rejectedCreates != nil) {
			kept = append(make(protocol.ComponentPatches, 0, len(entries)), entries[:i]...)
		}
		if stays && kept != nil {
			kept = append(kept, p)
		}
	}
	return kept
}

// allows reports whether an entry stays. It may replace p.Fields, but does not modify the old slice.
func (r *roleCheck) allows(p *protocol.ComponentPatch) bool {
	c := r.may.doc.Live(p.Key)
	entity, author := r.may.entity(p.Key, c)
	isNew := c == nil && r.created[string(p.Key)]
	switch {
	case r.rejectedCreates[entity], p.Exists == protocol.Deletes && c != nil && r.rejectedDeletes[entity]:
		r.reject(*p, c, "")
		return false
	case p.Exists == protocol.Deletes && c == nil && !isNew:
		// The room may have lost the component, and a tombstone would keep a resync from bringing it back.
		allowed := r.may.role.Writes(p.Key) && r.may.inScope(r.may.role.Delete, cmp.Or(author, r.checker.write.Claimed[entity])) &&
			(!r.may.strict || !r.rejectedDeletes[entity] && !r.may.isLocked(entity))
		if !allowed {
			r.checker.refuse(Refusal{Forbidden: new(*p)})
		}
		return allowed
	case p.Exists == protocol.Deletes && (entity != "" || isNew):
		return true
	case p.Exists == protocol.Updates && c == nil && !isNew:
		return false // the room ignores an update to a missing component, but other clients might not
	case c == nil && entity != "" && !r.may.exists(entity): // checkEntities has allowed the creation
	default:
		if rule := r.may.forbidsChange(p.Key, c); rule != "" {
			r.reject(*p, c, rule)
			return false
		}
		if r.may.mayOnlyMove(author) && !r.rejectFields(p, c, r.may.beyondMoving(p, c), rules.ByRole) {
			return false
		}
	}
	if !r.rejectFields(p, c, r.may.lockedFields(p, c), rules.ByLock) {
		return false
	}
	if r.rejectedCreates != nil && r.checker.write.Kind != Resent {
		r.clearDangling(p)
	}
	if p.Exists == protocol.Creates && len(r.list.Patches) > 1 {
		r.created = patch.With(r.created, p.Key)
	}
	return len(p.Fields) > 0 || p.Exists != protocol.Updates
}

// reject refuses an entry. rule is the rule that makes the component read-only, or "" if the violation has been
// reported already. Only values that differ from the document's are corrected or reported, because an idle editor
// writes values that the room has already.
func (r *roleCheck) reject(p protocol.ComponentPatch, c *document.Component, rule string) {
	refusal := Refusal{Key: p.Key, Forbidden: &p, ReadOnly: rule != ""}
	for _, f := range p.Fields {
		if f.IsDelta || !r.may.doc.Value(c, f.Name).EqualInJS(f.Value) && !(patch.IsVersion(f) && string(f.Value) == "null") {
			refusal.Fields = append(refusal.Fields, protocol.Field{Name: f.Name})
		}
	}
	refusal.Whole = p.Exists != protocol.Updates || slices.ContainsFunc(refusal.Fields, patch.IsVersion)
	if rule != "" && refusal.Fields != nil {
		refusal.Violation = new(Forbidden(p.Key, rule))
	}
	r.checker.refuse(refusal)
}

// rejectFields refuses some fields of an update, or all of any other entry that has such fields. It reports
// whether the rest of the entry stays.
func (r *roleCheck) rejectFields(p *protocol.ComponentPatch, c *document.Component, fields []protocol.Field, rule string) (stays bool) {
	if fields == nil {
		return true
	}
	r.checker.report(Forbidden(p.Key, rule))
	if p.Exists != protocol.Updates {
		r.reject(*p, c, "")
		return false
	}
	r.reject(protocol.ComponentPatch{Key: p.Key, Fields: fields}, c, "")
	var refused map[string]bool
	for _, f := range fields {
		refused = patch.With(refused, f.Name)
	}
	p.Fields = slices.DeleteFunc(slices.Clone(p.Fields), func(f protocol.Field) bool { return refused[string(f.Name)] })
	return true
}

// clearDangling writes null for each link by which an entry follows an entity whose creation is refused. Clients
// would disagree about such a link, and correct each other's arrows without end.
func (r *roleCheck) clearDangling(p *protocol.ComponentPatch) {
	for i := range r.may.rules.Follows {
		link := &r.may.rules.Follows[i]
		if f := patch.FieldIn(p.Fields, link.Quoted); f != nil && link.In(p.Key) && r.rejectedCreates[patch.EntityIn(string(f.Value))] {
			p.Fields = slices.Clone(p.Fields)
			patch.FieldIn(p.Fields, link.Quoted).Value = []byte("null")
			r.checker.refuse(Refusal{Key: p.Key, Fields: []protocol.Field{{Name: link.Quoted}}})
		}
	}
}

// keepPresenceApart leaves out presence that has a key of the document. Clients would show it as a change, which
// would bypass the roles. A schema refuses such presence earlier, but only for the components that it lists.
func (c *Checker) keepPresenceApart() {
	if c.rules.Roles == nil {
		return
	}
	inDocument, found := func(p protocol.ComponentPatch) bool { return c.doc.Get(p.Key) != nil }, false
	for _, p := range patch.Entries(c.verdict.Presence) {
		if inDocument(*p) {
			found = true
			c.report(rules.NewViolation(string(p.Key), "", rules.Place, "belongs in the document, not in presence"))
		}
	}
	if found && c.write.Sanitize {
		c.verdict.Presence = patch.Clone(c.verdict.Presence)
		patch.Omit(c.verdict.Presence, inDocument)
	}
}
