package engine

import (
	"cmp"
	"slices"
	"strings"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/wire"
)

// roster is the sessions of a room.
type roster struct {
	sessions  map[string]*session
	clients   map[string]*client
	hidden    int // the number of hidden sessions; see [IsHidden]
	observers observers
}

// client is the state shared by all sessions with the same clientId.
type client struct {
	id       string
	quoted   []byte // as JSON
	sessions []*session
	presence *document.Document // nil until first announced
}

// visible is the number of sessions that clients see.
func (r *roster) visible() int { return len(r.sessions) - r.hidden }

// sorted returns the sessions by id, so that effects have the same order in every replay.
func (r *roster) sorted() []*session { return r.sortedIf(func(*session) bool { return true }) }

func (r *roster) sortedIf(matches func(*session) bool) (list []*session) {
	for _, x := range r.sessions {
		if matches(x) {
			list = append(list, x)
		}
	}
	slices.SortFunc(list, func(a, b *session) int { return strings.Compare(a.id, b.id) })
	return list
}

// kick closes the sessions that match.
func (r *roster) kick(matches func(*session) bool, why wire.Close) {
	for _, x := range r.sortedIf(matches) {
		x.cause = CauseKicked
		x.close(why)
	}
}

func (s *State) join(e *Event) {
	if len(s.roster.sessions) >= s.limits.MaxSessions {
		s.out.Close(e.Session, wire.CloseRoomFull)
		return
	}
	subject := AuthorOf(e.Grant)
	if why := Bars(s, e.Client, s.moderated(subject), e.Now); why != nil {
		s.out.Close(e.Session, *why)
		return
	}
	x := s.addSession(e.Session, e.Client, e.Grant)
	if !s.limits.old.LacksHistory() {
		x.subject = subject
	}
	x.awaitsFirstMessage = !s.limits.old.MixesWorkarounds()
	s.applyMeasures(x)
	if d := s.presence.ofOthers(x.client); d != nil {
		s.out.SendDiff(x.id, d)
	}
	s.broadcastCount(x)
	s.roster.announceJoin(&s.out, x)
}

// addSession adds a session to its client, which may be new. It sends nothing.
func (s *State) addSession(id, clientID string, grant Grant) *session {
	r := &s.roster
	c := r.clients[clientID]
	if c == nil {
		c = &client{id: clientID, quoted: wire.AppendQuoted(nil, clientID)}
		r.clients[clientID] = c
	}
	own := rights{grant.Permission, grant.Role}
	x := &session{id: id, room: s, client: c, grant: granted{own, grant.Metadata}, own: own}
	x.view = s.views.Join(x, !IsHidden(id))
	c.addSession(x)
	if r.sessions[id] = x; IsHidden(id) {
		r.hidden++
	}
	if x.observes() {
		r.observers = append(r.observers, x)
	}
	return x
}

func (s *State) leave(x *session) {
	r, c, leaves := &s.roster, x.client, func(other *session) bool { return other == x }
	if delete(r.sessions, x.id); IsHidden(x.id) {
		r.hidden, r.observers = r.hidden-1, slices.DeleteFunc(r.observers, leaves)
	}
	x.view.Leave()
	if c.sessions = slices.DeleteFunc(c.sessions, leaves); len(c.sessions) == 0 {
		delete(r.clients, c.id)
		r.observers.sendLeft(&s.out, c)
	} else {
		s.selections.flag(c) // its presence may name the role of the session that has left
	}
	s.broadcastPresence(x, s.presence.remove(x), "")
	s.broadcastCount(x)
}

// regrant changes a session's own grant. The measures about its subject, which may be new, take precedence.
func (s *State) regrant(x *session, g *Grant) {
	s.selections.flag(x.client)
	x.own.Permission, x.subject = g.Permission, cmp.Or(g.Subject, x.subject)
	if g.Role != SameRole {
		x.own.Role = g.Role
	}
	x.setMeasure(x.measure) // first, so that [Regranted] lists only the effect of another measure
	s.applyMeasures(x)
	x.sendSessionInfo()
	if g.Metadata != nil {
		if x.grant.Metadata = g.Metadata; len(g.Metadata) == 0 {
			x.grant.Metadata = nil
		}
		s.roster.observers.sendJoined(&s.out, x)
	}
}

// broadcastCount broadcasts the session count after a session joins or leaves, unless that session is
// hidden.
func (s *State) broadcastCount(x *session) {
	if !IsHidden(x.id) {
		s.out.Broadcast("", wire.ClientCount(s.roster.visible()))
	}
}
