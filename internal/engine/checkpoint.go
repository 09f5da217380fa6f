package engine

import (
	"encoding/json"
	"maps"
	"slices"

	"github.com/weftsync/weft/internal/pieces"
	"github.com/weftsync/weft/room/protocol"
)

// SessionState is a session as stored in a checkpoint.
type SessionState struct {
	ID, Client string
	Grant      Grant
	// Presence is the client's merged presence as a JSON object. It is set on one of the client's
	// sessions and nil on the others.
	Presence json.RawMessage
	// Keys lists the presence keys this session has announced, as canonical JSON strings. It is nil
	// if the client has only one session.
	Keys []string
	// ExcessBytes is by how much the session's corrections have exceeded its allowance.
	ExcessBytes int
	// Suppressed means that the session produced no join notice, and so produces no leave notice.
	Suppressed bool
	// Stale means that the session reconnected with deltas for a list that has since been cut. Such
	// deltas are dropped instead of closing it.
	Stale bool
	// Later is the state that the first releases did not have.
	Later LaterState
}

// LaterState is part of a session's state. A checkpoint stores it as JSON, unless the first releases
// must be able to read that checkpoint. Its members are replaced, never changed in place.
type LaterState struct {
	// Subject is the author of the session's edits; see [AuthorOf]. Only a new token changes it.
	Subject string `json:"subject,omitempty"`
	// Role is that of the session's grant, whose stored form has no place for it.
	Role string `json:"role,omitempty"`
	// Holds is set once the room keeps track of what the session holds.
	Holds *Holds `json:"holds,omitempty"`
	// Resync is set while the session owes the answer to a resync.
	Resync *Resync `json:"resync,omitempty"`
	// Whole lists the keys that the session is sent whole after its next patch, as canonical JSON
	// strings; see [returning].
	Whole []string `json:"whole,omitempty"`
	// Void holds hashes of the keys that are dropped from the session's next patch; see [State.dropErased].
	Void []uint64 `json:"void,omitempty"`
	// Predates means that the session's page was last here before the room was erased.
	Predates bool `json:"predates,omitempty"`
	// WholeAll means that there were more keys than Whole has.
	WholeAll bool `json:"wholeAll,omitempty"`
	// Seen and Heard are the room's timestamp and the time after the session's last patch.
	Seen  int64 `json:"seen,omitempty"`
	Heard int64 `json:"heard,omitempty"`
}

// Checkpoint returns the sessions and their presence. Together with a document snapshot, they make
// up the whole state. Clients with presence come first, in the order that decides which wins when
// two have announced the same key.
func (s *State) Checkpoint() []SessionState {
	byClient := map[*client][]string{}
	for _, id := range slices.Sorted(maps.Keys(s.sessions)) {
		c := s.sessions[id].client
		byClient[c] = append(byClient[c], id)
	}
	list := make([]SessionState, 0, len(s.sessions))
	add := func(c *client, presence []byte) {
		for _, id := range byClient[c] {
			x := s.sessions[id].checkpoint()
			x.ID, x.Presence = id, presence
			list = append(list, x)
			presence = nil
		}
		delete(byClient, c)
	}
	for _, c := range s.present {
		b := []byte{'{'}
		for _, p := range c.presence.pages {
			b, _ = appendStates(b, p.components, len(b) == 1)
		}
		add(c, append(b, '}'))
	}
	for _, id := range slices.Sorted(maps.Keys(s.sessions)) {
		add(s.sessions[id].client, nil)
	}
	return list
}

func (x *session) checkpoint() SessionState {
	kept := SessionState{Client: x.client.id, Grant: x.grant.whole(), ExcessBytes: x.excessBytes, Suppressed: x.suppressed, Stale: x.back.stale}
	kept.Later = LaterState{
		Subject: x.subject, Role: x.grant.Role, Holds: x.holds.checkpoint(),
		Resync: x.back.resync, Whole: x.back.owed, Void: x.back.void, Predates: x.back.predates,
		WholeAll: x.back.owedAll, Seen: x.sight.seen, Heard: x.sight.heard,
	}
	if x.keys != nil {
		kept.Keys = append([]string{}, slices.Sorted(maps.Keys(x.keys))...)
	}
	return kept
}

// RestoreState rebuilds a state from a snapshot and a checkpoint. A nil snapshot means an empty
// document.
func RestoreState(snapshot *Snapshot, sessions []SessionState, limits Limits) *State {
	s := NewState(snapshot, limits)
	parser := protocol.NewParser(s.limits.Limits)
	for _, x := range sessions {
		x.Grant.Role = x.Later.Role
		session := s.enter(x.ID, x.Client, x.Grant)
		session.excessBytes, session.suppressed = x.ExcessBytes, x.Suppressed
		session.subject, session.holds = x.Later.Subject, s.restoreHolds(x.Later.Holds)
		session.back = returning{resync: x.Later.Resync, owed: x.Later.Whole, owedAll: x.Later.WholeAll, void: x.Later.Void, predates: x.Later.Predates, stale: x.Stale}
		session.sight = sight{seen: x.Later.Seen, heard: x.Later.Heard}
		if c := session.client; x.Presence != nil {
			c.presence = restorePresence(parser, x.Presence)
			s.present = append(s.present, c)
			s.presenceSize += c.presence.memory
			for component := range c.announced() {
				if !shared(component.key) {
					s.makers[component.key] = c
				}
			}
		}
		if x.Keys != nil {
			session.keys = make(map[string]bool, len(x.Keys))
			for _, key := range x.Keys {
				session.keys[key] = true
			}
		}
	}
	return s
}

// restorePresence parses merged presence the way it arrived, as a patch. A component without
// _exists is treated as existing.
func restorePresence(parser *protocol.Parser, presence []byte) *Document {
	d := newPresence()
	text := pieces.Append([]byte(`{"type":"patch","ephemeralPatches":[`), presence)
	m, err := parser.Parse(append(text, "]}"...))
	if err != nil {
		return d // unreachable: Checkpoint wrote the text
	}
	for _, p := range m.Presence.Patches {
		for i := range p {
			if p[i].Exists == protocol.Updates {
				p[i].Exists = protocol.Creates
			}
		}
		d.apply(p, 0)
	}
	return d
}
