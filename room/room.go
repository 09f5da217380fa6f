package room

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/output"
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/memory/budget"
	"github.com/weftsync/weft/internal/storage/wal"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room/protocol"
)

// Errors returned by rooms and their manager.
var (
	// ErrClosed means that the room or the manager is closed. Idle rooms close, so request the room
	// from the manager again.
	ErrClosed = driver.ErrClosed
	// ErrFull means that the room has reached its session limit.
	ErrFull = errors.New("room is full")
	// ErrNoSession means that the session is not in the room.
	ErrNoSession = driver.ErrNoSession
)

// Socket is where a session's messages go. Its methods are called with the room
// locked: they must return at once and not call back into the room. They may
// be called after the socket has closed.
type Socket interface {
	// Send queues one message. Messages go out in order; if one cannot, the
	// socket must close rather than skip it.
	Send(f protocol.Frame)
	// Close sends what is queued, then the close, and ends the socket.
	Close(c protocol.Close)
}

// Room is one live room: its state, its sessions' sockets, and the logic that saves it. It is safe
// for concurrent use.
type Room struct {
	id      string
	config  Config
	manager *Manager
	inbound *driver.Inbound
	sending driver.Sending
	diffs   driver.Diffs[*subscriber]

	mu          sync.Mutex
	state       *engine.State
	subscribers map[string]*subscriber
	order       []*subscriber // in join order
	closed      bool
	used        bool        // it has had a session or a request
	mustResume  bool        // see resume.go
	deletions   int         // see deletion.go
	idle        *time.Timer // runs while there is no session

	counts   driver.Counts
	cursors  driver.Cursors
	counting *time.Timer // runs while a count is pending

	weight driver.Weight

	log             *wal.Writer   // nil without a write-ahead log
	held            []heldMessage // oldest first
	releasing       bool          // the log will open the gates; see gatedRooms
	releasedAt      logState      // at the last release
	drainTimedOutAt int64         // see drainGatesLocked

	gone        atomic.Pointer[goneRoom] // nil unless the storage has returned ErrGone; set with mu held
	saver       saver
	callbacks   callbacks
	answer      *request.Answer // answer to the current request
	noticeTimer *time.Timer     // fires the next document change notice; nil if none is pending
	notifiedAt  time.Time       // time of the last document change notice
	applied     time.Time       // when the last event was applied, if Spans is set
}

// subscriber is a session's connection state in a room.
type subscriber struct {
	driver.Subscriber[output.Effect]
	closed bool // the socket is closed; messages are dropped until it leaves
	growth budget.Growth
	gate   *gate // nil unless messages wait for the write-ahead log
	held   int   // how many of its messages wait for space on the disk
}

func newRoom(m *Manager, id string, p *prepared) *Room {
	config, state := p.config, p.state
	r := &Room{
		id: id, config: config, manager: m, log: p.log,
		inbound:     m.inbound,
		sending:     driver.Sending{Tracer: &m.config.env.Tracer, Traffic: &m.stats.Traffic, Budget: config.env.Memory, MaxWaitingBytes: config.MaxWaitingBytes},
		state:       state,
		mustResume:  needsResume(config.storage, engine.DocumentOf(state).Timestamp()),
		subscribers: map[string]*subscriber{},
	}
	r.diffs = driver.Diffs[*subscriber]{Budget: config.env.Memory, CPU: m.cpu, Go: m.tasks.Go, Send: r.sendDiff}
	r.diffs.Deflates = func(s *subscriber) bool { return driver.Deflates(s.Session) }
	if m.config.PerRoom != nil && !m.sharesInbound(config) {
		r.inbound = driver.NewInbound(m.ctx, m.inboundConfig(config))
	}
	r.updateFootprint()
	r.saver.init(r)
	r.mu.Lock() // against the room's own timers
	defer r.mu.Unlock()
	if p.replayed.Changed {
		r.saver.changed(p.replayed.Changes)
	}
	r.idle = m.after(config.IdleTimeout, r.onIdle)
	return r
}

// ID is the room's id.
func (r *Room) ID() string { return r.id }

// ConnectOptions describes a new session.
type ConnectOptions struct {
	// ID is a session id that is unique and never reused, for callers that need it in advance. If it is empty,
	// one is generated.
	ID     string
	Socket Socket
	Client string // the clientId
	Grant  Grant
	// OnTokenRefresh reauthorizes the session when its client sends a new token. If it is nil, the
	// function in [Config] is used.
	OnTokenRefresh func(TokenRefresh) (Grant, error)
}

