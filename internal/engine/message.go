package engine

import "github.com/weftsync/weft/room/protocol"

func (s *State) patch(id string, x *session, m *protocol.Message, limits *Limits, now int64) {
	if !m.HasPatches() && len(m.Correct.Patches) == 0 {
		return
	}
	if x.grant.Permission == ReadWrite && !limits.FirstRules {
		if x.later.Resync != nil && answersResync(m) && len(m.Document.Patches) == 1 {
			s.takeAnswer(id, x, m, limits, now)
			return
		}
		if x.later.Void != nil || x.later.Predates {
			s.dropVoid(x, m, now)
		}
		s.prepare(x, m, now)
		if keys := x.later.Whole; len(keys) > 0 {
			x.later.Whole = nil
			whole := make(protocol.ComponentPatches, len(keys))
			for i, key := range keys {
				whole[i].Key = []byte(key)
			}
			s.askWhole(m, whole, now)
		}
	}
	if x.stale && x.grant.Permission == ReadWrite {
		s.patchStale(id, x, m, limits, now)
		return
	}
	if x.grant.Permission == ReadWrite && m.HasPatches() && !s.change(id, x, m, limits, now) {
		return
	}
	if !s.mayAsk(id, x, m) {
		return
	}
	s.acknowledge(id, x, m, now)
}

// prepare readies a writer's edits for being applied.
func (s *State) prepare(x *session, m *protocol.Message, now int64) {
	if x.later.Resync != nil {
		s.noteOwn(x, &m.Document)
	}
	if reworded := s.doc.keepSingletons(&m.Document, true); reworded != nil {
		s.askWhole(m, reworded, now)
		if m.Kind == protocol.Reconnect {
			x.sendWholeLater(keysOf(reworded))
		}
	}
}

// askWhole has the given components sent whole to the writer of m, after the answer to m.
func (s *State) askWhole(m *protocol.Message, keys protocol.ComponentPatches, now int64) {
	m.Correct.Patches = append(m.Correct.Patches, keys)
	s.watch(&m.Correct, now)
}

// acknowledge sends the ack for a patch, and the corrections that it calls for.
func (s *State) acknowledge(id string, x *session, m *protocol.Message, now int64) {
	ack := protocol.Ack(m.ID, s.doc.timestamp)
	if !m.IsEdit() {
		ack = ack.AsSoft()
	}
	s.send(id, ack)
	if x.grant.Permission != ReadWrite {
		s.sendCorrection(id, x, &m.Document)
	} else if s.crossable.until != nil {
		s.echo(id, &m.Document, now)
	}
	s.sendCorrection(id, x, &m.Correct)
}

func (s *State) reconnect(id string, x *session, m *protocol.Message, limits *Limits, now int64) {
	if m.ProtocolVersion != protocol.Version {
		s.send(id, protocol.VersionMismatch())
		return
	}
	before, writes := s.doc.timestamp, x.grant.Permission == ReadWrite
	since, lost := s.agree(m.LastTimestamp, writes, now)
	x.later.Predates = s.doc.predates(m.LastTimestamp)
	var updated map[string]bool
	if writes {
		if !limits.FirstRules {
			x.later.Resync = nil
			if lost || m.LastTimestamp > float64(before) {
				x.later.Resync = &Resync{Saw: int64(min(m.LastTimestamp, float64(s.doc.next())))}
			}
			s.dropErased(x, m)
			s.prepare(x, m, now)
		}
		updated = s.doc.updatedOffline(&m.Document, since)
		x.sendWholeLater(s.doc.versioned(updated))
		x.stale = s.doc.dropStale(&m.Document) != nil
		if m.HasPatches() && !s.change(id, x, m, limits, now) {
			return
		}
		switch {
		case lost:
			s.send(id, protocol.Resync(int64(since)))
		case m.LastTimestamp > float64(before):
			s.send(id, protocol.Resync(before))
		}
	} else if lost {
		// A client removes a component only when it is sent that key. So a reader is asked too: its
		// answer changes nothing, and is corrected. A backend does not answer, but needs to know.
		s.send(id, protocol.Resync(int64(since)))
		since = 0 // send the whole document
	}
	if !s.mayAsk(id, x, m) {
		return
	}
	expired := int64(0)
	if !(m.LastTimestamp > 0) { // a new client has nothing to delete; the timestamp may be NaN
		expired = s.doc.old(now, limits.TombstoneTTL)
	}
	written := s.catchUp(id, x, missed{since, expired, updated})
	if written && !writes {
		s.sendCorrection(id, x, &m.Document)
	}
	if written || writes { // a reader's patches are treated alike whether or not they were stripped
		s.sendCorrection(id, x, &m.Correct)
	}
	s.send(id, protocol.Synced(s.doc.timestamp))
}

// smallDocument is the largest size for which a diff is built inline. A larger one would block the
// room's other sessions.
const smallDocument = 256 << 10

// mostAnswered limits the inline diffs per session. A client normally asks once per connection, and
// one that asks in a loop must not block the others.
const mostAnswered = 8

// catchUp sends a session what it has missed, and the other clients' presence. It reports whether
// anything was written.
func (s *State) catchUp(id string, x *session, m missed) (written bool) {
	others := s.othersPresence(x.client)
	if !s.doc.hasAfter(m.since) {
		if others != nil {
			s.sendDiff(id, others, true)
		}
		return false
	}
	presence := others.greeted()
	if x.answered++; s.doc.size > smallDocument || x.answered > mostAnswered {
		diff := &Diff{snapshot: s.doc.Snapshot(), missed: m, presence: presence}
		s.sendDiff(id, diff, false)
		return true
	}
	if f := diffFrame(s.doc.pages, s.doc.timestamp, 0, m, presence); !f.IsZero() {
		s.send(id, f)
	}
	return true
}
