package embedding

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/wire/canvas"
)

// page adds notes and refreshes its token until it is stopped. It reconnects as the browser module does, and like that
// module it stops for good when it is refused. It never resends, so the server alone must keep what it acknowledges.
type page struct {
	user        *user
	board, name string

	acked   atomic.Int64 // the notes 0 to acked-1
	refused atomic.Pointer[error]
	stop    func()
}

func openPage(t *testing.T, u *user, board, name string, nodes ...*node) *page {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	p := &page{user: u, board: board, name: name, stop: func() { cancel(); running.Wait() }}
	t.Cleanup(p.stop)
	running.Go(func() {
		for try := 0; flow.Sleep(ctx, 100*time.Millisecond, nil); try++ {
			if err := p.draw(ctx, nodes[try%len(nodes)]); isFinal(err) {
				p.refused.Store(&err)
				return
			}
		}
	})
	return p
}

func isFinal(err error) bool {
	if no, ok := errors.AsType[*canvas.Refusal](err); ok {
		return no.Status < http.StatusInternalServerError && no.Status != http.StatusTooManyRequests
	}
	return canvas.EndOf(err).Code == 1008
}

func (u *user) dial(ctx context.Context, n *node, board, client string) (*canvas.Conn, error) {
	return canvas.DialWithHeader(ctx, canvas.URL("ws://"+n.listen+"/sync", board, client, "cookie"), http.Header{"Cookie": {u.cookie}, "Origin": {origin}})
}

func (p *page) draw(ctx context.Context, n *node) error {
	conn, err := p.user.dial(ctx, n, p.board, p.name)
	if err != nil {
		return err
	}
	defer conn.CloseNow()
	err = cmp.Or(conn.Send(ctx, canvas.Hello), conn.ReadUntil(ctx, `"synced"`))
	for err == nil && flow.Sleep(ctx, 20*time.Millisecond, nil) {
		key := p.key(p.acked.Load())
		_ = conn.Send(ctx, `{"type":"auth-refresh","token":"cookie"}`) // if it fails, the read below says why
		_ = conn.Send(ctx, canvas.Patch(key, `[{"`+key+`":{"_exists":true}}]`))
		if err = conn.Await(ctx, func(m canvas.Message) bool { return m.Type == "ack" }); err == nil {
			p.acked.Add(1)
		}
	}
	return err
}

func (p *page) key(n int64) string { return fmt.Sprintf("%s-%d/Note", p.name, n) }

// allDraw waits until each page has had further notes acknowledged.
func allDraw(t *testing.T, when string, pages ...*page) {
	t.Helper()
	for _, p := range pages {
		before := p.acked.Load()
		poll.Until(t, p.name+" to draw "+when, func() bool { return p.acked.Load() > before+10 || p.refused.Load() != nil })
		if err := p.refused.Load(); err != nil {
			t.Fatalf("%s has stopped for good %s: %v", p.name, when, *err)
		}
	}
}

// read returns the components that a new page gets.
func (u *user) read(t *testing.T, n *node, board string) map[string]json.RawMessage {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), poll.Timeout)
	defer cancel()
	conn, err := u.dial(ctx, n, board, "reader")
	must(t, err)
	defer conn.CloseNow()
	must(t, conn.Send(ctx, canvas.Hello))
	all := map[string]json.RawMessage{}
	must(t, conn.Await(ctx, func(m canvas.Message) bool {
		_ = json.Unmarshal(m.DocumentPatches, &[]*map[string]json.RawMessage{&all}) // most messages have none
		return m.Type == "synced"
	}))
	return all
}

// isIn fails unless a document has the first notes of a page.
func (p *page) isIn(t *testing.T, document map[string]json.RawMessage, notes int64) {
	t.Helper()
	for n := range notes {
		if document[p.key(n)] == nil {
			t.Fatalf("%s was acknowledged, and is lost", p.key(n))
		}
	}
}
