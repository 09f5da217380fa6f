package engine

import (
	"cmp"
	"math"
	"slices"

	"github.com/weftsync/weft/internal/engine/meta"
)

// maxMeasures bounds each of a room's three kinds of measure: bans of clients, bans of subjects, and grants. The oldest
// of a kind is evicted first.
const maxMeasures = 1000

// moderation has the measures about subjects that apply to the sessions now. It is derived from the room's record.
//
// A room has no timer. A measure that has ended is noticed before the next join, message or change of a grant.
type moderation struct {
	active  map[meta.Slot]*meta.Measure
	until   int64 // when the first of them ends; 0 if the record has not been read
	enabled bool  // whether the last event's edition had them

	regranted []string // the sessions whose rights a measure has changed in the current event
}

// rights is the part of a grant that a measure can replace.
type rights struct {
	Permission Permission
	Role       string
}

// under returns the rights under a measure, which may be nil.
func (r rights) under(m *meta.Measure) rights {
	if m == nil {
		return r
	}
	return rights{cmp.Or(m.Permission, r.Permission), *cmp.Or(m.Role, &r.Role)}
}

// inEffect returns a record without the measures that have ended.
func inEffect(r meta.Record, now int64) meta.Record {
	return meta.WithMeasures(r, meta.Measures(r, now))
}

// moderate carries out an [request.AskModerate].
func (c *call) moderate() {
	if c.limits.old.LacksSubjects() || c.Measure == nil {
		c.refuse("upgrading", "")
		return
	}
	m := *c.Measure
	m.Until, c.answer.Guarded = c.now+c.For, true
	c.impose(m)
}

// impose puts a measure into its slot, and applies it to the sessions. A measure that has already ended only empties the slot.
func (c *call) impose(m meta.Measure) {
	s, record := c.room, c.doc.Record()
	list := slices.DeleteFunc(meta.Measures(record, c.now), func(old meta.Measure) bool { return meta.SlotOf(old) == meta.SlotOf(m) })
	if m.Until > c.now {
		list = appendBounded(list, m)
	}
	if c.doc.SetRecord(meta.WithMeasures(record, list)); m.Subject != "" {
		s.enforceMeasures()
	} else if m.Until > c.now {
		s.roster.kick(func(x *session) bool { return isClient(m.Client, x.client.id, s.moderated(x.subject)) }, banClose(m.Reason))
	}
}

// appendBounded appends a measure, and keeps the list within [maxMeasures].
func appendBounded(list []meta.Measure, m meta.Measure) []meta.Measure {
	var sameKind []int
	for i, old := range list {
		if old.Ban == m.Ban && (old.Subject == "") == (m.Subject == "") {
			sameKind = append(sameKind, i)
		}
	}
	if len(sameKind) >= maxMeasures {
		list = slices.Delete(list, sameKind[0], sameKind[0]+1)
	}
	return append(list, m)
}

// recoverMeasures imposes the measures of a lost record whose slots are empty.
func (c *call) recoverMeasures(lost meta.Record) {
	for _, m := range meta.Measures(lost, c.now) {
		taken := slices.ContainsFunc(meta.Measures(c.doc.Record(), c.now), func(held meta.Measure) bool { return meta.SlotOf(held) == meta.SlotOf(m) })
		if !taken && (m.Subject == "" || !c.limits.old.LacksSubjects()) {
			c.impose(m)
		}
	}
}

// moderated returns a subject, or "" if the event's edition has no measures about subjects.
func (s *State) moderated(subject string) string {
	if s.limits.old.LacksSubjects() {
		return ""
	}
	return subject
}

// measuresAreStale reports whether [State.enforceMeasures] must precede an event. Other events must not change a
// session: a cluster does not replay every request, and a Leave has no edition.
func (s *State) measuresAreStale(e *Event) bool {
	return e.Kind != Asked && e.Kind != Leave && (s.now >= s.moderation.until || s.moderation.enabled == s.limits.old.LacksSubjects())
}

// enforceMeasures applies the record's measures to all sessions. It does nothing to sessions that already conform.
func (s *State) enforceMeasures() {
	m := &s.moderation
	m.active, m.until, m.enabled = nil, math.MaxInt64, !s.limits.old.LacksSubjects()
	if stored := s.doc.Record().Subjects; m.enabled && stored != nil {
		m.active = meta.BySlot(meta.Measures(meta.Record{Subjects: stored}, s.now))
	}
	for _, measure := range m.active {
		m.until = min(m.until, measure.Until)
	}
	for _, x := range s.roster.sorted() {
		if x.cause == "" { // the session is still open
			s.applyMeasures(x)
		}
	}
	if m.regranted != nil {
		s.selections.current = false
		s.reviewSelections()
	}
}

// applyMeasures applies the measures about its subject to a session.
func (s *State) applyMeasures(x *session) {
	m := &s.moderation
	if ban := m.active[meta.Slot{Subject: x.subject, Ban: true}]; ban != nil && x.cause == "" {
		x.cause = CauseKicked
		x.close(banClose(ban.Reason))
	}
	before := x.grant.rights
	if x.setMeasure(m.active[meta.Slot{Subject: x.subject}]); x.grant.rights != before {
		m.regranted = append(m.regranted, x.id)
		x.sendSessionInfo()
	}
}

// setMeasure gives a session the grant to its subject, which may be nil.
func (x *session) setMeasure(m *meta.Measure) { x.measure, x.grant.rights = m, x.own.under(m) }

// Regranted returns the sessions whose rights the last event has changed because of a measure.
func Regranted(s *State) []string { return s.moderation.regranted }
