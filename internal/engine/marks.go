package engine

import (
	"bytes"
	"maps"
	"slices"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/resync"
	"github.com/weftsync/weft/room/protocol"
)

// A room that loses an entity loses its author too, and a role may allow the author more than other users. So the author's
// clients are sent a mark: the deletion of the component ENTITY/weft:own, which never exists. A client shows no such deletion,
// but keeps it, and includes it in its answer to a resync. No client learns who has made the other entities.

const (
	markSuffix = `/weft:own"`
	// maxMissedMarks bounds the marks for a reconnect. The newest entities are marked, because a room loses those first.
	maxMissedMarks = 2000
)

// needsMarks reports whether a role depends on authors.
func (l *Limits) needsMarks() bool { return l.hasRoles() && l.has(withMarks) && l.rules.UsesAuthors() }

// getsMarks reports whether a session is a page that has caught up.
func (x *session) getsMarks() bool { return x.subject != "" && !x.silent && !IsBackend(x.id) }

// sendNewMarks sends the marks for the authors that the event has assigned. The marks follow the writer's ack, since
// they advance a client's timestamp.
func (s *State) sendNewMarks() {
	marks := map[string]document.Parts{}
	for _, authors := range s.assigned {
		for _, entity := range patch.SortedKeys(authors) {
			if author := authors[entity]; author == s.doc.Authors()[entity] {
				marks[author.Value()] = append(marks[author.Value()], document.Missing(entity+markSuffix))
			}
		}
	}
	for _, x := range s.roster.sortedIf(func(x *session) bool { return marks[x.subject] != nil && x.getsMarks() }) {
		x.sendParts(marks[x.subject])
	}
}

// sendMissedMarks sends the marks for the subject's entities that have changed after a timestamp.
func (x *session) sendMissedMarks(since float64) {
	author := document.AuthorNamed(x.subject)
	if !x.room.limits.needsMarks() || !x.getsMarks() || author == document.NoAuthor || x.InlineDiffsLeft() < 0 {
		return
	}
	var marks document.Parts
	marked := map[string]bool{}
	for c := range x.room.doc.Components().OnPagesAfter(since) {
		if c.Author() != author || !c.WrittenAfter(int64(since)) {
			continue
		}
		if entity := patch.GroupOf(c.Key); !marked[entity] {
			marked[entity], marks = true, append(marks, document.Missing(entity+markSuffix))
		}
	}
	x.sendParts(marks[max(0, len(marks)-maxMissedMarks):])
}

// takeMarks removes the marks from a client's patches, and returns their entities. Any message may have marks, because
// a client repeats an unacknowledged answer as an edit.
func takeMarks(l *protocol.List) (entities map[string]bool) {
	isMark := func(key []byte) bool { return bytes.HasSuffix(key, []byte(markSuffix)) }
	hasMark := func(entries protocol.ComponentPatches) bool {
		return slices.ContainsFunc(entries, func(p protocol.ComponentPatch) bool { return isMark(p.Key) })
	}
	if !slices.ContainsFunc(l.Patches, hasMark) {
		return nil
	}
	entities = map[string]bool{}
	for _, p := range patch.TakeOut(l, isMark) {
		patch.WithEntity(entities, string(p.Key))
	}
	return entities
}

// reclaim makes the writer of an answer the author of the entities that it has marked. The entities that are back already get
// their author in a change of its own, so that the writer's role covers them in the rest of the answer. lost and edits are that rest.
func (w *write) reclaim(lost, edits *write) {
	missing, resent := resync.Claimed(w.room.doc, w.marked, w.author, w.room.now)
	if len(missing) > 0 {
		lost.authors, edits.authors = missing, maps.Clone(missing)
	}
	if len(resent) > 0 {
		change := w.merged(nil)
		change.authors, change.Document = resent, protocol.List{Patches: []protocol.ComponentPatches{nil}, Raw: []byte("[{}]")}
		change.commit()
	}
}
