package engine

import (
	"slices"
	"strings"

	"github.com/weftsync/weft/internal/rules"
	"github.com/weftsync/weft/room/protocol"
)

// Under rules with roles, a page's write loses what its role forbids; [warrant] decides that. Creations and
// deletions are refused for a whole entity, changes for a component, and a single field if only that runs
// into a lock.

// AgentMark ends the id of a session through which a backend shows presence.
const AgentMark = ".presence"

// IsBackend reports whether a session is a backend's, which roles do not bind.
func IsBackend(session string) bool {
	return IsHidden(session) || strings.HasSuffix(session, AgentMark)
}

// hasRoles reports whether events are checked against roles.
func (l *Limits) hasRoles() bool { return l.rules != nil && l.rules.Roles != nil && l.has(edition3) }

// takeRole notes what the page behind a write may do. A writer without a role only reads.
func (s *State) takeRole(w *write) {
	w.reads, w.author = w.by.grant.Permission != ReadWrite, w.by.subject
	if w.reads || !w.limits.hasRoles() || IsBackend(w.id) {
		return
	}
	switch set, role := w.limits.rules, w.limits.rules.Role(w.by.grant.Role); {
	case role == rules.Reader && !set.Report:
		w.reads = true
		for _, p := range entries(&w.Document) {
			if !answersResync(w.Message) {
				s.violations = append(s.violations, forbidden(p.Key, rules.ByRole))
			}
		}
	case !set.Frees(role):
		w.role = role
	}
}

func forbidden(key []byte, rule string) rules.Violation {
	return rules.NewViolation(string(key), "", rule, "may not be written by this session")
}

// keepPresenceApart leaves out presence that has a key of the document. Pages would show it as a change. A
// schema refuses that earlier, but only for the components that it has.
func (s *State) keepPresenceApart(w *write) {
	if !w.limits.hasRoles() {
		return
	}
	intrudes := func(p protocol.ComponentPatch) bool { return s.doc.known(p.Key) != nil }
	before := len(w.found)
	for _, p := range entries(&w.Presence) {
		if intrudes(*p) {
			w.found = append(w.found, rules.NewViolation(string(p.Key), "", rules.Place, "belongs in the document, not in presence"))
		}
	}
	if len(w.found) > before && w.mends() {
		omit(&w.Presence, intrudes)
	}
}

// roleRefusals collects what a role takes out of a write.
type roleRefusals struct {
	*warrant
	state          *State
	w              *write
	unborn, spared map[string]bool // the entities that may not be created, and deleted
	created        map[string]bool // the keys that earlier patches of the list create
	changed        bool
}

// obeyRole leaves out what the writer's role forbids.
func (s *State) obeyRole(w *write) {
	if w.role == nil || len(w.Document.Patches) == 0 {
		return
	}
	r := roleRefusals{warrant: s.warrantOf(w), state: s, w: w}
	r.judgeEntities()
	patches := w.Document.Patches
	for n, patch := range patches {
		var kept protocol.ComponentPatches // nil while it would be the same
		for i, p := range patch {
			stays, before := r.judge(&p), len(patch[i].Fields)
			if kept == nil && (!stays || len(p.Fields) != before || r.unborn != nil) {
				kept = append(make(protocol.ComponentPatches, 0, len(patch)), patch[:i]...)
			}
			if stays && kept != nil {
				kept = append(kept, p)
			}
		}
		if kept != nil && w.mends() {
			patches[n], r.changed = kept, true
		}
	}
	if r.changed {
		w.Document.Patches = slices.DeleteFunc(patches, func(p protocol.ComponentPatches) bool { return len(p) == 0 })
		w.Document.Raw = encodePatches(w.Document.Patches)
	}
}

// judgeEntities judges the creations and deletions.
func (r *roleRefusals) judgeEntities() {
	for _, p := range entries(&r.w.Document) {
		if p.Exists == protocol.Updates {
			continue
		}
		entity, ok := entityOf(string(p.Key))
		switch c := r.doc.liveComponent(p.Key); {
		case !ok:
		case p.Exists == protocol.Creates && !r.lives(entity):
			r.refuseEntity(&r.unborn, entity, p, r.creation(entity, p))
		case p.Exists == protocol.Deletes && c != nil:
			r.refuseEntity(&r.spared, entity, p, r.deletion(entity, c))
		}
	}
}

