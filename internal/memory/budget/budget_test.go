package budget_test

import (
	"context"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/internal/memory/budget"
)

const mib = 1 << 20

// claim is a grant that waits and grows.
type claim struct {
	budget *budget.Budget
	ask    budget.Ask
}

func claimOf(b *budget.Budget, what budget.What) *claim { return &claim{b, budget.Ask{For: what}} }

func (c *claim) For(key string) *claim {
	c.ask.Key = key
	return c
}

func (c *claim) Grow(ctx context.Context, n int) bool {
	var err error
	c.ask.Bytes = n
	c.ask.Onto, err = c.budget.Acquire(ctx, c.ask)
	return err == nil
}

func (c *claim) Free() { c.ask.Onto.Release() }

// grow calls Grow in a goroutine and returns a channel for the result.
func grow(ctx context.Context, c *claim, n int) <-chan bool {
	answer := make(chan bool, 1)
	go func() { answer <- c.Grow(ctx, n) }()
	return answer
}

func waits(t *testing.T, answer <-chan bool) {
	t.Helper()
	synctest.Wait()
	select {
	case <-answer:
		t.Fatal("the claim did not block")
	default:
	}
}

func TestLargeClaimsQueueAndSmallOnesDoNot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := budget.New(400 * mib) // 100 MiB of it for frames
		first, second, third, small := claimOf(b, budget.Sending), claimOf(b, budget.Sending), claimOf(b, budget.Sending), claimOf(b, budget.Sending)
		if !first.Grow(t.Context(), 150*mib) {
			t.Fatal("a claim larger than the share was not granted although nothing is held")
		}
		big := grow(t.Context(), second, 90*mib)
		waits(t, big)
		next := grow(t.Context(), third, 8*mib)
		waits(t, next)
		if b.Wanted(budget.Sending) != 0 {
			t.Fatal("memory was reclaimed too early")
		}
		time.Sleep(budget.Patience)
		if got := b.Wanted(budget.Sending); got != 140*mib {
			t.Fatalf("%d bytes are to be reclaimed", got)
		}
		first.Free()
		if !<-big || !<-next {
			t.Fatal("the waiting claims were not granted")
		}
		if !small.Grow(t.Context(), 5*mib) {
			t.Fatal("a small claim had to wait")
		}
		if got := b.Used(budget.Sending); got != 103*mib {
			t.Fatalf("%d bytes are counted", got)
		}
		for _, c := range []*claim{second, third, small} {
			c.Free()
			c.Free() // a second Free is a no-op
		}
		if got := b.Used(budget.Sending); got != 0 {
			t.Fatalf("%d bytes are left", got)
		}
	})
}

// Many waiters in one room do not starve a single waiter in another.
func TestRoomsAreServedFairly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := budget.New(400 * mib)
		var order []string
		served := make(chan string)
		hold := claimOf(b, budget.Sending).For("large")
		hold.Grow(t.Context(), 95*mib)
		come := func(room string, n int) {
			go func() {
				c := claimOf(b, budget.Sending).For(room)
				c.Grow(t.Context(), n)
				served <- room
				c.Free()
			}()
			synctest.Wait()
		}
		for range 5 {
			come("large", 95*mib)
		}
		come("small", 20*mib)
		come("middle", 90*mib)
		hold.Free()
		for range 3 {
			order = append(order, <-served)
		}
		synctest.Wait() // until the third has freed its claim
		for range 30 {  // each would go first if only size counted
			come("small", 20*mib)
		}
		for range 34 {
			order = append(order, <-served)
		}
		if got := strings.Join(order[:3], " "); got != "small middle large" {
			t.Errorf("the first turns are %q", got)
		}
		if last := order[len(order)-1]; last != "small" {
			t.Errorf("a large claim was starved by small ones: %v", order)
		}
	})
}

