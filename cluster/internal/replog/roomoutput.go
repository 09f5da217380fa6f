package replog

import (
	"cmp"

	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
)

// applyEvent passes one event to the engine. It addresses each effect to the edges of its sessions, and reports the event
// to the owner. A session that the engine closes leaves at once.
func (r *RoomReplica) applyEvent(rep *Replica, id ID, e engine.Event) []Output {
	r.applied = id
	e.Now = id.clock()
	if rep.config.BeforeApply != nil {
		rep.config.BeforeApply(e)
	}
	before := r.timestamp()
	client, _, known := r.State.Session(e.Session)
	version := r.State.Version()
	effects := r.State.Apply(e)
	if author, found := engine.Violations(r.State); found != nil && rep.config.OnViolations != nil {
		rep.config.OnViolations(id, r.name, author, found)
	}
	if engine.Stale(r.State) && rep.config.OnStale != nil {
		rep.config.OnStale(id)
	}
	if rep.config.OnRecorded != nil {
		r.record(rep, id, &e, version)
	}
	timestamp := r.timestamp()
	if timestamp != before {
		r.Oldest = cmp.Or(r.Oldest, id.MS)
		r.oldestAfterCheckpoint = cmp.Or(r.oldestAfterCheckpoint, id.MS)
	}
	edit := e.Kind == engine.Received && e.Message.IsEdit() && timestamp != before
	out := make([]Output, 0, max(0, len(effects)+len(r.edges)-1)) // usually one effect is a broadcast
	if timestamp > before+1 {
		for _, at := range r.edges {
			out = append(out, Output{ID: id, Edge: at.edge, Room: r.name, skipped: true, skippedFrom: before, timestamp: timestamp})
		}
	}
	var closed []string
	for i := range effects {
		x := &effects[i]
		if x.Answer != nil {
			r.answer = x.Answer
			continue
		}
		o := Output{ID: id, Room: r.name, To: x.To, Except: x.Except, Frame: x.Frame, Diff: x.Diff, Close: x.Close, timestamp: timestamp, Edit: edit}
		if x.To != "" {
			o.Edge = r.EdgeOf[x.To]
			if o.Edge != "" {
				out = append(out, o)
			}
			if x.Close != nil {
				closed = append(closed, x.To)
			}
			continue
		}
		for _, at := range r.edges {
			if at.sessions == 1 && r.EdgeOf[x.Except] == at.edge {
				continue // the sender is the only session at that edge
			}
			o.Edge = at.edge
			out = append(out, o)
		}
	}
	out = r.appendGrants(out, id, engine.Regranted(r.State)...)
	if rep.config.OnEvent != nil {
		r.report(rep, id, e, client, known, timestamp != before)
	}
	for _, session := range closed {
		r.untrack(session)
		if _, _, known := r.State.Session(session); known {
			out = append(out, r.applyEvent(rep, id, engine.Event{Kind: engine.Leave, Session: session})...)
		}
	}
	return out
}

// reply returns the output that answers an edge's query.
func (r *RoomReplica) reply(id ID, edge string, to *Reply) Output {
	return Output{ID: id, Edge: edge, Room: r.name, Reply: to, timestamp: r.timestamp()}
}

// close returns the output that closes a session's socket.
func (r *RoomReplica) close(id ID, edge, session string, why *wire.Close) Output {
	return Output{ID: id, Edge: edge, Room: r.name, To: session, Close: why, timestamp: r.timestamp()}
}

// appendGrants appends the outputs that tell the sessions' edges which grants are in effect.
func (r *RoomReplica) appendGrants(out []Output, id ID, sessions ...string) []Output {
	for _, session := range sessions {
		if s, known := engine.Describe(r.State, session, id.clock()); known {
			grant := &room.Grant{Subject: s.Subject, Permission: s.Permission, Role: s.Role, Metadata: s.Metadata}
			out = append(out, Output{ID: id, Edge: r.EdgeOf[session], Room: r.name, To: session, Grant: grant, timestamp: r.timestamp()})
		}
	}
	return out
}
