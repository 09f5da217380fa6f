package driver

import (
	"time"

	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/wire"
)

// remindAfter is when a page that has returned with offline edits is corrected once more; see [request.AskRemind].
const remindAfter = time.Second

// reminder is a session's timer for that correction. A page reconnects and answers a resync once for each session.
type reminder struct {
	timer    *time.Timer
	answered bool
}

// note starts the timer at a reconnect with offline edits, and starts it again at the answer to a resync.
func (r *reminder) note(s InboundSession, m *wire.Message) {
	switch {
	case r.timer == nil && m.Kind == wire.Reconnect && len(m.Document.Patches)+len(m.Correct.Patches) > 0:
		_, session, _ := s.Describe()
		if room, ok := s.(RequestSender); ok {
			r.timer = time.AfterFunc(remindAfter, func() {
				s.Go(func() { room.SendRequest(&request.Request{Kind: request.AskRemind, Client: session}) })
			})
		}
	case r.timer != nil && !r.answered && patch.AnswersResync(m):
		r.answered = true
		r.timer.Reset(remindAfter)
	}
}
