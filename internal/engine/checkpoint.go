package engine

import (
	"encoding/json"

	"github.com/weftsync/weft/internal/engine/clientview"
	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/resync"
	"github.com/weftsync/weft/internal/engine/reword"
	"github.com/weftsync/weft/internal/memory/pieces"
	"github.com/weftsync/weft/internal/wire"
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
	// Later is the state that releases 0.1 and 0.2 did not have.
	Later LaterState
}

// LaterState is part of a session's state. A checkpoint stores it as JSON, unless releases 0.1 and 0.2
// must be able to read that checkpoint. Its members are replaced, never changed in place.
type LaterState struct {
	// Subject is the author of the session's edits; see [AuthorOf]. Only a new token changes it.
	Subject string `json:"subject,omitempty"`
	// Role is that of the session's grant, whose stored form has no place for it.
	Role string `json:"role,omitempty"`
	// Measure is the grant to the session's subject, as the room last applied it.
	Measure *meta.Measure `json:"measure,omitempty"`
	// Module means that the client is the browser module, and Halted that the room accepts no more of its edits.
	Module bool `json:"module,omitempty"`
	Halted bool `json:"halted,omitempty"`
	// Holds is set once the room tracks the session's selection.
	Holds *clientview.Holds `json:"holds,omitempty"`
	// Resync is set while the session has yet to answer a resync.
	Resync *Resync `json:"resync,omitempty"`
	// Whole lists the keys that the session is sent whole after its next patch, as canonical JSON
	// strings.
	Whole []string `json:"whole,omitempty"`
	// Void holds hashes of the keys that are dropped from the session's next patch; see [reword.ErasureFilter].
	Void []uint64 `json:"void,omitempty"`
	// Predates means that the session's client was last here before the room was erased.
	Predates bool `json:"predates,omitempty"`
	// WholeAll means that there were more keys than Whole has.
	WholeAll bool `json:"wholeAll,omitempty"`
	// Seen and Heard are the room's timestamp and the time after the session's last patch.
	Seen  int64 `json:"seen,omitempty"`
	Heard int64 `json:"heard,omitempty"`
}

// Resync is a [resync.Pending] without its methods, which would otherwise become public API.
type Resync resync.Pending

// Checkpoint returns the sessions and their presence. Together with a document snapshot, they make
// up the whole state. Clients with presence come first, in the order that decides which wins when
// two have announced the same key.
func (s *State) Checkpoint() []SessionState {
	sessions, byClient := s.roster.sorted(), map[*client][]*session{}
	for _, x := range sessions {
		byClient[x.client] = append(byClient[x.client], x)
	}
	list := make([]SessionState, 0, len(sessions))
	add := func(c *client, presence []byte) {
		for _, x := range byClient[c] {
			list, presence = append(list, x.checkpoint(presence)), nil
		}
		delete(byClient, c)
	}
	for _, c := range s.presence.clients {
		add(c, c.components().AppendState(nil))
	}
	for _, x := range sessions {
		add(x.client, nil)
	}
	return list
}

func (x *session) checkpoint(presence []byte) SessionState {
	view := x.view.Checkpoint()
	stored := SessionState{
		ID: x.id, Client: x.client.id, Grant: x.ownGrant(), Presence: presence,
		ExcessBytes: x.excessBytes, Suppressed: x.suppressed, Stale: view.Stale,
		Later: LaterState{
			Subject: x.subject, Role: x.own.Role, Measure: x.measure, Resync: (*Resync)(x.resync), Void: x.erasure.ToDrop, Predates: x.erasure.Predates,
			Holds: view.Selection, Whole: view.Pending, WholeAll: view.PendingAll, Seen: view.FlushedUpto, Heard: view.FlushedAt,
		},
	}
	stored.Later.Module, stored.Later.Halted = x.module, x.halted || x.module && x.cause != ""
	if x.presenceKeys != nil {
		stored.Keys = append([]string{}, patch.SortedKeys(x.presenceKeys)...)
	}
	return stored
}

// RestoreState rebuilds a state from a snapshot and a checkpoint. A nil snapshot means an empty
// document.
func RestoreState(snapshot *document.Snapshot, sessions []SessionState, limits Limits) *State {
	s := NewState(snapshot, limits)
	parser := wire.NewParser(s.defaults.Limits)
	for _, stored := range sessions {
		later := stored.Later
		stored.Grant.Role = later.Role
		x := s.addSession(stored.ID, stored.Client, stored.Grant)
		x.subject, x.excessBytes, x.suppressed = later.Subject, stored.ExcessBytes, stored.Suppressed
		x.setMeasure(later.Measure)
		if x.halted = later.Halted; later.Module {
			x.becomeModule()
		}
		x.resync, x.erasure = (*resync.Pending)(later.Resync), reword.ErasureFilter{Predates: later.Predates, ToDrop: later.Void}
		x.view.Restore(clientview.Checkpoint{
			Selection: later.Holds, Pending: later.Whole, PendingAll: later.WholeAll, Stale: stored.Stale, FlushedUpto: later.Seen, FlushedAt: later.Heard,
		})
		if stored.Presence != nil {
			s.presence.restore(x.client, parser, stored.Presence)
		}
		if stored.Keys != nil {
			x.presenceKeys = make(map[string]bool, len(stored.Keys))
			for _, key := range stored.Keys {
				x.presenceKeys[key] = true
			}
		}
	}
	return s
}

// restore parses a client's merged presence the way it arrived, as a patch. A component without
// _exists is treated as existing.
func (p *presence) restore(c *client, parser *wire.Parser, text []byte) {
	p.open(c)
	m, err := parser.Parse(append(pieces.Append([]byte(`{"type":"patch","ephemeralPatches":[`), text), "]}"...))
	if err != nil {
		return // unreachable: Checkpoint wrote the text
	}
	for _, entry := range patch.Entries(&m.Presence) {
		if entry.Exists == wire.Updates {
			entry.Exists = wire.Creates
		}
	}
	p.apply(c, &m.Presence)
	for component := range c.components().Live() {
		if !patch.IsSingleton(component.Key) {
			p.own(component.Key, c)
		}
	}
}
