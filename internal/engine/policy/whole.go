package policy

import (
	"cmp"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/wire"
)

// A user's entity may have components that the user's role does not list, such as a tally from the backend. A write that deletes
// the whole entity takes them along. The undo of that deletion brings back only the role's components, since the room cannot
// check the values of the others. So does the resync of an entity that the room has lost.

// removal is what a write does to the components of one entity.
type removal struct {
	deleted     map[string]bool // the keys of the live components that it deletes
	hasWritable bool            // it also deletes one of the role's components, which the room may have lost
	creates     bool            // it also writes a whole component, so the entity stays
}

// takesAlong reports whether the deletion of an author's whole entity may include components that the role does not list.
func (a *permissions) takesAlong(author document.Author) bool {
	return !a.old.LacksComponentRights() && a.role.Delete != "" && a.inScope(rules.Own, author)
}

// isTakenAlong reports whether the write deletes a component that the role does not list together with the writer's whole entity.
func (r *roleCheck) isTakenAlong(key []byte, entity string, author document.Author) bool {
	if r.may.role.Writes(key) || !r.may.takesAlong(author) {
		return false
	}
	if r.removals == nil {
		r.listRemovals()
	}
	found, live := r.removals[entity], r.may.count(entity)
	return !found.creates && len(found.deleted) == live && (found.hasWritable || live == 0)
}

func (r *roleCheck) listRemovals() {
	r.removals = map[string]*removal{}
	for _, p := range patch.Entries(r.list) {
		entity := patch.GroupOf(string(p.Key))
		if r.removals[entity] == nil {
			r.removals[entity] = new(removal)
		}
		switch found := r.removals[entity]; p.Exists {
		case wire.Creates:
			found.creates = true
		case wire.Deletes:
			if r.may.doc.Live(p.Key) != nil {
				found.deleted = patch.With(found.deleted, p.Key)
			}
			found.hasWritable = found.hasWritable || r.may.role.Writes(p.Key)
		}
	}
}

// staysBehind reports whether an entry would bring back a component that the role does not list, with the writer's deleted or
// lost entity.
func (r *roleCheck) staysBehind(entity string, p *wire.ComponentPatch) bool {
	a, w := r.may, &r.checker.write
	if p.Exists != wire.Creates || a.role.Writes(p.Key) || a.exists(entity) {
		return false
	}
	if w.Kind == Resent && !a.old.LacksComponentRights() && a.inScope(rules.Own, cmp.Or(a.doc.Authors()[entity], w.Claimed[entity])) {
		return true
	}
	deleted := a.doc.Get(p.Key)
	return deleted != nil && a.takesAlong(deleted.Author())
}
