package engine

import (
	"bytes"
	"slices"
	"strings"

	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/policy"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/wire"
)

// A selection is presence on an entity of the document. The editor marks a selected shape with such presence, and then
// lets nobody else select the shape. So a session may select only entities that it may change. Its own page is never
// told that a selection was dropped, and goes on reporting it, which package clientview needs.

// selectionReview says whose selections must be checked again. An extra review changes nothing, so no checkpoint has
// this state.
type selectionReview struct {
	current bool // only the flagged clients can have lost a right since the last review
	flagged []*client
	rules   []byte // of the last review
}

func (r *selectionReview) flag(c *client) {
	if !slices.Contains(r.flagged, c) {
		r.flagged = append(r.flagged, c)
	}
}

// flagAffectedSelections flags the clients that may have lost the right to a selection through a committed write. It
// looks only at the write's own entities.
func (w *write) flagAffectedSelections() {
	s := w.room
	if w.authors != nil {
		s.selections.current = false
	}
	for _, p := range patch.Entries(&w.Document) {
		if affected := policy.AffectsSelections(s.limits.rules, p); affected.Others {
			s.selections.current = false
		} else if affected.Own && s.selections.current {
			s.flagSelectorsOf(p.Key)
		}
	}
}

// flagSelectorsOf flags the clients that have selected a key's entity without the right to do so.
func (s *State) flagSelectorsOf(key []byte) {
	for _, owned := range s.presence.ownersByEntity[string(key[:max(0, bytes.IndexByte(key, '/'))])] {
		for _, x := range owned.client.sessions {
			if sel, limited := x.selector(); limited && !policy.MaySelect(&sel, key) {
				s.selections.flag(owned.client)
			}
		}
	}
}

// selector returns the session's right to select entities. limited is false if it may select them all.
func (x *session) selector() (sel policy.Selector, limited bool) {
	l, role := x.room.limits, rules.Reader
	if x.MayWrite() {
		if !l.hasRoles() || l.rules.Report || IsBackend(x.id) {
			return sel, false
		}
		if role = l.rules.Role(x.grant.Role); l.rules.IsUnrestricted(role) {
			return sel, false
		}
	}
	return policy.NewSelector(x.room.doc, l.rules, role, x.subject), true
}

// dropForbiddenSelections removes the selections that a writer may not have from its presence patches. They count as no
// violation, because the editor lets everybody select every shape.
func (x *session) dropForbiddenSelections(l *wire.List) {
	sel, limited := x.selector()
	if !limited {
		return
	}
	forbidden := func(key []byte) bool { return !policy.MaySelect(&sel, key) }
	for _, p := range patch.Entries(l) {
		if forbidden(p.Key) {
			x.view.KeepSelection(l)
			patch.TakeOut(l, forbidden)
			return
		}
	}
}

// reviewSelections removes the selections to which sessions have lost the right, and updates the roles in their presence.
func (s *State) reviewSelections() {
	text, clients := s.limits.rules.Text(true), s.presence.clients
	if s.selections.current && bytes.Equal(s.selections.rules, text) {
		clients = s.selections.flagged
	}
	s.selections = selectionReview{current: true, rules: text}
	if len(clients) == 0 {
		return
	}
	var affected []*session
	lost := map[*session][]string{}
	for _, c := range clients {
		for _, x := range c.sessions {
			if keys := x.forbiddenSelections(); keys != nil {
				affected, lost[x] = append(affected, x), keys
			}
		}
	}
	slices.SortFunc(affected, func(a, b *session) int { return strings.Compare(a.id, b.id) }) // the same order in every replay
	for _, x := range affected {
		x.view.KeepSelection(new(wire.List))
		s.broadcastPresence(x, s.presence.withdraw(x, lost[x]), x.id)
	}
	s.reviewRoleFields(clients)
}

func (x *session) forbiddenSelections() (keys []string) {
	if sel, limited := x.selector(); limited {
		for key := range x.PresenceKeys() {
			if !policy.MaySelect(&sel, key) {
				keys = append(keys, key)
			}
		}
	}
	return keys
}

// applyReaderDeselections carries out a reader's deletions of the presence that it announced while it could write.
func (x *session) applyReaderDeselections(l *wire.List) {
	s := x.room
	var keys []string
	for _, p := range patch.Entries(l) {
		if p.Exists == wire.Deletes && s.presence.owners[string(p.Key)] == x.client {
			keys = append(keys, string(p.Key))
		}
	}
	slices.Sort(keys)
	s.broadcastPresence(x, s.presence.withdraw(x, slices.Compact(keys)), x.id)
}
