package room

import "github.com/weftsync/weft/room/protocol"

func (s *State) patch(id string, x *session, m *protocol.Message, limits *Limits, now int64) {
	if !m.HasPatches() && len(m.Correct.Patches) == 0 {
		return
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
	s.acknowledge(id, x, m)
}

// acknowledge sends the ack for a patch, and the corrections that it calls for.
func (s *State) acknowledge(id string, x *session, m *protocol.Message) {
	s.send(id, protocol.Ack(m.ID, s.doc.timestamp))
	if x.grant.Permission != ReadWrite {
		s.sendCorrection(id, x, &m.Document)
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
	if writes {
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
		s.rightReader(id, m.LastTimestamp, since)
		since = 0 // send the whole document
	}
	if !s.mayAsk(id, x, m) {
		return
	}
	expired := int64(0)
	if !(m.LastTimestamp > 0) { // a new client has nothing to delete; the timestamp may be NaN
		expired = s.doc.old(now, limits.TombstoneTTL)
	}
	written := s.catchUp(id, x, since, expired)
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

// catchUp sends a session everything written after since, and the other clients' presence. It omits
// tombstones up to the timestamp expired, and reports whether anything was written.
func (s *State) catchUp(id string, x *session, since float64, expired int64) (written bool) {
	others := s.othersPresence(x.client)
	if !s.doc.hasAfter(since) {
		if others != nil {
			s.sendDiff(id, others, true)
		}
		return false
	}
	presence := others.greeted()
	if x.answered++; s.doc.size > smallDocument || x.answered > mostAnswered {
		diff := &Diff{snapshot: s.doc.Snapshot(), since: since, expired: expired, presence: presence}
		s.sendDiff(id, diff, false)
		return true
	}
	if f := diffFrame(s.doc.pages, s.doc.timestamp, 0, since, expired, presence); !f.IsZero() {
		s.send(id, f)
	}
	return true
}
