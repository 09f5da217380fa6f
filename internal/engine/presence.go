package engine

import (
	"bytes"
	"slices"
	"strings"

	"github.com/weftsync/weft/room/protocol"
)

// Presence belongs to a client, not a session, and is removed when the client's last session
// leaves. A key announced by only one of several sessions is removed with that session. A key
// belongs to the client that created it until that client deletes it or leaves; patches to it from
// other clients are ignored, and their senders are told its actual state.

// client is the state shared by all sessions with the same clientId.
type client struct {
	id       string
	quoted   []byte // as JSON
	sessions []*session
	presence *Document // nil until first announced
}

// enter adds a session to its client, which may be new.
func (s *State) enter(id, clientID string, grant Grant) *session {
	c := s.clients[clientID]
	if c == nil {
		c = &client{id: clientID, quoted: protocol.AppendQuoted(nil, clientID)}
		s.clients[clientID] = c
	}
	x := &session{client: c, grant: granted{grant.Permission, grant.Metadata, grant.Role}}
	if len(c.sessions) > 0 {
		x.keys = map[string]bool{}
		if first := c.sessions[0]; first.keys == nil {
			first.keys = map[string]bool{}
			for component := range c.announced() {
				first.keys[component.key] = true
			}
		}
	}
	c.sessions = append(c.sessions, x)
	s.sessions[id] = x
	if IsHidden(id) {
		s.hidden++
	}
	if looksOn(id, x.grant) {
		s.onlookers = append(s.onlookers, id)
	}
	return x
}

// announced yields what the client has announced and not deleted.
func (c *client) announced() func(yield func(*component) bool) {
	return func(yield func(*component) bool) {
		if c.presence == nil {
			return
		}
		for _, p := range c.presence.pages {
			for _, component := range p.components {
				if component.kind == live && !yield(component) {
					return
				}
			}
		}
	}
}

// leave removes a session and any presence that only it announced.
func (s *State) leave(id string, x *session) {
	delete(s.sessions, id)
	if IsHidden(id) {
		s.hidden--
		s.onlookers = slices.DeleteFunc(s.onlookers, func(other string) bool { return other == id })
	}
	if x.holds != nil {
		s.holdsSize -= x.holds.size
	}
	c := x.client
	c.sessions = slices.DeleteFunc(c.sessions, func(other *session) bool { return other == x })
	if len(c.sessions) == 0 {
		delete(s.clients, c.id)
		s.farewell(c)
	}
	if c.presence != nil {
		s.goodbye(c, x)
	}
	s.broadcastCount(id)
}

// goodbye deletes a departing session's presence.
func (s *State) goodbye(c *client, x *session) {
	s.greets = nil
	var gone protocol.ComponentPatches
	if len(c.sessions) == 0 {
		s.present = slices.DeleteFunc(s.present, func(other *client) bool { return other == c })
		s.presenceSize -= c.presence.memory
		for _, p := range c.presence.pages {
			for _, component := range p.components {
				if maker := s.makers[component.key]; maker == nil || maker == c {
					delete(s.makers, component.key)
					gone = append(gone, deletion(component.key))
				}
			}
		}
	} else {
		for component := range c.announced() {
			if x.keys[component.key] && !slices.ContainsFunc(c.sessions, func(other *session) bool { return other.keys[component.key] }) {
				delete(s.makers, component.key)
				gone = append(gone, deletion(component.key))
			}
		}
		if len(c.sessions) == 1 {
			c.sessions[0].keys = nil
		}
	}
	if len(gone) == 0 {
		return
	}
	b := append(protocol.BeginPatch(c.quoted, c.presence.size), `,"ephemeralPatches":`...)
	s.broadcast("", protocol.Seal(append(appendPatches(b, listOf(gone).Patches, true), '}')))
	if len(c.sessions) > 0 {
		s.presenceSize -= c.presence.memory
		c.presence.apply(gone, 0)
		s.presenceSize += c.presence.memory
	}
}

