package engine

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/weftsync/weft/internal/rules"
	"github.com/weftsync/weft/room/protocol"
)

// Limits bounds what one room may hold. The zero value means the defaults.
type Limits struct {
	protocol.Limits
	// MaxDocumentBytes is the approximate limit on a document's memory use. A patch that exceeds it
	// closes its sender with 1008. Default 256 MiB.
	MaxDocumentBytes int
	// MaxPresenceBytes is the same for the presence of one client. Default 4 MiB.
	MaxPresenceBytes int
	// MaxSessions limits the number of sessions in a room. Default 10,000.
	MaxSessions int
	// TombstoneTTL is how long a deleted component's tombstone is still sent to clients new to the
	// room. Returning clients receive it no matter how long they were away. By default every client
	// receives every tombstone. Set it only if no page starts with components of its own
	// (initialState): such a page keeps showing those whose deletion it is not sent.
	TombstoneTTL time.Duration
	// FirstRules applies events as releases 0.1 and 0.2 did.
	//
	// Deprecated: Leave it unset. A cluster that is being upgraded chooses by itself.
	FirstRules bool

	edition edition       // 0 means the newest
	rules   *rules.Logged // nil if there are none
}

// WithDefaults returns l with its zero fields replaced.
func (l Limits) WithDefaults() Limits {
	l.Limits = l.Limits.WithDefaults()
	if l.MaxDocumentBytes <= 0 {
		l.MaxDocumentBytes = 256 << 20
	}
	if l.MaxPresenceBytes <= 0 {
		l.MaxPresenceBytes = 4 << 20
	}
	if l.MaxSessions <= 0 {
		l.MaxSessions = 10_000
	}
	if l.TombstoneTTL <= 0 {
		l.TombstoneTTL = forever
	}
	return l
}

// State is a room as a pure function of its events. It holds the document and the sessions with
// their presence. The same events always produce the same effects. It starts no goroutines, reads
// no clock and does no I/O. It is not safe for concurrent use.
type State struct {
	limits   Limits
	doc      *Document
	sessions map[string]*session
	hidden   int // number of hidden sessions; see [IsHidden]
	// onlookers lists the hidden sessions that receive membership updates.
	onlookers []string
	clients   map[string]*client
	effects   []Effect
	write     write    // of the message that is being handled; kept here to save an allocation
	warrant   *warrant // likewise

	present      []*client          // clients with presence, in order of first announcement
	presenceSize int                // total, in bytes
	makers       map[string]*client // creator of each presence key
	holdsSize    int                // of all sessions, in bytes; see withhold.go
	greets       *Diff              // greeting cached at the last join; nil if stale

	served    []stamp         // the server's latest changes; see echo.go
	revived   map[string]bool // the entities that the current event has brought back
	loose     map[string]bool // see unbind.go
	sentWhole map[string]bool // see redelete.go
	redeleted []string        // those of them that the current event deletes
	history   *history

	violations []rules.Violation // of the last event
	violator   string

	notifies bool // notices are enabled
	notices  []Notice
	ending   bool // the room was deleted, but some sessions have yet to leave
}

type session struct {
	client *client
	grant  granted
	// keys holds the presence keys this session has announced. It is tracked only while the client
	// has several sessions; nil means all keys.
	keys map[string]bool
	// answered counts the session's catch-up diffs; see mostAnswered.
	answered int
	// excessBytes is the number of correction bytes sent beyond the session's allowance; see plainAnswer.
	excessBytes int
	// cause is why the room itself has closed the session.
	cause Cause
	// suppressed means that the join notice was suppressed.
	suppressed bool
	// subject is the author of its edits; see [AuthorOf]. Only a new token changes it.
	subject  string
	back     returning
	sight    sight
	repeated map[uint64]repetition // by the hash of a key; see insist.go
	// holds is nil until it is needed; see withhold.go.
	holds *holds
}

// granted is the part of a [Grant] that a room keeps. The rest is for the socket handler.
type granted struct {
	Permission Permission
	Metadata   json.RawMessage
	Role       string
}