func (r *roleRefusals) refuseEntity(set *map[string]bool, entity string, p *protocol.ComponentPatch, rule string) {
	if rule != "" && !(*set)[entity] {
		*set, r.w.found = with(*set, []byte(entity)), append(r.w.found, forbidden(p.Key, rule))
	}
}

// judge reports whether an entry stays. It may give the entry other fields, and leaves the old ones as they are.
func (r *roleRefusals) judge(p *protocol.ComponentPatch) (stays bool) {
	c := r.doc.liveComponent(p.Key)
	entity, _ := r.entity(p.Key, c)
	isNew := c == nil && r.created[string(p.Key)]
	switch {
	case r.unborn[entity], p.Exists == protocol.Deletes && c != nil && r.spared[entity]:
		r.refuse(p, c)
		return false
	case p.Exists == protocol.Deletes && c == nil && !isNew:
		// The room may have lost the component, and a tombstone would keep it from coming back.
		if stays = r.role.Writes(p.Key) && r.reaches(r.role.Delete, r.doc.indexAuthors()[entity]); !stays {
			r.distrust(p)
		}
		return stays
	case p.Exists == protocol.Deletes && (entity != "" || isNew):
		return true
	case p.Exists == protocol.Updates && c == nil && !isNew:
		return false // the room ignores it, but other pages might not
	case c == nil && entity != "" && !r.lives(entity): // a part of a creation
	default:
		if rule := r.change(p.Key, c); rule != "" {
			if !r.state.insists(r.w, p) && r.refuse(p, c) {
				r.w.found = append(r.w.found, forbidden(p.Key, rule))
			}
			return false
		}
	}
	if locked := r.lockedFields(p, c); locked != nil {
		r.w.found = append(r.w.found, forbidden(p.Key, rules.ByLock))
		if p.Exists != protocol.Updates {
			r.refuse(p, c)
			return false
		}
		r.refuse(&protocol.ComponentPatch{Key: p.Key, Fields: locked}, c)
		p.Fields = slices.DeleteFunc(slices.Clone(p.Fields), func(f protocol.Field) bool { return fieldIn(locked, f.Name) != nil })
	}
	if r.clearUnborn(p); p.Exists == protocol.Creates && len(r.w.Document.Patches) > 1 {
		r.created = with(r.created, p.Key)
	}
	return len(p.Fields) > 0 || p.Exists != protocol.Updates
}

// refuse has the page corrected, and reports whether the entry would have changed anything. Idle pages write
// what the room has already, and must not be answered.
func (r *roleRefusals) refuse(p *protocol.ComponentPatch, c *component) (differs bool) {
	var wrong []protocol.Field
	for _, f := range p.Fields {
		if f.IsDelta || !r.doc.valueIn(c, f.Name).looksLike(f.Value) && !(isVersion(f) && string(f.Value) == "null") {
			wrong = append(wrong, protocol.Field{Name: f.Name})
		}
	}
	switch {
	case !r.w.mends():
	case p.Exists == protocol.Updates && !slices.ContainsFunc(wrong, isVersion):
		r.w.dropped = appendUpdate(r.w.dropped, p.Key, wrong)
	default:
		r.w.askWhole(protocol.ComponentPatches{{Key: p.Key}})
	}
	r.distrust(p)
	return wrong != nil
}

// distrust keeps a refused entry from coming back as a part of the page's answer to a resync.
func (r *roleRefusals) distrust(p *protocol.ComponentPatch) {
	if back := &r.w.by.back; back.resync != nil && r.w.mends() {
		back.resync = back.resync.withOwn(p)
	}
}

// clearUnborn clears the references that follow an entity whose creation is refused; unbind.go says why.
func (r *roleRefusals) clearUnborn(p *protocol.ComponentPatch) {
	for i := range r.rules.Follows {
		spot := &r.rules.Follows[i]
		if f := fieldIn(p.Fields, spot.Quoted); r.unborn != nil && r.w.mends() && f != nil && spot.In(p.Key) && r.unborn[entityIn(string(f.Value))] {
			p.Fields = slices.Clone(p.Fields)
			fieldIn(p.Fields, spot.Quoted).Value = []byte("null")
			r.w.dropped = appendUpdate(r.w.dropped, p.Key, []protocol.Field{{Name: spot.Quoted}})
		}
	}
}

// fieldIn returns the last field with a name, which is the one that counts, or nil.
func fieldIn(fields []protocol.Field, name []byte) *protocol.Field {
	for i := range slices.Backward(fields) {
		if string(fields[i].Name) == string(name) {
			return &fields[i]
		}
	}
	return nil
}
