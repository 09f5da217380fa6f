package owner

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlySlowHandOversOverlap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		turns := newHandOverTurns()
		go turns.run(t.Context())
		waits := func(when string, want time.Duration) {
			t.Helper()
			began := time.Now()
			<-turns.next
			if got := time.Since(began); got != want {
				t.Errorf("%s: waited %v, want %v", when, got, want)
			}
		}
		waits("first", 0)
		turns.done <- struct{}{}
		waits("after a quick one", 0)
		waits("beside a slow one", slowHandOver)
		time.AfterFunc(time.Minute, func() { turns.done <- struct{}{} })
		waits("beside two slow ones", time.Minute)
	})
}
