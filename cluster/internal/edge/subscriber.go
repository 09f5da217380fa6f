package edge

import (
	"cmp"
	"context"
	"sync/atomic"
	"time"

	"github.com/weftsync/weft/cluster/internal/gossip"
	"github.com/weftsync/weft/cluster/internal/nodeenv"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/engine/output"
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/memory/pieces"
	"github.com/weftsync/weft/internal/observe/trace"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
)

// subscriber is a session at its edge.
type subscriber struct {
	// Its backlog holds later frames while the owner builds a large diff for the session.
	driver.Subscriber[backlogEntry]
	edge      *Edge
	partition *partition
	client    string
	cursors   *driver.Cursors // of its room

	// entered receives one value: nil when the session has joined, or the reason it could not.
	entered chan error
	waiting atomic.Int64 // unconfirmed bytes
	left    atomic.Bool
	oldest  atomic.Int64 // when the first of unacked was received; 0 if there is none

	// guarded by partition.mu
	joined  bool       // the session now receives the room's outputs
	grant   room.Grant // without Claims
	awaited uint8      // one bit for each kind of diff that has a place in the backlog
	// diffsDone is closed when no diff is awaited any more. It is nil unless the reader waits for that.
	diffsDone chan struct{}

	unacked []arrival // the messages that await an ack, in order

	// the message being processed
	presenceOnly    bool // it contains only presence
	conditional     bool // its edit has conditions
	acked           bool // it will be acknowledged
	wantsCorrection bool // it asks for a correction
	hasOfflineEdits bool // it is a reconnect with offline edits, whose correction the next message may get again
	receivedAt      time.Duration
}

// arrival describes a message that awaits its ack.
type arrival struct {
	receivedAt   time.Duration // since the start of the incarnation
	presenceOnly bool
}

// backlogEntry is a frame in a backlog, or the place of a diff that has not arrived.
type backlogEntry struct {
	frame wire.Frame // zero for a place
	reply bool
	diff  bool
	kind  output.DiffKind
}

func newSubscriber(e *Edge, p *partition, roomID string, o room.ConnectOptions) *subscriber {
	s := &subscriber{edge: e, partition: p, client: o.Client, entered: make(chan error, 1), grant: o.Grant}
	driver.ChooseRole(e.inbound, &s.grant)
	e.inbound.Granted(&s.Intake.Refresher, s.grant)
	s.grant.Claims, s.grant.Subject = nil, engine.AuthorOf(o.Grant)
	s.Room, s.Session, s.Socket, s.Sending = roomID, cmp.Or(o.ID, driver.NewSessionID()), o.Socket, &e.sending
	s.Intake.Authorize = o.OnTokenRefresh
	return s
}

func (s *subscriber) ID() string { return s.Session }

// Info describes the session; the error is [room.ErrNoSession].
func (s *subscriber) Info() (room.SessionInfo, error) {
	s.partition.mu.Lock()
	defer s.partition.mu.Unlock()
	if s.left.Load() {
		return room.SessionInfo{}, driver.NoSession(s.Session)
	}
	return room.SessionInfo{
		Room: s.Room, ID: s.Session, Client: s.client, Permission: s.grant.Permission, Role: s.grant.Role, Metadata: s.grant.Metadata,
		Subject: s.grant.Subject, Node: gossip.NameOf(s.edge.env.ID),
	}, nil
}

func (s *subscriber) Leave() { s.LeaveFor(engine.CauseClosed) }

// LeaveFor implements [driver.LeavesFor].
func (s *subscriber) LeaveFor(why engine.Cause) {
	s.partition.mu.Lock()
	defer s.partition.mu.Unlock()
	s.edge.removeLocked(s, why)
}

// deliver sends a frame, or queues it behind a pending diff. reply is true if the frame is for
// this session alone. The partition must be locked.
func (s *subscriber) deliver(f wire.Frame, reply bool) {
	s.pass(backlogEntry{frame: f, reply: reply})
}