// Connect adds a session. It may return [ErrClosed], [ErrFull], [ErrDeleted] or
// [ErrBanned].
func (r *Room) Connect(o ConnectOptions) (Session, error) {
	s := new(subscriber)
	s.Room, s.Session, s.Socket, s.Sending = r.id, cmp.Or(o.ID, driver.NewSessionID()), o.Socket, &r.sending
	s.Intake.Authorize = o.OnTokenRefresh
	if o.OnTokenRefresh == nil {
		s.Intake.Authorize = r.config.OnTokenRefresh
	}
	driver.ChooseRole(r.inbound, &o.Grant)
	r.inbound.Granted(&s.Intake.Refresher, o.Grant)
	r.mu.Lock()
	defer r.unlock()
	if r.closed {
		return nil, ErrClosed
	}
	if r.manager.nodeState.refusing.Load() && !engine.IsHidden(s.Session) {
		return nil, driver.ErrDrained
	}
	if r.state.Sessions() >= r.config.Limits.MaxSessions {
		return nil, ErrFull
	}
	now := meta.Clock(time.Now())
	if why := engine.Bars(r.state, o.Client, engine.AuthorOf(o.Grant), now); why != nil {
		return nil, engine.Barred(*why)
	}
	r.subscribers[s.Session], r.used = s, true
	r.order = append(r.order, s)
	r.applyLocked(&engine.Event{Kind: engine.Join, Session: s.Session, Client: o.Client, Grant: o.Grant, Now: now})
	if !engine.IsHidden(s.Session) {
		r.manager.stats.sessions.Add(1)
	}
	if r.config.OnSessionJoined != nil {
		joined := SessionAdded{Room: r.id, Session: s.Session, Client: o.Client, Present: len(r.order)}
		r.callbacks.Add(func() { r.config.OnSessionJoined(joined) })
	}
	return &localSession{room: r, subscriber: s}, nil
}

// unlock unlocks the room and then starts the pending callbacks.
func (r *Room) unlock() {
	r.mu.Unlock()
	r.callbacks.start(r)
}

// applyLocked applies an event and carries out its effects. A panic in the engine ends only the
// session that caused it.
func (r *Room) applyLocked(e *engine.Event) {
	if r.mustResume {
		r.resumeLocked(e)
	}
	before := r.state.Version()
	effects, err := r.tryApply(e)
	if r.config.env.Spans != nil {
		r.applied = time.Now()
	}
	if err != nil {
		if r.state.Version() != before {
			r.log.Append(engine.DocumentOf(r.state), nil)
			r.saver.changed(nil) // changes applied before the panic are visible to others
		}
		r.panickedLocked(e.Session, err)
		return
	}
	var closed []*subscriber
	for i := range effects {
		if s := r.subscribers[effects[i].To]; s != nil && effects[i].Close != nil {
			closed = append(closed, s)
			r.drainGatesLocked()
		}
		r.applyEffect(&effects[i])
	}
	if after := r.state.Version(); after != before {
		r.saver.changed(r.state.Changes())
		r.saver.expediteAfterLoss(before.Timestamp)
		if after.Timestamp != before.Timestamp && r.config.OnDocumentPatch != nil {
			r.reportPatchLocked(e)
		}
	}
	for _, s := range closed {
		r.leaveLocked(s, "")
	}
	r.notifyChangesLocked()
}

func (r *Room) reportPatchLocked(e *engine.Event) {
	patch := r.state.Changed(r.id, *e, r.answer)
	r.callbacks.Add(func() { r.config.OnDocumentPatch(patch) })
}

// panickedLocked ends the session whose event broke the engine.
func (r *Room) panickedLocked(session string, err error) {
	r.manager.stats.panics.Add(1)
	r.callbacks.Add(func() { // logging may be slow, and the room is locked
		r.config.Logger.Error("a message caused a panic in the room's engine; its sender is disconnected", "room", r.id, "session", session, "panic", err)
	})
	if s := r.subscribers[session]; s != nil {
		r.settleLocked()
		s.Socket.Close(wire.CloseInternal)
		r.leaveLocked(s, engine.CauseClosed)
	}
}

func (r *Room) tryApply(e *engine.Event) (effects []output.Effect, err error) {
	defer func() {
		if p := recover(); p != nil {
			// Omit the panic value: it may quote the document.
			effects, err = nil, fmt.Errorf("%T at %s", p, debug.Stack())
		}
	}()
	if hook := r.manager.beforeApply; hook != nil {
		hook(e.Message)
	}
	engine.UseRules(r.state, rules.LoggedOf(r.manager.config.Rules))
	before := r.state.Version()
	if effects = r.state.Handle(e); r.state.Version() != before {
		r.log.Append(engine.DocumentOf(r.state), r.state.Changes()) // the gates keep the change from clients meanwhile
	}
	if e.Kind == engine.Asked || r.config.OnDocumentPatch != nil || len(r.state.Notices()) > 0 {
		r.log.AwaitFolder() // no gate keeps it from the backend
	}
	if author, found := engine.Violations(r.state); found != nil {
		driver.NoteViolations(r.manager.config.Rules, r.manager.config.env.Journal, r.id, author, found)
	}
	if engine.Stale(r.state) {
		r.manager.stats.staleEdits.Add(1)
	}
	r.updateFootprint()
	r.logNotices() // before any client sees the event
	return effects, nil
}

