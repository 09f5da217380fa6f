package policy

import (
	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/old"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/wire"
)

// permissions says what a role lets one writer do. It reads the document as it is before the write, so that no part
// of a write can unlock another part. Its methods that begin with "forbids" return the name of the broken rule, or "".
type permissions struct {
	doc     *document.Document
	rules   *rules.Logged
	role    *rules.Role
	locks   []rules.Lock // the locks that bind the role
	subject string       // the writer

	old old.Edition
	// editsLostState means that the write changes components which the room has lost. A field that the document lacks may
	// then have had any value.
	editsLostState bool

	entities  *document.EntityIndex // nil until it is needed
	keyBuffer []byte                // reused to build keys
}

// reset prepares the permissions for the writer of w. r may be nil.
func (a *permissions) reset(d *document.Document, r *rules.Logged, w *Write) {
	*a = permissions{
		doc:            d,
		rules:          r,
		role:           w.Role,
		subject:        w.Subject,
		old:            w.Old,
		editsLostState: w.Kind == EditOfLost,
		keyBuffer:      a.keyBuffer,
	}
	if r != nil && !w.Role.Unlock {
		a.locks = r.Locks
	}
}

// entity returns the entity of a key and its author. c is the key's component, or nil. The entity is "" for a
// singleton, which has no author.
func (a *permissions) entity(key []byte, c *document.Component) (entity string, author document.Author) {
	if c != nil {
		if entity, ok := patch.EntityOf(c.Key); ok {
			return entity, c.Author()
		}
	} else if entity, ok := patch.EntityOf(string(key)); ok {
		return entity, a.doc.Authors()[entity]
	}
	return "", document.NoAuthor
}

// exists reports whether the document has any component of an entity.
func (a *permissions) exists(entity string) bool { return a.count(entity) > 0 }

// count returns the number of an entity's components.
func (a *permissions) count(entity string) int {
	if a.entities == nil {
		a.entities = a.doc.Entities()
	}
	return a.entities.Components(entity)
}

// inScope reports whether a scope (all, own or none) includes the entities of an author.
func (a *permissions) inScope(scope rules.Scope, author document.Author) bool {
	if scope == rules.Own {
		return author != document.NoAuthor && author.Value() == a.subject
	}
	return scope == rules.All
}

// forbidsCreation checks an entry for an entity that does not exist. A deleted entity keeps its author, so creating
// it again must not be a way to write in another person's name.
func (a *permissions) forbidsCreation(entity string, p *wire.ComponentPatch) string {
	author, existed := a.doc.Authors()[entity]
	wasAnothers := existed && !a.inScope(rules.Own, author)
	switch {
	case !a.role.Create, !a.role.Writes(p.Key):
		return rules.ByRole
	case wasAnothers && a.role.ChangeOf(p.Key) != rules.All:
		return rules.ByRole
	case a.lockedFields(p, nil) != nil:
		return rules.ByLock
	}
	return ""
}

// forbidsDeletion checks the removal of a component. Every component needs the right to delete, or else a writer
// could take an entity apart piece by piece. takenAlong means that the writer deletes all of its own entity.
func (a *permissions) forbidsDeletion(entity string, c *document.Component, takenAlong bool) string {
	switch key := []byte(c.Key); {
	case !a.role.Writes(key) && !takenAlong, !a.inScope(a.role.DeleteOf(key), c.Author()):
		return rules.ByRole
	case a.isLocked(entity), a.lockedFields(&wire.ComponentPatch{Key: key, Exists: wire.Deletes}, c) != nil:
		return rules.ByLock
	}
	return ""
}

// forbidsChange checks a write to a singleton, or to an entity that exists. c is nil if the write adds the component.
func (a *permissions) forbidsChange(key []byte, c *document.Component) string {
	entity, author := a.entity(key, c)
	canBeMove := c != nil || a.old.HasLooseRoles() // adding a component is more than a move
	switch {
	case !a.role.Writes(key):
		return rules.ByRole
	case a.inScope(a.role.ChangeOf(key), author):
	case !canBeMove || !a.follows(entity, key):
		return rules.ByRole
	}
	if a.isLocked(entity) {
		return rules.ByLock
	}
	return ""
}

// value returns the JSON of an entity's field, or "" if it has none.
func (a *permissions) value(entity string, field *rules.FieldRef) string {
	if entity == "" {
		return ""
	}
	return a.doc.Value(a.component(entity, field.Suffix), field.Quoted).Raw()
}

// component returns the component whose key is an entity and a suffix, or nil.
func (a *permissions) component(entity, suffix string) *document.Component {
	a.keyBuffer = append(a.keyBuffer[:0], entity...)
	a.keyBuffer = append(a.keyBuffer, suffix...)
	return a.doc.Live(a.keyBuffer)
}
