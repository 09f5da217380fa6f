package replay

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coder/websocket"

	"github.com/weftsync/weft/internal/wire/canvas"
)

// user is one person at work. This file has what they send, and listen.go what they receive.
type user struct {
	crowd     *Crowd
	room      *room
	client    string
	offset    time.Duration
	isVisitor bool // it only loads the board, and measures nothing
	ctx       context.Context
	leave     context.CancelFunc
	tasks     sync.WaitGroup

	presencePace, editPace atomic.Int64 // as the room has told the module

	// play owns these.
	ids      newIDs
	unsent   batch
	sentAt   time.Duration
	messages int
	edits    int

	// listen owns these.
	server    int
	timestamp int64 // the latest that the room has sent
	notesSeen int   // at the last join
	cursors   map[string]*sighting

	mu      sync.Mutex
	conn    *canvas.Conn // nil while offline
	unacked []sentEdit
}

type sentEdit struct {
	id   string
	text []byte
	at   time.Duration // when it was sent on the current socket
}

func newUser(c *Crowd, r *room, server int) *user {
	u := &user{crowd: c, room: r, server: server, client: NewUUID(), ids: newIDs{}, cursors: map[string]*sighting{}}
	u.ctx, u.leave = context.WithCancel(c.ctx)
	return u
}

// play sends the script from the user's offset until they leave.
func (u *user) play() {
	c := u.crowd
	n, before := c.script.from(u.offset)
	for _, x := range before {
		u.unsent.add(x, u.ids, 0)
	}
	timer := time.NewTimer(0)
	defer timer.Stop()
	for zero := c.playTime() - u.offset; !c.resting.Load(); {
		stepAt, sendAt := zero+time.Duration(c.paused.Load())+c.script[n].at, u.sendAt()
		if wait := min(stepAt, sendAt) - c.now(); wait > 0 || u.ctx.Err() != nil {
			timer.Reset(wait)
			select {
			case <-timer.C:
				continue // a pause may have postponed the step meanwhile
			case <-u.ctx.Done():
				return
			}
		}
		if sendAt <= stepAt {
			u.send()
			continue
		}
		u.take(c.script[n], stepAt)
		if n++; n == len(c.script) {
			n, zero = 0, zero+c.script.length()
			if c.Revisits {
				u.tasks.Go(u.revisit)
			}
		}
	}
}

// sendAt returns when the unsent steps are due.
func (u *user) sendAt() time.Duration {
	const never = 1000 * time.Hour
	switch {
	case u.unsent.isEmpty():
		return never
	case !u.crowd.Module:
		return 0
	case u.unsent.urgent:
		return u.sentAt + time.Duration(u.editPace.Load())
	}
	return u.sentAt + time.Duration(u.presencePace.Load())
}

func (u *user) take(x step, due time.Duration) {
	u.unsent.add(x, u.ids, due)
	if w := u.crowd.windowAt(due); w != nil {
		w.frames.Add(1)
		w.add(&w.lags, u.crowd.now()-due)
		if x.edit && x.stampAt > 0 {
			w.due.Add(u.room.members.Load() - 1)
		}
	}
}

const (
	noteEvery = 4 // edits
	noteKey   = `/note"`
)

func (u *user) send() {
	b := u.unsent
	u.unsent, u.sentAt = batch{}, u.crowd.now()
	u.messages++
	id := u.client + "-" + strconv.Itoa(u.messages)
	if u.crowd.Module {
		id = u.client + "." + strconv.Itoa(u.messages) // the room keeps a receipt
	}
	u.mu.Lock()
	if len(b.document) > 0 && u.crowd.Notes && !u.crowd.resting.Load() {
		if u.edits++; u.edits%noteEvery == 0 {
			b.document = append(b.document, fmt.Appendf(nil, `{"%s-%d%s:{"_exists":true}}`, u.client, u.room.notes.Add(1), noteKey))
		}
	}
	text := b.message(id)
	if len(b.document) > 0 {
		u.unacked = append(u.unacked, sentEdit{id, text, u.sentAt})
	}
	conn := u.conn
	u.mu.Unlock()
	write(conn, text)
}

// write leaves a failure for the reader to notice.
func write(conn *canvas.Conn, text []byte) {
	if conn != nil {
		_ = conn.Write(context.Background(), websocket.MessageText, text)
	}
}

// use repeats the edits without an ack on a new connection, and sends later ones there. conn is nil while offline.
func (u *user) use(conn *canvas.Conn) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.conn = conn
	for n, edit := range u.unacked {
		u.unacked[n].at = u.crowd.now()
		write(conn, edit.text)
	}
}

func (u *user) acknowledged(id []byte, now time.Duration) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if len(u.unacked) > 0 && u.unacked[0].id == string(id) {
		if w := u.crowd.windowAt(u.unacked[0].at); w != nil {
			w.add(&w.acks, now-u.unacked[0].at)
		}
		u.unacked = slices.Delete(u.unacked, 0, 1)
	}
}

func (u *user) isSaving() bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return len(u.unacked) > 0
}

// awaitedSince returns when the user's edits of a window that have no ack yet were sent.
func (u *user) awaitedSince(w *window) (sent []time.Duration) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, edit := range u.unacked {
		if u.conn != nil && w.has(edit.at) {
			sent = append(sent, edit.at)
		}
	}
	return sent
}
