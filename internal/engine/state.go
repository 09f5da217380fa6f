package engine

import (
	"cmp"

	"github.com/weftsync/weft/internal/engine/clientview"
	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/output"
	"github.com/weftsync/weft/internal/engine/policy"
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/engine/rules"
)

// State is a room as a pure function of its events. It holds the document and the sessions with
// their presence. The same events always produce the same effects. It starts no goroutines, reads
// no clock and does no I/O. It is not safe for concurrent use.
type State struct {
	defaults   Limits // for events that have no limits of their own
	doc        *document.Document
	handle     *document.Handle // of doc
	roster     roster
	presence   presence
	selections selectionReview
	views      *clientview.Room
	notifier   notifier

	moderation moderation

	// These belong to the current event.
	limits     *Limits
	now        int64
	before     int64 // the document's timestamp
	out        output.Outbox
	violations []rules.Violation
	violator   string
	merged     bool            // the event was the answer to a resync
	stale      bool            // the event was an edit whose conditions have failed
	assigned   map[string]bool // the entities that have got an author, if clients need marks

	// These are reused for each message, to save allocations and stack.
	write   write
	checker *policy.Checker // nil until the room has rules
}

// NewState returns a room initialized from s, or an empty room if s is nil.
func NewState(s *document.Snapshot, limits Limits) *State {
	doc := document.Open(cmp.Or(s, new(document.Snapshot)))
	return &State{
		defaults: limits.WithDefaults(),
		doc:      doc,
		handle:   document.HandleOf(doc),
		roster:   roster{sessions: map[string]*session{}, clients: map[string]*client{}},
		presence: presence{owners: map[string]*client{}, ownersByEntity: map[string][]ownedKeys{}},
		views:    clientview.NewRoom(doc),
	}
}

// Apply applies an event and returns the effects to carry out, in order. They are valid until the
// next call. An event from an unknown session only tells the room the time.
func (s *State) Apply(e Event) []output.Effect { return s.Handle(&e) }

// Handle is Apply without the copy. A socket's reader calls it, and must get by with 4 KiB of stack:
// a larger stack is shrunk by every garbage collection, and grown again by the next message.
func (s *State) Handle(e *Event) []output.Effect {
	if s.notifier.enabled {
		return s.notifier.apply(s, e)
	}
	return s.apply(e)
}

func (s *State) apply(e *Event) []output.Effect {
	x := s.roster.sessions[e.Session]
	before := s.Version()
	switch s.begin(e, x); {
	case e.Kind == Asked:
		s.handleRequest(e)
	case e.Kind == Join && x == nil:
		s.join(e)
	case x == nil:
	case e.Kind == Leave:
		s.leave(x)
	case e.Kind == Regrant:
		s.regrant(x, &e.Grant)
		s.end(e, nil)
	case e.Kind == Received:
		x.receive(e.Message)
		s.end(e, x)
	}
	s.prepareRollback(before)
	return s.out.Effects
}

// begin resets the state that belongs to one event. x is the event's session, or nil.
func (s *State) begin(e *Event, x *session) {
	s.out.Begin()
	s.violations, s.limits, s.now, s.merged, s.stale, s.assigned = nil, e.Limits, e.Now, false, false, nil
	if s.limits == nil {
		s.limits = &s.defaults
	}
	if s.doc.Journal != nil {
		s.doc.Journal.Begin(e.author(x), e.Now)
	}
	l := s.limits
	s.views.Begin(clientview.Settings{Now: e.Now, Rules: l.rules, RolesEnforced: l.hasRoles() && !l.rules.Report, Old: l.old})
	if s.before, s.moderation.regranted = s.doc.Timestamp(), nil; s.measuresAreStale(e) {
		s.enforceMeasures()
	}
}

// end finishes an event that may have written, or changed a grant. writer is the event's session, or nil.
func (s *State) end(e *Event, writer *session) {
	for _, f := range s.views.End(writer.viewOrNil()) {
		s.sendFollowUp(f, writer)
	}
	if s.assigned != nil {
		s.sendNewMarks()
	}
	if e.Kind != Asked || e.Request.Kind == request.AskWrite || e.Request.Kind == request.AskNotice {
		s.reviewSelections()
	} else if !e.Request.Kind.Reads() { // it may have replaced the document
		s.selections.current = false
		s.reviewSelections()
	}
	if len(s.roster.observers) > 0 && s.doc.Timestamp() != s.before && !s.limits.old.LacksSubjects() {
		a := e.author(writer)
		if writer == nil {
			a.Subject = "" // the change stream names no backend
		}
		s.roster.observers.sendAuthor(&s.out, a, s.doc.Timestamp())
	}
	if s.violations != nil {
		a := e.author(writer)
		s.violator = cmp.Or(a.User, a.Subject, a.Client)
	}
}

// exists reports whether the room exists from a backend's point of view: it has a document, was
// created, or is occupied.
func (s *State) exists() bool {
	return isStored(s.doc.Record(), s.doc.Timestamp()) || s.roster.visible() > 0
}

func isStored(r meta.Record, timestamp int64) bool {
	return r.Deleted == 0 && (timestamp > 0 || r.Created)
}

// Forget records that the room may have issued and lost timestamps, all of them lower than now, a
// [meta.Clock] value.
func (s *State) Forget(now int64) { s.doc.AddGap(now) }

// Merged reports whether the last event was a client's answer to a resync.
func Merged(s *State) bool { return s.merged }

// UseRules sets the rules for events that have no limits of their own.
func UseRules(s *State, r *rules.Logged) { s.defaults.rules = r }

// KeepChanges makes the room record its changes from the next event on.
func (s *State) KeepChanges() {
	if s.doc.Journal == nil {
		s.doc.Journal = document.NewJournal()
	}
}
