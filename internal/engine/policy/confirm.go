package policy

import (
	"cmp"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/old"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/wire"
)

// Confirmer says which of the room's values a session may confirm. A client confirms a value if its answer to a resync has
// the same value. The room then takes no lost value for that field from other clients, so confirming needs the right to write.
type Confirmer struct {
	may     permissions
	claimed document.Authors // the authors of entities that the document has lost
}

// NewConfirmer returns the confirmer for a subject in a role. claimed has the entities that the answer makes the
// subject's.
func NewConfirmer(d *document.Document, r *rules.Logged, role *rules.Role, subject string, claimed document.Authors, edition old.Edition) *Confirmer {
	w := &Confirmer{claimed: claimed}
	w.may.reset(d, r, &Write{Role: role, Subject: subject, Old: edition})
	return w
}

// MayConfirm reports whether the session may change a field. If the component is deleted, it reports whether the session may delete it.
func (w *Confirmer) MayConfirm(key, field []byte) bool {
	a := &w.may
	c := a.doc.Live(key)
	entity, author := a.entity(key, c)
	author = cmp.Or(author, w.claimed[entity])
	takenAlong := c == nil && a.takesAlong(author) && !a.exists(entity)
	if !a.role.Writes(key) && !takenAlong || a.isLocked(entity) {
		return false
	}
	if c == nil {
		return a.inScope(a.role.DeleteOf(key), author)
	}
	if a.inScope(a.role.ChangeOf(key), author) {
		return true
	}
	f := wire.Field{Name: field}
	if !a.follows(entity, key) || patch.IsExists(f) || patch.IsVersion(f) {
		return false
	}
	stored := cmp.Or(a.doc.Value(c, field).Raw(), someNumbers)
	return a.rules.IsGeometry(key, field, []byte(stored))
}
