package schema1

import (
	"cmp"
	"slices"

	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
)

// Replay returns a room's document at the end of the log. c is the room's checkpoint, or nil if it
// has none. The entries are applied by the rules of the release that wrote them: [engine.State]
// refuses or changes some messages that were acknowledged then.
//
// The log does not record the nodes' limits, so they must be given. refused counts the sessions
// that a limit closed. Any error wraps [room.ErrBadSnapshot].
func (l *Log) Replay(id string, c *Checkpoint, limits room.Limits) (s *room.Snapshot, refused int, err error) {
	if c == nil {
		c = &Checkpoint{Snapshot: new(room.Snapshot)}
	}
	if len(l.items[id]) == 0 {
		return c.Snapshot, 0, nil
	}
	applied, ok := parseID(c.Applied)
	if !ok {
		return nil, 0, damaged("its position in the log is not a stream id")
	}
	items := slices.DeleteFunc(slices.Concat(l.items[id], l.deaths), func(it item) bool { return !it.at.after(applied) })
	slices.SortFunc(items, func(a, b item) int { return cmp.Compare(a.order, b.order) })
	r := newReplay(c, limits)
	for i := range items {
		r.apply(&items[i])
	}
	s, err = r.document.snapshot(r.timestamp)
	return s, r.refused, err
}

// replay is the part of a room's state that affects its document.
type replay struct {
	limits    room.Limits
	parser    *wire.Parser
	document  *document
	timestamp int64
	sessions  map[string]*session
	clients   map[string]*client
	refused   int
}

type session struct {
	client     *client
	node       string
	permission room.Permission
}

// client is what the sessions of one client share. Too much presence closes a session.
type client struct {
	sessions int
	presence document
}

// maxBufferLength lets all deltas through, since a node checked their length before it appended them.
const maxBufferLength = 1 << 30

func newReplay(c *Checkpoint, limits room.Limits) *replay {
	r := &replay{
		limits: limits.WithDefaults(), parser: wire.NewParser(wire.Limits{MaxBufferLength: maxBufferLength}),
		document: documentOf(c.Snapshot), timestamp: c.Snapshot.Timestamp(),
		sessions: map[string]*session{}, clients: map[string]*client{},
	}
	for _, x := range c.Sessions {
		r.join(x.ID, x.Client, c.Homes[x.ID], x.Grant.Permission)
		r.clients[x.Client].presence.readState(x.Presence)
	}
	return r
}

func (r *replay) join(id, clientID, node string, p room.Permission) {
	if r.clients[clientID] == nil {
		r.clients[clientID] = &client{}
	}
	r.clients[clientID].sessions++
	r.sessions[id] = &session{r.clients[clientID], node, p}
}

func (r *replay) leave(id string) {
	c := r.sessions[id].client
	delete(r.sessions, id)
	if c.sessions--; c.sessions == 0 {
		c.presence = document{}
	}
}

func (r *replay) apply(it *item) {
	x := r.sessions[it.session]
	switch {
	case it.kind == nodeDied:
		for id, x := range r.sessions {
			if x.node == it.session {
				r.leave(id)
			}
		}
	case x == nil && (it.kind != joins || it.broke):
	case x == nil && len(r.sessions) >= r.limits.MaxSessions:
		r.refused++
	case x == nil:
		r.join(it.session, it.client, it.node, it.permission)
	case it.broke, it.kind == leaves, it.kind == disconnects, it.kind == sends && !r.receive(x, it.message):
		r.leave(it.session)
	case it.kind == regrants:
		x.permission = cmp.Or(it.permission, x.permission)
	}
}

// receive applies a message, and reports whether its session stays.
func (r *replay) receive(x *session, text string) bool {
	m, err := r.parser.Parse([]byte(text))
	if err != nil {
		return false
	}
	writes := m.Kind == wire.Patch || m.Kind == wire.Reconnect && m.ProtocolVersion == protocolVersion
	if !writes || x.permission != room.ReadWrite {
		return true
	}
	if r.document.mayOutgrow(&m.Document, r.limits.MaxDocumentBytes) || x.client.presence.mayOutgrow(&m.Presence, r.limits.MaxPresenceBytes) {
		r.refused++
		return false
	}
	if len(m.Document.Patches) > 0 {
		r.timestamp++
	}
	r.document.apply(&m.Document, r.timestamp)
	x.client.presence.apply(&m.Presence, 0)
	return true
}

// protocolVersion is the only version of the wire protocol that the release accepted.
const protocolVersion = 2