func (s *subscriber) pass(h backlogEntry) {
	f, size, own := h.frame, h.frame.Len(), 0
	if h.reply {
		own = size
	}
	if h.diff && s.edge.env.Memory.Excess() == 0 {
		size = 0 // a whole document may have overtaken the presence that goes before it
	}
	switch {
	case f.IsZero():
	case !s.Backlog.Building():
		s.Send(f)
	case !s.Queue(h, size, own):
		s.edge.closeSubscriberLocked(s, wire.CloseSlowConsumer)
	}
}

// reserveDiff reserves a place for a large diff; later frames queue behind it. A session that asks again
// before it has its answer is closed. The partition must be locked.
func (s *subscriber) reserveDiff(kind output.DiffKind) {
	if s.awaited&(1<<kind) != 0 {
		s.edge.closeSubscriberLocked(s, closeMissed)
		return
	}
	s.awaited |= 1 << kind
	s.Backlog.Begin()
	s.Queue(backlogEntry{kind: kind}, 0, 0)
}

// deliverDiff puts a diff in its place, and sends the backlog up to the first diff that is still missing.
// The partition must be locked.
func (s *subscriber) deliverDiff(kind output.DiffKind, diff wire.Frame) {
	if s.awaited&(1<<kind) == 0 {
		return // the previous owner already sent it, or started to
	}
	s.awaited = 0
	for _, h := range s.Backlog.End() {
		switch {
		case s.left.Load():
			return
		case !h.frame.IsZero():
			s.pass(h)
		case h.kind != kind:
			s.reserveDiff(h.kind)
		default:
			s.pass(backlogEntry{frame: diff, reply: true, diff: true})
		}
	}
	if s.awaited == 0 {
		s.wakeLocked()
	}
}

// diffTimeout is how long a message waits for its session's diffs.
const diffTimeout = 10 * time.Second

// awaitDiffs waits until the session has received its large diffs. A client sends its offline
// changes with its reconnect and again right after, and asking for the second correction before
// the first has arrived would close it every time; see reserveDiff.
func (s *subscriber) awaitDiffs() {
	s.partition.mu.Lock()
	if s.awaited == 0 || s.left.Load() {
		s.partition.mu.Unlock()
		return
	}
	if s.diffsDone == nil {
		s.diffsDone = make(chan struct{})
	}
	done := s.diffsDone
	s.partition.mu.Unlock()
	select {
	case <-done:
	case <-time.After(diffTimeout):
	}
}

// wakeLocked ends awaitDiffs.
func (s *subscriber) wakeLocked() {
	if s.diffsDone != nil {
		close(s.diffsDone)
		s.diffsDone = nil
	}
}

// Receive validates a message and forwards it to the room's owner. It blocks while too many bytes
// are in flight.
func (s *subscriber) Receive(text []byte) {
	s.edge.env.Tracer.Note(s.Room, s.Session, trace.In, text)
	if text = s.edge.inbound.Receive(s, &s.Intake, text); text != nil {
		if s.wantsCorrection {
			s.awaitDiffs()
		}
		if !s.admitMessage(len(text)) {
			s.Refuse(wire.CloseNoMemory)
			return
		}
		s.edge.config.Counts.Received.Add(1)
		s.submit(replog.Item{Kind: replog.ItemMessage, Room: s.Room, Session: s.Session, Client: s.client, Text: text, PresenceOnly: s.presenceOnly, Conditional: s.conditional})
	}
}

// The methods of a [driver.InboundSession].

// Describe identifies the session.
func (s *subscriber) Describe() (roomID, session, client string) { return s.Room, s.Session, s.client }

// Handle accepts every message, since only the owner knows whether it fits in the room.
func (s *subscriber) Handle(m *wire.Message, receivedAt time.Time) bool {
	s.presenceOnly = m.Kind == wire.Patch && len(m.Document.Patches) == 0
	s.conditional = m.IsConditional()
	s.acked = m.Kind == wire.Patch && (m.HasPatches() || len(m.Correct.Patches) > 0)
	s.wantsCorrection = m.Kind == wire.Patch && (len(m.Correct.Patches) > 0 || m.CorrectAll || s.hasOfflineEdits)
	s.hasOfflineEdits = m.Kind == wire.Reconnect && len(m.Document.Patches)+len(m.Correct.Patches) > 0
	s.receivedAt = receivedAt.Sub(s.edge.env.Start)
	return true
}

