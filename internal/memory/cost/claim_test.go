package cost

import (
	"testing"
	"testing/synctest"

	"github.com/weftsync/weft/internal/memory/budget"
)

// A stream of changes reserves once, and then stays open for hours.
func TestRequestThatStandsByDelaysNoBackgroundWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limit = 100 << 20
		b := budget.New(limit)
		ctx, end := Begin(t.Context(), b, func() int { return 0 })
		defer end()
		if err := Reserve(ctx, 0, limit/10); err != nil {
			t.Fatal(err)
		}
		Release(ctx)
		granted := make(chan *budget.Grant, 1)
		go func() {
			grant, _ := b.Acquire(t.Context(), budget.Ask{Class: budget.Yields, For: budget.Work, Bytes: limit})
			granted <- grant
		}()
		if synctest.Wait(); len(granted) > 0 {
			t.Fatal("the work has not waited for the request's next step")
		}
		StandBy(ctx)
		if synctest.Wait(); len(granted) == 0 {
			t.Error("the work still waits")
		}
		(<-granted).Release()
	})
}
