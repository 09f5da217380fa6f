package balancers

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/wire/canvas"
)

// pause is the time between a page's edits, and between its attempts to connect.
const pause = 250 * time.Millisecond

// page keeps a socket open and edits, and reconnects whenever that fails.
type page struct {
	url     string
	acks    atomic.Int64
	failure atomic.Pointer[error] // the latest
}

type pages []*page

// openPages opens two pages in each of eight rooms, until the test ends.
func openPages(t *testing.T, addr, prefix string) (all pages) {
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	for n := range 16 {
		p := &page{url: canvas.URL("ws://"+addr+"/", fmt.Sprint(prefix, "-", n/2), fmt.Sprint("page-", n), token)}
		all = append(all, p)
		running.Go(func() {
			for t.Context().Err() == nil {
				err := p.work(t.Context())
				p.failure.Store(&err)
				rest(t.Context())
			}
		})
	}
	return all
}

func rest(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-time.After(pause):
	}
}

// work connects once, and edits until the socket ends.
func (p *page) work(ctx context.Context) error {
	conn, err := canvas.Dial(ctx, p.url)
	if err != nil {
		return err
	}
	defer conn.CloseNow()
	for {
		n := p.acks.Load()
		if err := conn.Edit(ctx, fmt.Sprint("m", n), fmt.Sprintf(`[{"note/Note":{"_exists":true,"x":%d}}]`, n)); err != nil {
			return err
		}
		p.acks.Add(1)
		rest(ctx)
	}
}

// awaitAcks waits until each page has had an edit acknowledged that it sent from now on.
func (all pages) awaitAcks(t *testing.T, when string) {
	t.Helper()
	before := make([]int64, len(all))
	for n, p := range all {
		before[n] = p.acks.Load()
	}
	var waiting *page
	defer func() {
		if t.Failed() && waiting.failure.Load() != nil {
			t.Logf("%s: %v", waiting.url, *waiting.failure.Load())
		}
	}()
	poll.Within(t, waitTimeout, "every page to be in "+when, func() bool {
		for n, p := range all {
			// The first ack may have been on its way already.
			if waiting = p; p.acks.Load() < before[n]+2 {
				return false
			}
		}
		return true
	})
}
