package pace

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestBackoff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var b Backoff
		for _, want := range []time.Duration{5, 10, 20, 40, 80, 160, 250, 250} {
			began := time.Now()
			if !b.Wait(t.Context()) || time.Since(began) != want*time.Millisecond {
				t.Errorf("it waited for %v, want %v ms", time.Since(began), int(want))
			}
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if b.Wait(ctx) {
			t.Error("still waiting after the context ended")
		}
	})
}

func TestSleep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began, sooner := time.Now(), make(chan struct{}, 1)
		Wake(sooner)
		Wake(sooner) // does not block
		if !Sleep(t.Context(), time.Hour, sooner) || time.Since(began) != 0 {
			t.Errorf("woken after %v", time.Since(began))
		}
		if !Sleep(t.Context(), time.Hour, sooner) || time.Since(began) != time.Hour {
			t.Errorf("back after %v", time.Since(began))
		}
	})
}

func TestMostOf(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 4*time.Second)
		defer cancel()
		most, enough := MostOf(ctx)
		defer enough()
		began := time.Now()
		if Until(most, nil) || time.Since(began) != 3*time.Second {
			t.Errorf("it ended after %v", time.Since(began))
		}
	})
}