func (g granted) whole() Grant {
	return Grant{Permission: g.Permission, Metadata: g.Metadata, Role: g.Role}
}

// NewState returns a room initialized from s, or an empty room if s is nil.
func NewState(s *Snapshot, limits Limits) *State {
	doc := newDocument()
	if s != nil {
		doc = s.Document()
	}
	return &State{
		limits:   limits.WithDefaults(),
		doc:      doc,
		sessions: map[string]*session{},
		clients:  map[string]*client{},
		makers:   map[string]*client{},
	}
}

// Document returns the room's document. The caller must not modify or retain it.
func (s *State) Document() *Document { return s.doc }

// Version changes whenever anything that a room stores changes. Versions can be compared with ==.
type Version struct {
	Timestamp int64
	record    *Record
}

// Version returns the room's current version.
func (s *State) Version() Version { return Version{s.doc.timestamp, s.doc.record} }

// Memory estimates the memory used by the document and by presence, in bytes.
func (s *State) Memory() (document, presence int) { return s.doc.memory, s.presenceSize + s.holdsSize }

// Sessions is the number of sessions.
func (s *State) Sessions() int { return len(s.sessions) }

// Session returns a session's client and grant. The grant omits the fields meant for the socket
// handler.
func (s *State) Session(id string) (client string, grant Grant, ok bool) {
	if x, ok := s.sessions[id]; ok {
		return x.client.id, x.grant.whole(), true
	}
	return "", Grant{}, false
}

// Apply applies an event and returns the effects to carry out, in order. They are valid until the
// next call. Events from unknown sessions are ignored.
func (s *State) Apply(e Event) []Effect { return s.Handle(&e) }

// Handle is Apply without the copy. A socket's reader calls it, and must get by with 4 KiB of stack:
// a larger one is shrunk by every garbage collection, and grown again by the next message.
func (s *State) Handle(e *Event) []Effect {
	if s.notifies {
		return s.noticing(e)
	}
	return s.apply(e)
}

func (s *State) apply(e *Event) []Effect {
	clear(s.effects)
	s.effects, s.violations = s.effects[:0], nil
	if s.history != nil {
		s.history.begin(e, s.sessions[e.Session])
	}
	limits, before := &s.limits, s.doc.timestamp
	if e.Limits != nil {
		limits = e.Limits
	}
	switch e.Kind {
	case Join:
		s.join(e, limits)
		return s.effects
	case Asked:
		a := s.answer(e.Request, limits, e.Now)
		s.relink(nil, before, e.Now)
		s.unbind(limits, e.Now)
		s.redelete("", e.Now)
		if s.effects = append(s.effects, Effect{Answer: a}); s.violations != nil {
			s.noteViolator(e, nil)
		}
		return s.effects
	}
	x, ok := s.sessions[e.Session]
	if !ok {
		return nil
	}
	switch e.Kind {
	case Leave:
		s.leave(e.Session, x)
	case Regrant:
		x.grant.Permission, x.subject = e.Grant.Permission, cmp.Or(e.Grant.Subject, x.subject)
		if e.Grant.Role != SameRole {
			x.grant.Role = e.Grant.Role
		}
		if e.Grant.Metadata != nil {
			x.grant.Metadata = e.Grant.Metadata
			if len(e.Grant.Metadata) == 0 {
				x.grant.Metadata = nil
			}
			s.introduce(s.onlookers, x)
		}
	case Received:
		s.write = write{Message: e.Message, limits: limits, now: e.Now, id: e.Session, by: x, size: len(e.Message.Document.Raw)}
		s.receive(&s.write)
		s.write = write{}
		s.relink(x, before, e.Now)
		s.unbind(limits, e.Now)
		if s.redelete(e.Session, e.Now); s.violations != nil {
			s.noteViolator(e, x)
		}
	}
	return s.effects
}

func (s *State) send(to string, f protocol.Frame) {
	s.effects = append(s.effects, Effect{To: to, Frame: f})
}

