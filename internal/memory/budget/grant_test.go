package budget_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/internal/memory/budget"
)

func work(t *testing.T, b *budget.Budget, class budget.Class, held, bytes int) (*budget.Grant, error) {
	return b.Acquire(t.Context(), budget.Ask{Class: class, For: budget.Work, Bytes: bytes, Held: held})
}

func mustGet(t *testing.T, b *budget.Budget, class budget.Class, bytes int) (release func()) {
	t.Helper()
	grant, err := work(t, b, class, 0, bytes)
	if err != nil {
		t.Error(err)
	}
	return grant.Release
}

// later asks in a goroutine, and returns once that has the grant or waits.
func later(ctx context.Context, b *budget.Budget, a budget.Ask) <-chan *budget.Grant {
	granted := make(chan *budget.Grant, 1)
	go func() {
		if grant, err := b.Acquire(ctx, a); err == nil {
			granted <- grant
		}
	}()
	synctest.Wait()
	return granted
}

func TestNoTwoPurposesArePromisedTheSameBytes(t *testing.T) {
	asks := []budget.Ask{
		{Class: budget.Refusable, For: budget.Work, Bytes: 80 * mib},
		{Class: budget.Optional, For: budget.Work, Bytes: 40 * mib},
		{Class: budget.Optional, For: budget.Opening, Bytes: 40 * mib},
		{For: budget.Loading, Bytes: 50 * mib},
		{For: budget.Handling, Bytes: 12 * mib},
		{For: budget.Sending, Bytes: 25 * mib},
		{Class: budget.Yields, For: budget.Work, Bytes: 30 * mib},
		{For: budget.BodySending, Bytes: 12 * mib},
	}
	for first := range asks {
		synctest.Test(t, func(t *testing.T) {
			b, promised := budget.New(100*mib), 0
			for _, a := range slices.Concat(asks[first:], asks[:first]) {
				if len(later(t.Context(), b, a)) > 0 {
					promised += a.Bytes
				}
			}
			if promised > 100*mib || promised < 50*mib {
				t.Errorf("from ask %d on, %d MiB of 100 are promised at once", first, promised/mib)
			}
		})
	}
}

func TestLoadFollowsTheRequestThatLeftItNoRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, load := budget.New(100*mib), budget.Ask{For: budget.Loading, Bytes: 150 * mib}
		release := mustGet(t, b, budget.Refusable, 80*mib)
		granted := later(t.Context(), b, load)
		if len(granted) > 0 {
			t.Fatal("the load has not waited")
		}
		release()
		if synctest.Wait(); len(granted) == 0 {
			t.Fatal("a lone load was not granted")
		}
		(<-granted).Release()
		defer mustGet(t, b, budget.Refusable, 80*mib)()
		<-later(t.Context(), b, load) // a stored room opens even if the request never ends
	})
}

func TestTasksThatHoldGrantsDoNotWaitForEachOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, began := budget.New(100*mib), time.Now()
		var tasks sync.WaitGroup
		var first []*budget.Grant
		contexts := []context.Context{b.WithTask(t.Context()), b.WithTask(t.Context())}
		for _, ctx := range contexts {
			first = append(first, <-later(ctx, b, budget.Ask{Class: budget.GoesAhead, For: budget.Loading, Bytes: 40 * mib}))
		}
		for i, ctx := range contexts {
			tasks.Go(func() {
				defer first[i].Release()
				step, err := b.Acquire(ctx, budget.Ask{Class: budget.Refusable, For: budget.Work, Bytes: 70 * mib})
				if step.Release(); err != nil {
					t.Error(err)
				}
			})
		}
		tasks.Wait()

		ctx := b.WithTask(t.Context())
		defer (<-later(ctx, b, budget.Ask{Class: budget.Refusable, For: budget.Work, Bytes: 80 * mib})).Release()
		load := later(t.Context(), b, budget.Ask{For: budget.Loading, Bytes: 50 * mib})
		defer budget.Rest(ctx)() // the request needs that room
		if <-load; !time.Now().Equal(began) {
			t.Error("a wait has ended only by its timeout")
		}
	})
}

func TestLoneReservationStaysWithinTheLimit(t *testing.T) {
	b := budget.New(100 * mib)
	for _, c := range [][2]int{{0, 90 * mib}, {50 * mib, 40 * mib}} {
		_, err := work(t, b, budget.Refusable, c[0], c[1])
		if !errors.As(err, new(*budget.TooLargeError)) || !strings.Contains(err.Error(), "103 MiB") || !strings.Contains(err.Error(), "100 MiB") {
			t.Errorf("holding %d, and %d more: %v", c[0], c[1], err)
		}
	}
	mustGet(t, b, budget.Refusable, 75*mib)()
}