// SyncGrant implements [driver.RemoteSession]. It sends a grant change that names no session. That only advances
// the room's clock, and is answered after all earlier changes.
func (s *subscriber) SyncGrant(ctx context.Context) error {
	_, err := s.queryWithTimeout(ctx, replog.Item{Kind: replog.ItemRegrant, Room: s.Room, Client: s.client, Grant: room.Grant{Role: engine.SameRole}})
	return err
}

// Regrant forwards a grant to the room's owner.
func (s *subscriber) Regrant(g room.Grant) bool {
	g.Claims = nil
	s.submit(replog.Item{Kind: replog.ItemRegrant, Room: s.Room, Session: s.Session, Client: s.client, Grant: g})
	return !s.left.Load()
}

// SendRequest forwards a request to the room's owner, once the session has its large diffs.
func (s *subscriber) SendRequest(q *request.Request) {
	s.awaitDiffs()
	s.edge.Send(s.partition.number, replog.Item{Kind: replog.ItemRequest, Room: s.Room, Text: q.Encode()})
}

// Refuse closes the session's socket, unless the session has left.
func (s *subscriber) Refuse(c wire.Close) {
	s.partition.mu.Lock()
	defer s.partition.mu.Unlock()
	if !s.left.Load() {
		s.edge.closeSubscriberLocked(s, c)
	}
}

// Go runs task as one of the incarnation's tasks. An ending incarnation removes all subscribers
// before it waits for its tasks.
func (s *subscriber) Go(task func()) bool {
	s.partition.mu.Lock()
	defer s.partition.mu.Unlock()
	if s.left.Load() {
		return false
	}
	s.edge.env.Tasks.Go(task)
	return true
}

// submit queues an item with a copy of its text. If the text is large, submit blocks until it is
// uploaded.
func (s *subscriber) submit(it replog.Item) {
	n := it.Size()
	if !s.edge.reserve(s, &it, n) {
		return
	}
	it.Text = pieces.Append([]byte(nil), it.Text)
	if laneOf(&it) == laneLarge && !s.edge.putLarge(s, &it) {
		s.edge.release(s.partition, &it, n)
		return
	}
	s.partition.mu.Lock()
	defer s.partition.mu.Unlock()
	if s.left.Load() {
		s.edge.release(s.partition, &it, n)
		return
	}
	s.waiting.Add(int64(n))
	if it.Kind == replog.ItemMessage && s.acked {
		s.setUnackedLocked(append(s.unacked, arrival{s.receivedAt, s.presenceOnly}))
	}
	s.edge.queue(s.partition, it)
}

func (s *subscriber) setUnackedLocked(list []arrival) {
	s.unacked = list
	if len(list) == 0 {
		s.oldest.Store(0)
	} else {
		s.oldest.Store(int64(list[0].receivedAt))
	}
}

// MovingCursors tells the socket's pacer how crowded the room is.
func (s *subscriber) MovingCursors() int { return s.cursors.Moving() }

// Unanswered returns the age of the oldest message without an ack. It tells the socket's pacer that the room's owner,
// or its Redis, is slow.
func (s *subscriber) Unanswered() time.Duration {
	oldest := time.Duration(s.oldest.Load())
	if oldest == 0 {
		return 0
	}
	return time.Since(s.edge.env.Start) - oldest
}

// acknowledged records the ack for the oldest unacknowledged message. The partition must be locked.
func (s *subscriber) acknowledged(ack *replog.Output) {
	if len(s.unacked) == 0 {
		return
	}
	message := s.unacked[0]
	s.setUnackedLocked(s.unacked[1:])
	took := time.Since(s.edge.env.Start) - message.receivedAt
	if message.presenceOnly {
		return
	}
	acks := s.edge.config.Counts.AcksForwarded
	if s.edge.OwnerOf(s.partition.number) == s.edge.env.ID {
		acks = s.edge.config.Counts.AcksLocal
	}
	nodeenv.Observe(acks, took)
	s.edge.env.RecordAck(ack, took)
}