func (r *Room) logNotices() {
	if n := r.state.Notices(); len(n) > 0 {
		r.config.Notices.Append(r.id, r.state.Noticed(), n)
	}
}

// leave removes a session, if the room still has it.
func (r *Room) leave(s *subscriber, why engine.Cause) {
	r.mu.Lock()
	defer r.unlock()
	r.leaveLocked(s, why)
}

func (r *Room) leaveLocked(s *subscriber, why engine.Cause) {
	if r.subscribers[s.Session] != s {
		return
	}
	client, _, _ := r.state.Session(s.Session)
	delete(r.subscribers, s.Session)
	r.order = slices.DeleteFunc(r.order, func(x *subscriber) bool { return x == s })
	r.dropBacklog(s)
	r.dropHeldLocked(s)
	if !engine.IsHidden(s.Session) {
		r.manager.stats.sessions.Add(-1)
	}
	if effects, err := r.tryApply(&engine.Event{Kind: engine.Leave, Session: s.Session, Cause: why, Now: meta.Clock(time.Now())}); err == nil {
		for i := range effects {
			r.applyEffect(&effects[i])
		}
	}
	if len(r.order) == 0 && !r.closed {
		r.idle = r.manager.rearm(r.idle, r.idleTimeout(), r.onIdle)
	}
	if r.config.OnSessionRemoved != nil {
		removed := SessionRemoved{Room: r.id, Session: s.Session, Client: client, Remaining: len(r.order)}
		r.callbacks.Add(func() { r.config.OnSessionRemoved(removed) })
	}
}

// Snapshot returns the document's current state.
func (r *Room) Snapshot() *Snapshot {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.log.AwaitFolder()
	return r.state.Document().Snapshot()
}

// SessionCount is the number of sessions.
func (r *Room) SessionCount() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.order)
}

// Sessions lists the sessions in the order in which they joined.
func (r *Room) Sessions() []SessionInfo {
	r.mu.Lock()
	defer r.mu.Unlock()
	list := make([]SessionInfo, 0, len(r.order))
	for _, s := range r.order {
		info, _ := r.infoLocked(s.Session)
		list = append(list, info)
	}
	return list
}

// Session describes one session. It may return [ErrNoSession].
func (r *Room) Session(id string) (SessionInfo, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.infoLocked(id)
}

func (r *Room) infoLocked(id string) (SessionInfo, error) {
	info, ok := engine.Describe(r.state, id, meta.Clock(time.Now()))
	if !ok {
		return SessionInfo{}, driver.NoSession(id)
	}
	info.Room = r.id
	return info, nil
}

// SetPermission changes what a session may do, starting with its next message. It may return
// [ErrNoSession].
func (r *Room) SetPermission(id string, p Permission) error {
	return r.regrant(id, driver.PermissionChange(p))
}

// SetMetadata replaces a session's metadata; nil clears it. It may return [ErrNoSession].
func (r *Room) SetMetadata(id string, metadata json.RawMessage) error {
	return r.regrant(id, driver.MetadataChange(metadata))
}

func (r *Room) regrant(id string, change Grant) error {
	r.mu.Lock()
	defer r.unlock()
	_, grant, ok := r.state.Session(id)
	if !ok {
		return driver.NoSession(id)
	}
	change.Permission = cmp.Or(change.Permission, grant.Permission)
	r.applyLocked(&engine.Event{Kind: engine.Regrant, Session: id, Grant: change, Now: meta.Clock(time.Now())})
	return nil
}

// Disconnect closes a session's socket and removes the session. It may return [ErrNoSession].
// The client reconnects at once; to keep it out, use [Host]'s Ban.
func (r *Room) Disconnect(id string, c protocol.Close) error {
	return r.disconnect(id, driver.Kick(c), engine.CauseKicked)
}

func (r *Room) disconnect(id string, c protocol.Close, why engine.Cause) error {
	r.mu.Lock()
	defer r.unlock()
	s := r.subscribers[id]
	if s == nil {
		return driver.NoSession(id)
	}
	r.drainGatesLocked()
	s.Socket.Close(c)
	r.leaveLocked(s, why)
	return nil
}

// shut closes the room for good: no event is applied after it, so what the
// document holds now is final. It closes the sockets.
func (r *Room) shut(c protocol.Close) {
	r.mu.Lock()
	defer r.unlock()
	if r.closed {
		return
	}
	r.closed = true
	r.manager.stop(r.idle)
	r.manager.stop(r.counting)
	r.drainGatesLocked()
	for _, s := range r.order {
		r.closeLocked(s, c) // close all first, so no client sees the others leave
	}
	r.flushChangesLocked()
	for _, s := range slices.Clone(r.order) {
		r.leaveLocked(s, engine.CauseOf(c))
	}
}