// sendDiff sends a diff to a session. Unless atOnce is set, the diff is built later, without blocking
// the room.
func (s *State) sendDiff(to string, d *Diff, atOnce bool) {
	if atOnce {
		s.send(to, d.Frame())
	} else {
		s.effects = append(s.effects, Effect{To: to, Diff: d})
	}
}

func (s *State) broadcast(except string, f protocol.Frame) {
	s.effects = append(s.effects, Effect{Except: except, Frame: f})
}

// close closes a session. Its cause defaults to CauseLimit.
func (s *State) close(session string, c protocol.Close) {
	if x := s.sessions[session]; x != nil && x.cause == "" {
		x.cause = CauseLimit
	}
	s.effects = append(s.effects, Effect{To: session, Close: &c})
}

func (s *State) join(e *Event, limits *Limits) {
	if _, ok := s.sessions[e.Session]; ok {
		return
	}
	if len(s.sessions) >= limits.MaxSessions {
		s.close(e.Session, protocol.CloseRoomFull)
		return
	}
	if why := s.Bars(e.Client, e.Now); why != nil {
		s.close(e.Session, *why)
		return
	}
	x := s.enter(e.Session, e.Client, e.Grant)
	s.hear(&x.sight, e.Now)
	if limits.has(edition2) {
		x.subject = AuthorOf(e.Grant)
	}
	if d := s.greeting(x.client); d != nil {
		s.sendDiff(e.Session, d, d.Size() <= smallDocument)
	}
	s.broadcastCount(e.Session)
	s.welcome(e.Session, x)
}

// broadcastCount broadcasts the session count after a session joins or leaves, unless that session is
// hidden.
func (s *State) broadcastCount(session string) {
	if !IsHidden(session) {
		s.broadcast("", protocol.ClientCount(len(s.sessions)-s.hidden))
	}
}

// Bars returns why a client may not join, or nil if it may.
func (s *State) Bars(client string, now int64) *protocol.Close {
	if s.doc.record == nil {
		return nil
	}
	if s.doc.record.Deleted > now {
		return &protocol.CloseRoomDeleted
	}
	if ban, banned := s.doc.record.ban(client, now); banned {
		why := banClose(ban.Reason)
		return &why
	}
	return nil
}

// Changed describes the document change made by an event that was just applied. If the event was a
// request, answer is its answer.
func (s *State) Changed(room string, e Event, answer *Answer) DocumentPatch {
	p := DocumentPatch{Room: room, Session: e.Session, Timestamp: s.doc.timestamp}
	if e.Request == nil {
		p.Client, _, _ = s.Session(e.Session)
		p.Patches = slices.Clone(e.Message.Document.Raw)
		return p
	}
	p.Client, p.Patches = cmp.Or(e.Request.Client, "server"), answer.Patches
	if p.Patches == nil { // the room was created or deleted
		m := missed{since: noTimestamp}
		if e.Request.Kind.Unguarded() == AskDelete {
			m.since = float64(s.doc.timestamp - 1)
		}
		patch, _ := appendDiff([]byte("["), s.doc.pages, m)
		patch = append(patch, ']')
		p.Patches = patch
	}
	return p
}

// SessionInfo describes a session.
type SessionInfo struct {
	Room       string          `json:"-"`
	ID         string          `json:"sessionId"`
	Client     string          `json:"clientId"`
	Permission Permission      `json:"permissions"`
	Role       string          `json:"role,omitempty"`
	Metadata   json.RawMessage `json:"metadata,omitempty"`
	Node       string          `json:"node,omitempty"` // node holding the socket; empty if there is only one
}

// Hidden reports whether clients neither see nor count the session; see [IsHidden].
func (i SessionInfo) Hidden() bool { return IsHidden(i.ID) }

// HiddenMark begins the id of a session that clients neither see nor count.
const HiddenMark = "."

// IsHidden reports whether a session's id begins with [HiddenMark].
func IsHidden(session string) bool { return strings.HasPrefix(session, HiddenMark) }

// DocumentPatch is a change that has been applied to a document.
type DocumentPatch struct {
	Room      string
	Session   string // empty for a backend write
	Client    string
	Timestamp int64
	// Patches is the JSON list of patches, as received.
	Patches json.RawMessage
}
