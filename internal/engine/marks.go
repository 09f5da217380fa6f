package engine

import (
	"slices"
	"strings"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/wire"
)

// A mark tells a client that an entity is its user's, so that the client can prove that after the room has lost the entity.
//
// For example, Ada creates the entity n1, under a role that may change only its own entities. The room sends her clients
// a mark, which is the deletion of a component that has never existed:
//
//	{"n1/weft:own:HASH": {"_exists": false}}
//
// HASH is made from Ada's subject; see [patch.MarkSuffix]. A client shows nothing for a deleted component, but remembers the
// deletion. Then the node crashes, and the room loses n1 and its author. In the resync, Ada's client sends n1 back, and the
// deletion with it. The room takes the mark out of that answer, and makes Ada the author again.
//
// Only the author's clients get a mark, so no client learns who has made the other entities.

// maxMissedMarks bounds the marks that a client is sent when it reconnects.
const maxMissedMarks = 2000

// needsMarks reports whether any rule depends on authors.
func (l *Limits) needsMarks() bool {
	return l.rules != nil && !l.old.LacksMarks() && l.rules.UsesAuthors()
}

// getsMarks reports whether a session is sent the marks for its subject's new entities.
func (x *session) getsMarks() bool {
	if x.subject == "" || IsBackend(x.id) { // only a user's page keeps marks
		return false
	}
	if x.awaitsFirstMessage { // it gets them when it catches up
		return false
	}
	l := x.room.limits
	// A mark is useless to a session whose answer to a resync the room would refuse.
	return x.MayWrite() && (!l.hasRoles() || l.rules.Report || l.rules.Role(x.grant.Role) != rules.Reader)
}

// getsMissedMarks reports whether a session also gets the marks for older entities, which may be many.
func (x *session) getsMissedMarks() bool {
	l := x.room.limits
	if !l.needsMarks() || !x.getsMarks() {
		return false
	}
	// A role that does not depend on authors needs marks only to keep other users from claiming its entities. Those for new
	// entities suffice, because a room loses its new entities first.
	return len(l.rules.Authors) > 0 || l.rules.Role(x.grant.Role).UsesAuthors()
}

// sendMarks sends the marks for some entities. The message has a client id, because programs treat a patch without a
// client id as a correction.
func (x *session) sendMarks(entities []string) {
	var marks wire.ComponentPatches
	suffix := patch.MarkSuffix(x.subject)
	for _, entity := range entities {
		marks = append(marks, patch.Deletion(entity+suffix))
	}
	if marks != nil {
		x.send(wire.Broadcast([]byte(`"server"`), patch.Encode(patch.NonEmpty(marks)), nil, x.room.doc.Timestamp()))
	}
}

// sendNewMarks sends the marks for the entities that have got an author in this event. The marks follow the writer's ack, since
// they advance a client's timestamp.
func (s *State) sendNewMarks() {
	entities := map[string][]string{} // by author
	for _, entity := range patch.SortedKeys(s.assigned) {
		if author := s.doc.Authors()[entity]; author != document.NoAuthor {
			entities[author.Value()] = append(entities[author.Value()], entity)
		}
	}
	for _, x := range s.roster.sortedIf(func(x *session) bool { return entities[x.subject] != nil && x.getsMarks() }) {
		x.sendMarks(entities[x.subject])
	}
}

// sendMissedMarks sends the marks for the subject's entities that have changed after a timestamp. If there are too many, it
// prefers the entities that exist, and then the newest, because a room loses those first.
func (x *session) sendMissedMarks(since float64) {
	if !x.getsMissedMarks() {
		return
	}
	if x.InlineDiffsLeft() < 0 { // the session has caught up too often, and each time costs a search of the document
		return
	}
	author := document.AuthorNamed(x.subject)
	if author == document.NoAuthor {
		return
	}
	var deleted []string
	var live []string
	for c := range x.room.doc.Components().OnSlabsAfter(since) {
		switch {
		case c.Author() != author || !c.WrittenAfter(int64(since)): // it needs no mark
		case c.IsLive():
			live = append(live, patch.GroupOf(c.Key))
		default:
			deleted = append(deleted, patch.GroupOf(c.Key))
		}
	}
	entities := map[string]bool{}
	for _, entity := range slices.Backward(append(deleted, live...)) {
		entities[entity] = true
		if len(entities) == maxMissedMarks {
			break
		}
	}
	x.sendMarks(patch.SortedKeys(entities))
}

// takeMarks takes all marks out of a client's message, and notes in w.marked the entities that they give to its subject.
// Any message may have marks, because a client repeats an unacknowledged answer as an edit.
func (w *write) takeMarks() {
	patch.TakeMarks(&w.Correct)
	marks := patch.TakeMarks(&w.Document)
	if marks == nil {
		return
	}
	suffix := patch.MarkSuffix(w.author)
	for _, p := range marks {
		if key := string(p.Key); strings.HasSuffix(key, suffix) {
			w.marked = patch.WithEntity(w.marked, key)
		}
	}
}
