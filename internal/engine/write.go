package engine

import (
	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/policy"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/wire"
)

// write is an attempt to change a room. Its owner calls [write.check] and then [write.commit].
type write struct {
	patch.Write
	room *State
	kind policy.Kind

	// These are for a client's write.
	session *session
	role    *rules.Role     // nil unless the session's role restricts it
	size    int             // of the document patches as they arrived, in bytes
	marked  map[string]bool // the entities that the client calls its own; see marks.go

	// These are for the server's write.
	client   string                // the client id that the broadcast shows
	restores bool                  // it puts back earlier work, so violations are removed and do not fail it
	repairs  bool                  // it repairs the room, and may delete a singleton to remove a field
	removals wire.ComponentPatches // unchecked deletions to apply first, so that recovered components lose fields

	author  string           // of the entities that it creates, or empty
	authors document.Authors // authors from an earlier state, which replace the room's authors

	// These are results.
	refusal        *wire.Close // unless it is nil, nothing is applied, and the session is closed or the request fails
	violations     []rules.Violation
	voidDeletions  document.Parts // the refused deletions of components that the room lacks
	excessEntities int            // the number of new entities that were left out
	clearedLinks   wire.ComponentPatches
}

// init makes w the write of a client's message, and looks up the session's role. Under roles, a writer without a
// role only reads.
func (w *write) init(x *session, m *wire.Message) {
	s := x.room
	*w = write{}
	w.Message, w.ReadOnly, w.room, w.session, w.size, w.author = m, !x.MayWrite(), s, x, len(m.Document.Raw), x.subject
	if !s.limits.old.LacksMarks() {
		w.takeMarks()
	}
	if w.ReadOnly || !s.limits.hasRoles() || IsBackend(x.id) {
		return
	}
	switch set, role := s.limits.rules, s.limits.rules.Role(x.grant.Role); {
	case role == rules.Reader && !set.Report:
		if w.ReadOnly = true; !patch.AnswersResync(m) {
			for _, p := range patch.Entries(&m.Document) {
				s.violations = append(s.violations, policy.Forbidden(p.Key, rules.ByRole))
			}
		}
	case !set.IsUnrestricted(role):
		w.role = role
	}
}

// isRestricted reports whether the writer's role forbids something, and is enforced.
func (w *write) isRestricted() bool { return w.role != nil && !w.room.limits.rules.Report }