func TestReservationThatMayFitLaterIsShort(t *testing.T) {
	b := budget.New(100 * mib)
	b.Keep(budget.Documents, 60*mib)
	if _, err := work(t, b, budget.Refusable, 0, 50*mib); !errors.Is(err, budget.ErrShort) {
		t.Errorf("beside the rooms: %v", err)
	}
	b.Keep(budget.Documents, -60*mib)
	mustGet(t, b, budget.Refusable, 50*mib)()
}

func TestReservationsWaitForEachOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := budget.New(100 * mib)
		first := mustGet(t, b, budget.Refusable, 60*mib)
		if _, err := work(t, b, budget.Refusable, 0, 60*mib); !errors.Is(err, budget.ErrShort) {
			t.Errorf("behind a request that never ends: %v", err)
		}
		second := make(chan error, 1)
		go func() {
			_, err := work(t, b, budget.Refusable, 0, 60*mib)
			second <- err
		}()
		if synctest.Wait(); len(second) > 0 {
			t.Fatal("the second request did not wait")
		}
		mustGet(t, b, budget.Refusable, 10*mib)() // a smaller one passes
		first()
		first()
		if err := <-second; err != nil {
			t.Fatal(err)
		}
		if _, err := work(t, b, budget.Optional, 0, 60*mib); !errors.Is(err, budget.ErrShort) {
			t.Errorf("a repeated release has freed another's memory: %v", err)
		}
	})
}

func TestBackgroundWorkAndRequestsTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := budget.New(100 * mib)
		leave := mustGet(t, b, budget.GoesAhead, 0)
		mustGet(t, b, budget.Yields, 20*mib)() // it fits
		granted := make(chan func(), 1)
		go func() { granted <- mustGet(t, b, budget.Yields, 200*mib) }()
		if synctest.Wait(); len(granted) > 0 {
			t.Fatal("work that does not fit has not waited for the request")
		}
		leave()
		if synctest.Wait(); len(granted) == 0 {
			t.Fatal("lone work was not granted")
		}
		if _, err := work(t, b, budget.Optional, 0, mib); !errors.Is(err, budget.ErrShort) {
			t.Errorf("a request beside it: %v", err)
		}
		(<-granted)()
		mustGet(t, b, budget.Refusable, 60*mib)()

		defer mustGet(t, b, budget.GoesAhead, 0)()
		release := mustGet(t, b, budget.GoesAhead, 200*mib) // it does not wait for the request
		if _, err := work(t, b, budget.Optional, 0, mib); !errors.Is(err, budget.ErrShort) {
			t.Errorf("a request beside a save: %v", err)
		}
		release()
	})
}

func TestWorkThatMustNotBeRefusedRunsOneAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := budget.New(100 * mib)
		release := mustGet(t, b, budget.Yields, 200*mib)
		granted := make(chan func(), 2)
		for range 2 {
			go func() { granted <- mustGet(t, b, budget.Yields, 200*mib) }()
		}
		for range 2 {
			if synctest.Wait(); len(granted) > 0 {
				t.Fatal("work that does not fit runs beside other such work")
			}
			release()
			if synctest.Wait(); len(granted) != 1 {
				t.Fatalf("%d were granted after the one before them", len(granted))
			}
			release = <-granted
		}
		mustGet(t, b, budget.Yields, 200*mib)() // it goes ahead at last, even if the other never ends
		release()
	})
}

func TestStepOfARestingTaskIsNotPromisedAgain(t *testing.T) {
	b := budget.New(100 * mib)
	ctx := b.WithTask(t.Context())
	if _, err := b.Acquire(ctx, budget.Ask{Class: budget.Refusable, For: budget.Work, Bytes: 80 * mib}); err != nil {
		t.Fatal(err)
	}
	defer budget.Rest(ctx)()
	if _, err := work(t, b, budget.Optional, 0, 80*mib); !errors.Is(err, budget.ErrShort) {
		t.Errorf("a second step: %v", err)
	}
}

func TestLargeRoomOpensBesideWorkThatNeverEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, opening := budget.New(100*mib), budget.Ask{Class: budget.Optional, For: budget.Opening, Bytes: 40 * mib}
		defer mustGet(t, b, budget.Refusable, 80*mib)()
		for _, want := range []error{budget.ErrBusy, nil} {
			if _, err := b.Acquire(t.Context(), opening); !errors.Is(err, want) {
				t.Errorf("got %v, want %v", err, want)
			}
			time.Sleep(6 * time.Second)
		}
	})
}