var deleted = []protocol.Field{{Name: []byte(existsName), Value: []byte("false")}}

// shared reports whether key is a singleton, which all clients share.
func shared(key string) bool { return strings.HasPrefix(key, singletonPrefix) }

// foreignPresence returns the other clients' components that l tries to change, without duplicates.
func (s *State) foreignPresence(c *client, l *protocol.List) (list []*component) {
	var seen map[*component]bool
	for _, p := range entries(l) {
		maker := s.makers[string(p.Key)]
		if maker == nil || maker == c {
			continue
		}
		if actual := maker.presence.liveComponent(p.Key); actual != nil && !seen[actual] {
			if seen == nil {
				seen = map[*component]bool{}
			}
			seen[actual] = true
			list = append(list, actual)
		}
	}
	return list
}

// withoutForeign removes changes to other clients' keys from l. It returns l's text, or nil if l
// has no patches.
func (s *State) withoutForeign(c *client, l *protocol.List) []byte {
	foreign := func(p protocol.ComponentPatch) bool {
		maker := s.makers[string(p.Key)]
		return maker != nil && maker != c
	}
	if slices.ContainsFunc(l.Patches, func(p protocol.ComponentPatches) bool { return slices.ContainsFunc(p, foreign) }) {
		omit(l, foreign)
	}
	return l.RawOrNil()
}

// announced records which client and session announced the keys in l, and clears that for deleted
// keys.
func (s *State) announced(x *session, l *protocol.List) {
	s.greets = nil
	for _, p := range entries(l) {
		at, known := x.client.presence.index[string(p.Key)]
		if !known {
			continue
		}
		component := x.client.presence.at(at)
		if component.kind != live {
			if s.makers[component.key] == x.client {
				delete(s.makers, component.key)
			}
			for _, other := range x.client.sessions {
				delete(other.keys, component.key)
			}
			continue
		}
		if s.makers[component.key] == nil && !shared(component.key) {
			s.makers[component.key] = x.client
		}
		if x.keys != nil {
			x.keys[component.key] = true
		}
	}
}

// greeting returns the message that gives a joining client the presence of all other clients, or
// nil if there is none. It is built once and shared by all clients with no presence of their own.
// If two clients announced the same singleton, the later client wins.
func (s *State) greeting(to *client) *Diff {
	if to.presence == nil && s.greets != nil {
		return s.greets
	}
	var shown []*component
	var seen map[string]bool // keys that several clients may hold
	for _, c := range slices.Backward(s.present) {
		if c == to {
			continue
		}
		for _, p := range c.presence.pages {
			for _, component := range p.components {
				if maker := s.makers[component.key]; maker == nil {
					if seen[component.key] {
						continue
					}
					if seen == nil {
						seen = make(map[string]bool)
					}
					seen[component.key] = true
				} else if maker != c {
					continue // another client has recreated it
				}
				shown = append(shown, component)
			}
		}
	}
	if shown == nil {
		return nil
	}
	d := s.presenceDiff(shown)
	if to.presence == nil {
		s.greets = d
	}
	return d
}

// presenceDiff returns a message with the given components of the clients' presence.
func (s *State) presenceDiff(components []*component) *Diff {
	d := newCorrection(components, noTimestamp)
	if d.Size() > smallDocument {
		for _, c := range s.present {
			c.presence.epoch++ // the diff's data must not be changed in place
		}
	}
	return d
}

// othersPresence returns the greeting again, for a reconnecting client. It returns nil if the
// greeting is large: the client already received it on joining, along with every change since.
func (s *State) othersPresence(but *client) *Diff {
	if s.presenceSize > smallDocument {
		return nil
	}
	return s.greeting(but)
}

// greeted returns a greeting's presence as a JSON object.
func (d *Diff) greeted() []byte {
	if d == nil {
		return nil
	}
	text := d.Frame().Text()
	return text[bytes.IndexByte(text, '[')+1 : len(text)-len("]}")]
}
