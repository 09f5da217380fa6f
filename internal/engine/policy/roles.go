package policy

import (
	"cmp"
	"slices"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/wire"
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
	checker *Checker     // collects the refusals
	may     *permissions // of the writer
	list    *wire.List   // the write's patches to the document

	rejectedCreates map[string]bool     // the entities that the write may not create
	rejectedDeletes map[string]bool     // the entities that it may not delete
	created         map[string]bool     // the keys that earlier patches of the list create
	removals        map[string]*removal // by entity; nil until it is needed
}

// enforceRole leaves out the entries and fields that the writer's role forbids.
func (c *Checker) enforceRole() {
	l := c.verdict.Document
	if c.write.Role == nil || len(l.Patches) == 0 {
		return
	}
	r := roleCheck{checker: c, may: &c.may, list: l}
	r.checkEntities()
	var patches []wire.ComponentPatches // nil while nothing has changed
	for n, entries := range l.Patches {
		if result := r.filter(entries); result.changed && c.write.Sanitize {
			if patches == nil {
				patches = slices.Clone(l.Patches)
			}
			patches[n] = result.kept
		}
	}
	if patches != nil {
		c.verdict.Document = withPatches(l, patch.NonEmpty(patches...))
	}
}

// checkEntities finds the entities that the write may not create or delete.
func (r *roleCheck) checkEntities() {
	for _, p := range patch.Entries(r.list) {
		if p.Exists == wire.Updates {
			continue
		}
		entity, ok := patch.EntityOf(string(p.Key))
		switch c := r.may.doc.Live(p.Key); {
		case !ok: // a singleton is checked as a change
		case r.staysBehind(entity, p): // it is refused alone
		case p.Exists == wire.Creates && !r.may.exists(entity):
			r.rejectEntity(&r.rejectedCreates, entity, p.Key, cmp.Or(r.may.forbidsCreation(entity, p), r.checker.forbidsAddition(p)))
		case p.Exists == wire.Deletes && c != nil:
			r.rejectEntity(&r.rejectedDeletes, entity, p.Key, r.may.forbidsDeletion(entity, c, r.isTakenAlong(p.Key, entity, c.Author())))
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

// filtered is one patch without what the role forbids.
type filtered struct {
	changed bool                  // otherwise the patch can stay as it is
	kept    wire.ComponentPatches // the allowed entries, if changed is set
}

func (r *roleCheck) filter(entries wire.ComponentPatches) (result filtered) {
	for i, p := range entries {
		stays := r.allows(&p)
		lostFields := len(p.Fields) != len(entries[i].Fields)
		mayHaveClearedLinks := r.rejectedCreates != nil
		if !result.changed && (!stays || lostFields || mayHaveClearedLinks) {
			result.changed = true
			result.kept = append(make(wire.ComponentPatches, 0, len(entries)), entries[:i]...)
		}
		if stays && result.changed {
			result.kept = append(result.kept, p)
		}
	}
	return result
}

// allows reports whether an entry stays. It may replace p.Fields, but does not modify the old slice.
func (r *roleCheck) allows(p *wire.ComponentPatch) bool {
	c := r.may.doc.Live(p.Key)
	entity, author := r.may.entity(p.Key, c)
	createdByWrite := c == nil && r.created[string(p.Key)]
	isMissing := c == nil && !createdByWrite
	deletes := p.Exists == wire.Deletes
	switch {
	case r.rejectedCreates[entity], deletes && c != nil && r.rejectedDeletes[entity]: // checkEntities has reported it
		r.reject(*p, c, "")
		return false
	case deletes && isMissing:
		allowed := r.mayDeleteMissing(p.Key, entity, author)
		if !allowed {
			r.checker.refuse(Refusal{Forbidden: new(*p)})
		}
		return allowed
	case deletes && (entity != "" || createdByWrite): // only the deletion of a stored singleton is left to check
		return true
	case p.Exists == wire.Updates && isMissing:
		return false // the room ignores an update to a missing component, but other clients might not
	case r.staysBehind(entity, p):
		r.reject(*p, c, rules.ByRole)
		return false
	case c == nil && entity != "" && !r.may.exists(entity): // checkEntities has allowed the creation
	default:
		if rule := cmp.Or(r.may.forbidsChange(p.Key, c), r.checker.forbidsAddition(p)); rule != "" {
			r.reject(*p, c, rule)
			return false
		}
		if r.may.mayOnlyMove(p.Key, author) {
			stays := r.rejectFields(p, c, r.may.beyondMoving(p, c), rules.ByRole)
			if !stays {
				return false
			}
		}
	}
	stays := r.rejectFields(p, c, r.may.lockedFields(p, c), rules.ByLock)
	if !stays {
		return false
	}
	if r.rejectedCreates != nil && r.checker.write.Kind != Resent {
		r.clearDangling(p)
	}
	if p.Exists == wire.Creates && len(r.list.Patches) > 1 {
		r.created = patch.With(r.created, p.Key)
	}
	return len(p.Fields) > 0 || p.Exists != wire.Updates
}

// mayDeleteMissing checks the deletion of a component that the document lacks. The room may have lost the component, and
// would remember the deletion, so that no resync could bring it back.
func (r *roleCheck) mayDeleteMissing(key []byte, entity string, author document.Author) bool {
	author = cmp.Or(author, r.checker.write.Claimed[entity])
	if !r.may.role.Writes(key) && !r.isTakenAlong(key, entity, author) || !r.may.inScope(r.may.role.DeleteOf(key), author) {
		return false
	}
	if r.may.old.HasLooseRoles() {
		return true
	}
	return !r.rejectedDeletes[entity] && !r.may.isLocked(entity)
}

// reject refuses an entry. rule is the rule that makes the component read-only, or "" if the violation has been
// reported already. Only values that differ from the document's are corrected or reported, because an idle editor
// writes values that the room has already.
func (r *roleCheck) reject(p wire.ComponentPatch, c *document.Component, rule string) {
	refusal := Refusal{Key: p.Key, Forbidden: &p, ReadOnly: rule != ""}
	for _, f := range p.Fields {
		if r.wouldChange(c, f) {
			refusal.Fields = append(refusal.Fields, wire.Field{Name: f.Name})
		}
	}
	refusal.Whole = p.Exists != wire.Updates || slices.ContainsFunc(refusal.Fields, patch.IsVersion)
	if rule != "" && refusal.Fields != nil {
		refusal.Violation = new(Forbidden(p.Key, rule))
	}
	r.checker.refuse(refusal)
}

// wouldChange reports whether a field of an entry differs from the document's. c may be nil.
func (r *roleCheck) wouldChange(c *document.Component, f wire.Field) bool {
	if f.Delta != nil {
		return true
	}
	if patch.IsVersion(f) && string(f.Value) == "null" { // it asks for no migration
		return false
	}
	return !r.may.doc.Value(c, f.Name).EqualInJS(f.Value)
}

// rejectFields refuses some fields of an update, or all of any other entry that has such fields. It reports
// whether the rest of the entry stays.
func (r *roleCheck) rejectFields(p *wire.ComponentPatch, c *document.Component, fields []wire.Field, rule string) (stays bool) {
	if fields == nil {
		return true
	}
	r.checker.report(Forbidden(p.Key, rule))
	if p.Exists != wire.Updates {
		r.reject(*p, c, "")
		return false
	}
	r.reject(wire.ComponentPatch{Key: p.Key, Fields: fields}, c, "")
	var refused map[string]bool
	for _, f := range fields {
		refused = patch.With(refused, f.Name)
	}
	p.Fields = slices.DeleteFunc(slices.Clone(p.Fields), func(f wire.Field) bool { return refused[string(f.Name)] })
	return true
}

// clearDangling writes null for each link by which an entry follows an entity whose creation is refused. Clients
// would disagree about such a link, and correct each other's arrows without end.
func (r *roleCheck) clearDangling(p *wire.ComponentPatch) {
	for i := range r.may.rules.Follows {
		link := &r.may.rules.Follows[i]
		if f := patch.FieldIn(p.Fields, link.Quoted); f != nil && link.In(p.Key) && r.rejectedCreates[patch.EntityIn(string(f.Value))] {
			p.Fields = slices.Clone(p.Fields)
			patch.FieldIn(p.Fields, link.Quoted).Value = []byte("null")
			r.checker.refuse(Refusal{Key: p.Key, Fields: []wire.Field{{Name: link.Quoted}}})
		}
	}
}
