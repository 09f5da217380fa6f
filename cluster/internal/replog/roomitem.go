package replog

import (
	"encoding/json"
	"errors"
	"maps"
	"slices"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
)

// applyItem turns an item of the entry id into events for the room's engine, and returns their outputs.
func (r *RoomReplica) applyItem(rep *Replica, id ID, b *Batch, it *Item) []Output {
	r.skipLostTimestamps(b.lastLoss)
	switch it.Kind {
	case ItemSessions:
		list := r.sessions(id.clock())
		return []Output{r.reply(id, b.Edge, &Reply{QueryID: it.QueryID, Found: true, Sessions: list, Answer: r.edgesOf(list)})}
	case ItemEdgeGone:
		return r.edgeGone(rep, id, it.goneEdge())
	case ItemRequest, ItemPeek:
		return r.applyRequest(rep, id, b, it)
	}
	e := engine.Event{Session: it.Session, Client: it.Client, Grant: it.Grant, Limits: &b.limits}
	_, grant, known := r.State.Session(it.Session)
	bringsRole := it.PendingRole != "" && it.PendingRole != engine.SameRole
	if bringsRole && known && grant.Role == "" {
		e.Kind = engine.Regrant
		e.Grant = room.Grant{Permission: grant.Permission, Role: it.PendingRole}
		out := r.applyEvent(rep, id, e)
		return append(out, r.applyItem(rep, id, b, it)...) // the session has a role now
	}
	switch it.Kind {
	case ItemJoin:
		if known {
			return nil
		}
		return r.join(rep, id, b.Edge, e)
	case ItemLeave:
		if !known {
			return nil
		}
		r.untrack(it.Session)
		e.Kind = engine.Leave
		return r.applyEvent(rep, id, e)
	case ItemRegrant, ItemDisconnect:
		out := r.answerAboutSession(rep, id, b, it, known)
		if !known {
			return out
		}
		if it.Kind == ItemDisconnect {
			return append(out, r.disconnect(rep, id, it)...)
		}
		if it.Grant.Permission == "" {
			e.Grant.Permission = grant.Permission
		}
		e.Kind = engine.Regrant
		out = append(out, r.applyEvent(rep, id, e)...)
		return r.appendGrants(out, id, it.Session)
	default: // ItemMessage
		if !known {
			// The session was removed by a node that declared its edge dead. The client will
			// reconnect.
			why := wire.CloseRestart
			return []Output{r.close(id, b.Edge, it.Session, &why)}
		}
		return r.receive(rep, id, b.Edge, it, &e)
	}
}

// answerAboutSession returns the reply to an [ItemRegrant] or an [ItemDisconnect], which says whether the room knows the
// session. With an item that has no session, an edge asks whether its sessions' grants are current.
func (r *RoomReplica) answerAboutSession(rep *Replica, id ID, b *Batch, it *Item, known bool) (out []Output) {
	if it.Session == "" && engine.DocumentOf(r.State).Record().Subjects != nil {
		out = r.applyEvent(rep, id, engine.Event{Kind: engine.Regrant, Limits: &b.limits})
	}
	if it.QueryID != 0 {
		out = append(out, r.reply(id, b.Edge, &Reply{QueryID: it.QueryID, Found: known}))
	}
	return out
}

// disconnect applies an [ItemDisconnect] for a session that is in the room.
func (r *RoomReplica) disconnect(rep *Replica, id ID, it *Item) []Output {
	if it.Close.Code != 0 {
		return r.expel(rep, id, it.Session, it.Close, engine.CauseKicked)
	}
	r.untrack(it.Session) // its socket has closed
	return r.applyEvent(rep, id, engine.Event{Kind: engine.Leave, Session: it.Session, Cause: engine.Cause(it.Close.Reason)})
}

// receive applies an [ItemMessage] from a session that is in the room, as the event e.
func (r *RoomReplica) receive(rep *Replica, id ID, edge string, it *Item, e *engine.Event) []Output {
	text, ok := rep.textOf(edge, it)
	if !ok {
		return r.expel(rep, id, it.Session, wire.CloseRestart, "")
	}
	defer rep.parser.Done()
	rep.parser.SkipsConditions = engine.LacksConditions(e.Limits)
	m, err := rep.parser.Parse(text)
	if violation, ok := errors.AsType[*wire.Violation](err); ok {
		return r.expel(rep, id, it.Session, violation.Close(), engine.CauseRefused)
	}
	e.Kind = engine.Received
	e.Message = m
	held := r.memory()
	out := r.applyEvent(rep, id, *e)
	if grown := r.memory() - held; grown != 0 && rep.config.Grew != nil {
		rep.config.Grew(r.name, it.Session, grown)
	}
	return out
}

func (r *RoomReplica) memory() int { return driver.FootprintOf(r.State).Total() }

// join adds the session of the event e, whose socket is at the given edge.
func (r *RoomReplica) join(rep *Replica, id ID, edge string, e engine.Event) []Output {
	e.Kind = engine.Join
	r.EdgeOf[e.Session] = edge
	r.edges.join(edge)
	out := r.applyEvent(rep, id, e)
	if r.EdgeOf[e.Session] == "" {
		return out // the room is full
	}
	joined := Output{ID: id, Edge: edge, Room: r.name, To: e.Session, Joined: true, timestamp: r.timestamp()}
	return append([]Output{joined}, out...)
}

// expel closes a session and removes it from the room.
func (r *RoomReplica) expel(rep *Replica, id ID, session string, why wire.Close, cause engine.Cause) []Output {
	out := []Output{r.close(id, r.EdgeOf[session], session, &why)}
	r.untrack(session)
	return append(out, r.applyEvent(rep, id, engine.Event{Kind: engine.Leave, Session: session, Cause: cause})...)
}

// edgeGone expels all sessions of an edge.
func (r *RoomReplica) edgeGone(rep *Replica, id ID, edge string) []Output {
	var gone []string
	for session, sessionEdge := range r.EdgeOf {
		if sessionEdge == edge {
			gone = append(gone, session)
		}
	}
	slices.Sort(gone)
	var out []Output
	for _, session := range gone {
		out = append(out, r.expel(rep, id, session, wire.CloseRestart, engine.CauseNodeDied)...)
	}
	return out
}

// sessions lists the sessions, sorted by their ids.
func (r *RoomReplica) sessions(now int64) []room.SessionInfo {
	list := make([]room.SessionInfo, 0, len(r.EdgeOf))
	for _, id := range slices.Sorted(maps.Keys(r.EdgeOf)) {
		info, _ := engine.Describe(r.State, id, now)
		list = append(list, info)
	}
	return list
}

// edgesOf returns the edges of the given sessions as a JSON list.
func (r *RoomReplica) edgesOf(sessions []room.SessionInfo) []byte {
	edges := make([]string, len(sessions))
	for i, s := range sessions {
		edges[i] = r.EdgeOf[s.ID]
	}
	text, _ := json.Marshal(edges) // strings cannot fail
	return text
}
