package engine

import (
	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/output"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/wire"
)

// call is a backend's request while the room carries it out.
type call struct {
	*request.Request
	answer   *request.Answer
	repeated bool // the answer is that of an earlier request with the same idempotency key

	room   *State
	doc    *document.Document
	limits *Limits
	now    int64
}

// handleRequest carries out a request. The answer describes the room after the request.
func (s *State) handleRequest(e *Event) {
	c := &call{Request: e.Request, answer: new(request.Answer), room: s, doc: s.doc, limits: s.limits, now: s.now}
	c.dispatch()
	if c.answer.Bans = inEffect(meta.Record{Bans: s.doc.Record().Bans}, s.now).Bans; c.Kind == request.AskBans {
		c.answer.Subjects = inEffect(s.doc.Record(), s.now).Subjects
	}
	if c.Kind == request.AskBans && c.Whole {
		c.answer.Removal = &request.Removal{Deleted: s.doc.Record().Deleted, Erased: s.doc.Record().Erased}
	}
	if !c.repeated {
		c.answer.Info = s.info()
	}
	s.end(e, nil)
	s.out.Add(output.Effect{Answer: c.answer})
}

func (c *call) dispatch() {
	kind := c.Kind
	if !c.limits.old.LacksGuards() {
		kind = kind.Unguarded()
	}
	c.answer.Guarded = kind != c.Kind
	switch exists := c.room.exists(); {
	case c.limits.old.LacksHistory() && (kind == request.AskErase || kind == request.AskRecover || kind == request.AskArchive || c.Past != nil):
		c.refuse("upgrading", "")
	case kind == request.AskArchive:
	case kind == request.AskRemind:
		if x := c.room.roster.sessions[c.Client]; x != nil {
			x.remind()
		}
	case kind == request.AskRecover:
		c.recover()
	case (exists || !c.limits.old.LacksGuards()) && c.answerRetry():
	case kind == request.AskCreate && exists:
		c.refuse("exists", "")
	case kind == request.AskCreate:
		c.guard(c.create)
	case kind == request.AskBan:
		c.impose(meta.Measure{Client: c.Client, Ban: true, Until: c.now + c.For, Reason: c.Reason})
	case kind == request.AskModerate:
		c.moderate()
	case kind == request.AskRead && c.Whole:
		c.export()
	case c.Kind == request.AskErase && (exists || c.doc.Timestamp() > 0):
		c.guard(func() { c.erase(new(document.Snapshot), c.now+c.For) })
	case c.Past != nil:
		c.fromHistory()
	case !exists:
		c.refuse("no room", "")
	case kind == request.AskWrite && c.Cures && !c.limits.old.LacksRules():
		c.guard(c.repair)
	case kind == request.AskWrite:
		c.guard(func() { c.write(&write{client: c.Client, author: c.User}, c.Text) })
	case kind == request.AskRestore && !c.limits.old.LacksHistory():
		c.guard(c.restore)
	case kind == request.AskSay:
		c.room.out.Broadcast("", wire.Event(c.Text))
	case kind == request.AskDelete:
		c.guard(func() { c.delete(c.now + c.For) })
	case kind == request.AskRead:
		c.answer.Snapshot = c.doc.Only(c.Keys)
	}
}

// refuse fails the request. reason is one that [request.Answer.Err] knows.
func (c *call) refuse(reason, detail string) { c.answer.Refused, c.answer.Detail = reason, detail }

// snapshot parses the request's text. If that fails, it refuses the request and returns nil.
func (c *call) snapshot() *document.Snapshot {
	s, err := document.ParseSnapshot(c.Text)
	if err != nil {
		c.refuse("bad snapshot", err.Error())
	}
	return s
}

// write checks and commits a list of patches as w, and fills in the answer. It reports whether the room has accepted them.
func (c *call) write(w *write, patches []byte) bool {
	m, err := patch.Parse(patches, patch.NoLimits)
	if err != nil {
		c.refuse("bad patch", err.Error())
		return false
	}
	w.Message, w.Origin, w.room = m, patch.Backend, c.room
	if !w.restores {
		c.answer.Missing = missingEntries(c.doc, &m.Document)
	}
	w.check()
	accepted := w.commit()
	if w.violations != nil && !c.limits.rules.Report {
		c.answer.Violations.Add(w.violations, 0)
	}
	switch {
	case !accepted && c.answer.Violations.Items != nil && !w.restores:
		c.refuse(request.BreaksRules, w.refusal.Reason)
	case !accepted:
		c.refuse("too large", w.refusal.Reason)
	case !w.DryRun:
		c.answer.Patches = m.Document.RawOrNil()
	}
	return accepted
}

// missingEntries returns [request.Answer.Missing] for a list that is about to be applied. An update creates a singleton.
func missingEntries(d *document.Document, l *wire.List) meta.Positions {
	var missing []int
	exists, n := map[string]bool{}, 0 // after the earlier patches of the list
	for i, p := range patch.Entries(l) {
		alive, seen := exists[string(p.Key)]
		if p.Exists != wire.Creates && !alive && (seen || d.Live(p.Key) == nil) && !patch.IsSingleton(p.Key) {
			missing = append(missing, n)
		}
		if n++; p.Exists != wire.Updates && i < len(l.Patches)-1 {
			exists[string(p.Key)] = p.Exists == wire.Creates
		}
	}
	return meta.PositionsOf(missing)
}

// repair carries out a write that repairs a room. A client that has thrown on a bad value has lost everything in the
// same message, so every client gets the whole document: ahead of the repair's own patch, or when the client returns.
func (c *call) repair() {
	s := c.room
	if !c.write(&write{client: c.Client, restores: true, repairs: true}, c.Text) {
		return
	}
	record := c.doc.Record()
	record.Cured = c.doc.Timestamp()
	c.doc.SetRecord(record)
	broadcast := s.out.Effects
	s.out.Effects = nil
	for _, x := range s.roster.sorted() {
		if !IsHidden(x.id) {
			x.sendDocument()
		}
	}
	s.out.Effects = append(s.out.Effects, broadcast...)
}

// export answers a read of the whole room. The record is never empty; see driver.Export.
func (c *call) export() {
	r := inEffect(c.doc.Record(), c.now)
	if r.Created, r.Writes = c.room.exists(), nil; r.Created {
		r.Deleted = 0
	}
	if !r.Created && r.Deleted == 0 && len(r.Bans)+len(r.Subjects) == 0 {
		c.refuse("no room", "nothing is stored for it")
		return
	}
	c.answer.Snapshot = document.WithRecord(c.doc.Snapshot(), r)
}
