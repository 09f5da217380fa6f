package engine

import (
	"cmp"
	"maps"
	"slices"

	"github.com/weftsync/weft/internal/rules"
	"github.com/weftsync/weft/room/protocol"
)

// AskRemind has a session sent what it is owed, although it has sent no patch since its reconnect. Client
// is the session's id. It changes nothing.
const AskRemind RequestKind = "remind"

// UnderRules returns limits under which events are checked against rules, which may be nil.
func UnderRules(l Limits, r *rules.Logged) Limits {
	l.rules = r
	return l
}

// UseRules sets the rules for events that have no limits of their own.
func UseRules(s *State, r *rules.Logged) { s.limits.rules = r }

// Violations returns the violations that the last event has had, and its author.
func Violations(s *State) (author string, found []rules.Violation) { return s.violator, s.violations }

// mends reports whether the checks take violations out of a write. Otherwise they are only reported, or
// the write is refused.
func (w *write) mends() bool {
	return !w.limits.rules.Report && (w.origin != fromBackend || w.restores)
}

// judgeViolations ends the checks of a write that breaks the rules.
func (s *State) judgeViolations(w *write) {
	if !w.dryRun {
		s.violations = append(s.violations, w.found...)
	}
	if !w.mends() && !w.limits.rules.Report {
		w.refusal = new(protocol.PolicyViolation(rules.ErrBroken.Error()))
	}
}

// noteViolator ends an event that had violations. x is its session.
func (s *State) noteViolator(e *Event, x *session) {
	a := e.author(x)
	s.violator = cmp.Or(a.User, a.Subject, a.Client)
}

// takeRefused moves the fields that the page's own node has left out from the message to the verdict. Other
// pages would reset such a field if it were missing from a whole component, so there the room's value stands in.
func (s *State) takeRefused(w *write) {
	refused := map[string][]protocol.Field{}
	for _, p := range entries(&w.Correct) {
		if len(p.Fields) > 1 && string(p.Fields[0].Name) == string(rules.OnlyFields.Name) {
			w.dropped = append(w.dropped, protocol.ComponentPatch{Key: p.Key, Fields: p.Fields[1:]})
			refused[string(p.Key)], p.Key = p.Fields[1:], nil
		}
	}
	if len(refused) == 0 {
		return
	}
	omit(&w.Correct, func(p protocol.ComponentPatch) bool { return p.Key == nil })
	for _, p := range entries(&w.Document) {
		c, fields := s.doc.liveComponent(p.Key), refused[string(p.Key)]
		if c == nil || p.Exists != protocol.Creates || fields == nil {
			continue
		}
		has := map[string]bool{}
		for _, f := range p.Fields {
			has[string(f.Name)] = true
		}
		for _, f := range fields {
			if v := s.doc.valueIn(c, f.Name); !has[string(f.Name)] && !v.isZero() && v.len() <= maxEcho {
				p.Fields = append(slices.Clip(p.Fields), protocol.Field{Name: f.Name, Value: v.appendJSON(nil)})
			}
		}
		delete(refused, string(p.Key))
	}
	w.Document.Raw = encodePatches(w.Document.Patches)
}

// remind carries out an [AskRemind]. By now the page has most likely stopped ignoring its offline edits. In
// case it has not, as in a hidden tab, it is still owed them, and gets updates: of a whole component it would
// reset the fields that it ignores. What it has created or deleted comes whole, since it ignores that too.
func (s *State) remind(id string, limits *Limits, now int64) {
	x := s.sessions[id]
	if x == nil || x.excessBytes > mostAnswers {
		return
	}
	var list []*component
	var deleted map[string]bool
	add := func(c *component) {
		switch {
		case c.kind != live && s.withhold(x, c.key):
		case c.kind != live:
			list = append(list, c)
		case x.back.replaced[c.key], s.doc.outdated(c, limits):
			list, deleted = append(list, c), withEntity(deleted, c.key)
		default:
			list = append(list, c.asUpdate())
		}
	}
	for _, key := range x.back.owed {
		if c := s.doc.liveComponent([]byte(key)); c == nil {
			add(&component{key: key})
		} else if !x.back.owedAll {
			add(c)
		}
	}
	if x.back.owedAll {
		for _, c := range s.doc.Snapshot().components() {
			if c.kind == live {
				add(c)
			}
		}
	}
	if w := (&write{Message: new(protocol.Message), limits: limits, now: now, id: id, by: x}); list != nil {
		x.excessBytes += s.sendCorrection(w, list, deleted)
	}
}

// asUpdate returns the fields of c without _exists, for a correction.
func (c *component) asUpdate() *component {
	part := &component{key: c.key, kind: live, size: c.size}
	for f := range c.valued() {
		part.fields = append(part.fields, *f)
	}
	return part
}

// cure carries out a write that repairs a room. A page that has thrown on a value has lost all that came with
// it, so every page gets the whole document: at once, and before the repair, or when it returns.
func (s *State) cure(a *Answer, r *Request, limits *Limits, now int64) {
	first := len(s.effects)
	if !s.edit(a, &write{limits: limits, now: now, client: r.Client, restores: true, cures: true}, r.Text) {
		return
	}
	record := s.doc.noted()
	record.Cured = s.doc.timestamp
	s.doc.note(record)
	repair := slices.Clone(s.effects[first:])
	s.effects = s.effects[:first]
	for _, id := range slices.Sorted(maps.Keys(s.sessions)) {
		if !IsHidden(id) {
			s.sendAll(id, s.sessions[id], now)
		}
	}
	s.effects = append(s.effects, repair...)
}
