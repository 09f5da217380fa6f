package budget_test

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/weftsync/weft/internal/budget"
)

func mustReserve(t *testing.T, b *budget.Budget, bytes int) (release func()) {
	t.Helper()
	release, err := b.Reserve(t.Context(), 0, bytes)
	if err != nil {
		t.Fatal(err)
	}
	return release
}

func TestLoneReservationStaysWithinTheLimit(t *testing.T) {
	b := budget.New(100 * mib)
	for _, c := range [][2]int{{0, 90 * mib}, {50 * mib, 40 * mib}} {
		_, err := b.Reserve(t.Context(), c[0], c[1])
		if !errors.As(err, new(*budget.TooLargeError)) || !strings.Contains(err.Error(), "103 MiB") || !strings.Contains(err.Error(), "100 MiB") {
			t.Errorf("holding %d, and %d more: %v", c[0], c[1], err)
		}
	}
	mustReserve(t, b, 75*mib)()
}

func TestReservationThatMayFitLaterIsShort(t *testing.T) {
	b := budget.New(100 * mib)
	b.Keep(budget.Documents, 60*mib)
	if _, err := b.Reserve(t.Context(), 0, 50*mib); !errors.Is(err, budget.ErrShort) {
		t.Errorf("beside the rooms: %v", err)
	}
	b.Keep(budget.Documents, -60*mib)
	mustReserve(t, b, 50*mib)()
}

func TestReservationsWaitForEachOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := budget.New(100 * mib)
		first := mustReserve(t, b, 60*mib)
		if _, err := b.Reserve(t.Context(), 0, 60*mib); !errors.Is(err, budget.ErrShort) {
			t.Errorf("behind a request that never ends: %v", err)
		}
		second := make(chan error, 1)
		go func() {
			_, err := b.Reserve(t.Context(), 0, 60*mib)
			second <- err
		}()
		if synctest.Wait(); len(second) > 0 {
			t.Fatal("the second request did not wait")
		}
		mustReserve(t, b, 10*mib)() // a smaller one passes
		first()
		first()
		if err := <-second; err != nil {
			t.Fatal(err)
		}
		if _, err := b.TryReserve(0, 60*mib); !errors.Is(err, budget.ErrShort) {
			t.Errorf("a repeated release has freed another's memory: %v", err)
		}
	})
}

func TestBackgroundWorkAndRequestsTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := budget.New(100 * mib)
		leave := b.Enter()
		b.Yield(t.Context(), 20*mib)() // it fits
		granted := make(chan func(), 1)
		go func() { granted <- b.Yield(t.Context(), 200*mib) }()
		if synctest.Wait(); len(granted) > 0 {
			t.Fatal("work that does not fit has not waited for the request")
		}
		leave()
		if synctest.Wait(); len(granted) == 0 {
			t.Fatal("lone work was not granted")
		}
		if _, err := b.TryReserve(0, mib); !errors.Is(err, budget.ErrShort) {
			t.Errorf("a request beside it: %v", err)
		}
		(<-granted)()
		mustReserve(t, b, 60*mib)()

		defer b.Enter()()
		release := b.Occupy(200 * mib) // it does not wait for the request
		if _, err := b.TryReserve(0, mib); !errors.Is(err, budget.ErrShort) {
			t.Errorf("a request beside a save: %v", err)
		}
		release()
	})
}

func TestWorkThatMustNotBeRefusedRunsOneAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := budget.New(100 * mib)
		release := b.Yield(t.Context(), 200*mib)
		granted := make(chan func(), 2)
		for range 2 {
			go func() { granted <- b.Yield(t.Context(), 200*mib) }()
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
		b.Yield(t.Context(), 200*mib)() // it goes ahead at last, even if the other never ends
		release()
	})
}