func TestGrowingClaimsDoNotDeadlock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := budget.New(80 * mib) // 10 MiB of it for incoming messages
		var claims []*claim
		var answers []<-chan bool
		for range 5 {
			c := claimOf(b, budget.Reading)
			if !c.Grow(t.Context(), 2*mib) {
				t.Fatal("a claim that fits was refused")
			}
			claims = append(claims, c)
		}
		for _, c := range claims {
			answers = append(answers, grow(t.Context(), c, 8*mib))
		}
		for i, c := range claims {
			if !<-answers[i] {
				t.Fatal("refused")
			}
			if i+1 < len(claims) {
				waits(t, answers[i+1])
			}
			c.Free()
		}
	})
}

// A claim that becomes the oldest is granted even if it waits behind another of its room.
func TestOldestClaimSkipsTheQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := budget.New(80 * mib)
		first, second, third := claimOf(b, budget.Reading), claimOf(b, budget.Reading), claimOf(b, budget.Reading)
		for _, c := range []*claim{first, second, third} {
			c.Grow(t.Context(), 3*mib)
		}
		ahead := grow(t.Context(), third, 8*mib)
		waits(t, ahead)
		behind := grow(t.Context(), second, 8*mib)
		waits(t, behind)
		first.Free()
		<-behind
		waits(t, ahead)
		second.Free()
		<-ahead
	})
}

func TestCanceledWaiterHoldsNothingExtra(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := budget.New(80 * mib)
		first, second := claimOf(b, budget.Handling), claimOf(b, budget.Handling)
		first.Grow(t.Context(), 10*mib)
		ctx, cancel := context.WithCancel(t.Context())
		answer := grow(ctx, second, 10*mib)
		waits(t, answer)
		cancel()
		if <-answer {
			t.Fatal("the claim was granted although nothing was free")
		}
		first.Free()
		if got := b.Used(budget.Handling); got != 0 {
			t.Fatalf("%d bytes are left", got)
		}
	})
}

func TestSharedFrameIsCountedOnce(t *testing.T) {
	b := budget.New(400 * mib)
	frame := make([]byte, mib)
	for range 3 {
		b.Hold(frame)
	}
	if got := b.Used(budget.Sending); got != mib {
		t.Fatalf("%d bytes are counted", got)
	}
	b.Drop(frame)
	b.Drop(frame[mib/2:]) // half of it had been written
	if got := b.Used(budget.Sending); got != mib {
		t.Fatalf("%d bytes are counted while one still holds it", got)
	}
	b.Drop(frame)
	if got := b.Used(budget.Sending); got != 0 {
		t.Fatalf("%d bytes are left", got)
	}
}

func TestNilBudgetIsUnlimited(t *testing.T) {
	b := budget.New(0)
	c := claimOf(b, budget.Reading)
	if !c.Grow(t.Context(), 1<<40) || b.Full() || b.Look() || b.Excess() != 0 || b.Wanted(budget.Reading) != 0 {
		t.Fatal("unexpected limit")
	}
	b.Hold([]byte{1})
	b.Drop([]byte{1})
	c.Free()
}

func TestRetainedMemoryCountsImmediately(t *testing.T) {
	b := budget.New(1 << 30)
	runtime.GC()
	b.Look()
	b.Keep(budget.Documents, 1<<30)
	if !b.Full() || b.Used(budget.Documents) != 1<<30 {
		t.Errorf("%d bytes of documents are not seen", b.Used(budget.Documents))
	}
	runtime.GC() // measures what is really live
	b.Look()
	if b.Full() {
		t.Error("the documents are counted twice")
	}
}

func TestLiveMemoryIsMeasured(t *testing.T) {
	b := budget.New(mib)
	held := make([]byte, 2*mib)
	runtime.GC()
	b.Look()
	runtime.KeepAlive(held)
	if !b.Full() || b.Excess() == 0 || b.Live() == 0 {
		t.Fatalf("%d bytes in use were not seen as exceeding a limit of %d", b.Live(), b.Limit())
	}
}
