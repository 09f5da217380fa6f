package pacing

import (
	"bytes"
	"cmp"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/weftsync/weft/internal/observe/overload"
	"github.com/weftsync/weft/internal/wire"
)

// Session is where a client's messages go. It does not retain text.
type Session interface{ Receive(text []byte) }

// cursorCounter is a [Session] that knows how many cursors of its room are moving.
type cursorCounter interface{ MovingCursors() int }

// remote is a [Session] whose room may be slow while this node is not.
type remote interface {
	// Unanswered returns the age of the oldest message that has no ack yet.
	Unanswered() time.Duration
}

// Socket is where a room's messages go.
type Socket interface {
	Send(wire.Frame)
	Close(wire.Close)
	CloseGently(wire.Close)
}

// Pacer stands between one socket and its session, in both directions. It is safe for concurrent use.
type Pacer struct {
	// These are fixed after construction.
	Socket
	Load  *overload.Gauge
	Tasks *sync.WaitGroup // waits for the timer

	acks pendingAcks

	// order is held while the session receives a message, which may block. It guards the fields below.
	order         sync.Mutex
	buffered      *bufferedMoves
	passedAt      time.Time
	interval      time.Duration // between two moves, as of the last message
	sentPace      pace
	paceCheckedAt time.Time // when the pace was last checked for a change

	mu      sync.Mutex
	timer   *time.Timer // passes the buffered moves on if no message follows
	stopped bool
}

// buffered is the moves that wait for the end of the interval.
type bufferedMoves struct {
	merged
	ids   [][]byte
	first []byte // as it was sent
}

// message returns the one message that stands for the moves. It has the id of the last.
func (h *bufferedMoves) message() []byte {
	if len(h.ids) == 1 {
		return h.first
	}
	return slices.Concat([]byte(`{"type":"patch","messageId":`), h.ids[len(h.ids)-1], []byte(`,"ephemeralPatches":`), h.list(), []byte("}"))
}

const (
	// slowAckThreshold is the wait for an ack from which further moves would only queue.
	slowAckThreshold = 200 * time.Millisecond
	// grace is how long due moves wait for the client's next move, which has a fresher position and saves a timer's run.
	grace = 50 * time.Millisecond
	// paceMessageInterval is the minimum time between two pace messages.
	paceMessageInterval = 500 * time.Millisecond
	// maxMergedIDs and maxIDBytes bound the ids of one merged move.
	maxMergedIDs = 64
	maxIDBytes   = 80
)

// Receive passes a client's message to its session, now or as part of a later one. It does not retain text.
func (p *Pacer) Receive(s Session, text []byte) {
	p.Load.Count(1)
	p.order.Lock()
	defer p.order.Unlock()
	p.setInterval(p.intervalFor(s))
	wait := p.interval - time.Since(p.passedAt)
	if (wait > 0 || p.buffered != nil) && p.buffer(text) {
		if wait <= 0 || p.buffered.isFull() || len(p.buffered.ids) == maxMergedIDs {
			p.beginInterval()
			p.flush(s)
		} else if len(p.buffered.ids) == 1 {
			p.flushAfter(s, wait+grace)
		}
		return
	}
	if wait <= 0 || p.buffered != nil {
		p.beginInterval()
	}
	p.flush(s)
	s.Receive(text)
}

func (p *Pacer) pace(s Session) pace {
	cursors := 0
	if room, ok := s.(cursorCounter); ok {
		cursors = room.MovingCursors()
	}
	return paceFor(p.Load.Level(), cursors)
}

// intervalFor returns the time between two of the session's moves.
func (p *Pacer) intervalFor(s Session) time.Duration {
	// A message waits for the round trip in flight, and then for its own.
	if remoteSession, ok := s.(remote); ok && remoteSession.Unanswered() > slowAckThreshold && remoteSession.Unanswered() > slowAckThreshold+2*p.Load.Distance() {
		return overload.SlowestPresence
	}
	if d := p.pace(s).presence; d > quickest {
		return d
	}
	return 0 // both clients keep that pace by themselves
}

// setInterval begins a new pace at a random point of its interval, unless the session has paused. Otherwise all sessions
// would change in step, and their moves would come in bursts that look like more load.
func (p *Pacer) setInterval(d time.Duration) {
	if d != p.interval && d > 0 && time.Since(p.passedAt) < max(d, p.interval) {
		p.passedAt = time.Now().Add(-rand.N(d))
	}
	p.interval = d
}

// beginInterval counts from when the last interval ended, unless that is long ago. So a page that sends more often gets
// the same rate as one that keeps the pace, and the latter is not delayed when its connection jitters.
func (p *Pacer) beginInterval() {
	late := min(max(0, time.Since(p.passedAt)-p.interval), grace)
	p.passedAt = time.Now().Add(-late)
}

// buffer merges a message into the buffered moves, and reports whether it could.
func (p *Pacer) buffer(text []byte) (isBuffered bool) {
	withMove(text, func(m *wire.Message) {
		if m.ID == nil || len(m.ID) > maxIDBytes || p.acks.isFull() {
			return
		}
		if p.buffered == nil {
			p.buffered = &bufferedMoves{first: bytes.Clone(text)}
		}
		p.buffered.add(&m.Presence)
		p.buffered.ids = append(p.buffered.ids, bytes.Clone(m.ID))
		isBuffered = true
	})
	return isBuffered
}

// flush passes the buffered moves on as one message.
func (p *Pacer) flush(s Session) {
	h := p.buffered
	if h == nil {
		return
	}
	p.buffered = nil
	p.mu.Lock()
	p.stopTimerLocked()
	p.mu.Unlock()
	if len(h.ids) > 1 {
		p.acks.add(h.ids)
	}
	s.Receive(h.message())
}

func (p *Pacer) flushAfter(s Session, d time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.stopped {
		return
	}
	p.Tasks.Add(1)
	p.timer = time.AfterFunc(d, func() {
		defer p.Tasks.Done()
		p.order.Lock()
		defer p.order.Unlock()
		p.passedAt = time.Now()
		p.flush(s)
	})
}

func (p *Pacer) stopTimerLocked() {
	if p.timer != nil && p.timer.Stop() {
		p.Tasks.Done()
	}
	p.timer = nil
}

// Stop is called when the session leaves. Its presence goes with it, so buffered moves no longer matter.
func (p *Pacer) Stop() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.stopped = true
	p.stopTimerLocked()
}

// SendPace tells the browser module how often to send, if that has changed. Only a page that sends needs to know. Each
// session checks on its own schedule, so that pages do not synchronize.
func (p *Pacer) SendPace(s Session) {
	p.order.Lock()
	defer p.order.Unlock()
	if time.Since(p.paceCheckedAt) < paceMessageInterval {
		return
	}
	p.paceCheckedAt = time.Now()
	if now := p.pace(s); now != cmp.Or(p.sentPace, pace{quickest, quickest}) { // the module starts at the quickest
		p.sentPace = now
		p.Socket.Send(now.frame().AsSoft())
	}
}

// Send passes a room's message to the socket, after the acks that it stands for.
func (p *Pacer) Send(f wire.Frame) {
	for _, ack := range p.acks.before(f) {
		p.Socket.Send(ack)
	}
	p.Socket.Send(f)
}
