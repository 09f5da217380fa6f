package assembly

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/room/webhook"
	"github.com/weftsync/weft/store/archive"
	"github.com/weftsync/weft/store/archive/archivetest"
)

// A node that was fenced stops after its successor has started, and the archive fails its first attempt.
func TestLateDepositIsCollected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		check := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		var failed atomic.Bool
		config := archive.Config{Backend: archivetest.Intercepted{Backend: new(archivetest.Memory), Around: func(_ context.Context, op, key string, call func() error) error {
			if op == "put" && strings.HasPrefix(key, "webhooks/") && !failed.Swap(true) {
				return errors.New("connection reset")
			}
			return call()
		}}}
		_, err := archive.Init(t.Context(), config)
		check(err)
		a, err := archive.Open(t.Context(), config)
		check(err)
		openQueue := func() *webhook.File {
			q, err := webhook.OpenFile(t.TempDir(), nil, nil)
			check(err)
			t.Cleanup(func() { check(q.Close()) })
			return q
		}
		next := openQueue()
		f := new(fence)
		f.ctx, f.raise = context.WithCancelCause(t.Context())
		var delivering atomic.Int32
		defer Background(func(ctx context.Context) {
			collectLate(ctx, next, a.Spool(), f, func(ctx context.Context) {
				delivering.Add(1)
				defer delivering.Add(-1)
				<-ctx.Done()
			})
		})()
		depositOne := func() (collected int) {
			old := openQueue()
			old.Refused("plan", webhook.Refusals{Count: 1})
			c := Defaults()
			c.share()
			(&Node{Config: c}).deposit(old, a.Spool())
			time.Sleep(2 * collectInterval)
			events, _, err := next.Read(t.Context(), "", 10)
			check(err)
			return len(events)
		}

		if n := depositOne(); n != 1 || delivering.Load() != 1 {
			t.Errorf("%d events were collected, and %d senders run", n, delivering.Load())
		}
		f.raise(errHandedOver)
		if depositOne() != 1 {
			t.Error("a fenced node has taken the events of a later one")
		}
	})
}
