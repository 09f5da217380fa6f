package engine

import (
	"cmp"
	"encoding/json"
	"slices"

	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/text/jsonvalue"
	"github.com/weftsync/weft/internal/wire"
)

// A session's node sets the identity fields in its presence. But a grant can change the session's role while its page sends
// nothing, and the node learns of that late. So the room has the last word on the fields that name the role.

// RoleName returns the value of [rules.RoleClaim] for a session with a role, which may be empty, and metadata.
func RoleName(r *rules.Logged, role string, metadata json.RawMessage) string {
	if name := cmp.Or(role, r.DefaultRole); name != "" {
		return name
	}
	var members map[string]json.RawMessage
	_ = json.Unmarshal(metadata, &members) // metadata may have any shape
	name, _ := jsonvalue.IDText(members[rules.RoleClaim])
	return name
}

// roleFields returns the fields of presence that the room sets.
func (l *Limits) roleFields() []rules.FieldRef {
	if l.rules == nil || l.rules.Report {
		return nil
	}
	return l.rules.RoleFields
}

// quotedRole returns the session's [RoleName] as JSON.
func (x *session) quotedRole() []byte {
	return wire.AppendQuoted(nil, RoleName(x.room.limits.rules, x.grant.Role, x.grant.Metadata))
}

// setRoleFields corrects the role that a page's presence patches name.
func (x *session) setRoleFields(l *wire.List) {
	changed := false
	for _, field := range x.room.limits.roleFields() {
		if len(x.client.sessions) > 1 { // the newest session's role counts
			x.room.selections.flag(x.client)
		}
		for _, p := range patch.Entries(l) {
			sent := patch.FieldIn(p.Fields, field.Quoted)
			if sent == nil || !field.In(p.Key) || IsBackend(x.id) {
				continue
			}
			if role := x.quotedRole(); string(sent.Value) != string(role) {
				p.Fields = patch.WithField(p.Fields, field.Quoted, role)
				changed = true
			}
		}
	}
	if changed {
		patch.Reencode(l)
	}
}

// reviewRoleFields updates and broadcasts the role in the presence of some clients, where it is out of date.
func (s *State) reviewRoleFields(clients []*client) {
	if len(s.limits.roleFields()) == 0 {
		return
	}
	var sessions []*session
	for _, c := range clients {
		sessions = append(sessions, c.sessions...)
	}
	slices.SortFunc(sessions, func(a, b *session) int { return cmp.Compare(a.id, b.id) }) // the same order in every replay
	for _, x := range sessions {
		if updates := x.outdatedRoleFields(); updates != nil {
			s.presence.all = nil
			s.presence.apply(x.client, patch.ListOf(updates))
			s.broadcastPresence(x, updates, x.id)
		}
	}
}

// outdatedRoleFields returns the updates that give the session's presence its role. If several sessions of the client have
// announced a key, the newest counts.
func (x *session) outdatedRoleFields() (updates wire.ComponentPatches) {
	if IsBackend(x.id) {
		return nil
	}
	presence, newer := x.client.presence, x.client.sessions[slices.Index(x.client.sessions, x)+1:]
	for key := range x.PresenceKeys() {
		if slices.ContainsFunc(newer, func(other *session) bool { return other.presenceKeys[key] }) {
			continue
		}
		var fields []wire.Field
		for _, field := range x.room.limits.roleFields() {
			if field.In([]byte(key)) && !presence.Value(presence.Live([]byte(key)), field.Quoted).EqualInJS(x.quotedRole()) {
				fields = append(fields, wire.Field{Name: field.Quoted, Value: x.quotedRole()})
			}
		}
		updates = patch.AppendUpdate(updates, []byte(key), fields)
	}
	return updates
}
