package room

import (
	"testing"
	"testing/synctest"

	"github.com/weftsync/weft/internal/engine"
)

func TestDiffIsNotBuiltForASessionThatHasLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &Manager{builders: make(chan struct{}, 1)}
		m.builders <- struct{}{}
		left, built := make(chan struct{}), make(chan bool)
		go func() {
			frame, claim := m.frame("r", make(slots, 1), engine.WholeDiff(new(Snapshot)), left)
			claim.Free()
			built <- !frame.IsZero()
		}()
		synctest.Wait()
		close(left)
		synctest.Wait()
		<-m.builders
		if <-built {
			t.Error("the diff was built")
		}
	})
}
