package owner

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestHeavyTurnEndsEvenIfItsHolderIsStuck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		turns, began := make(heavyTurns, 1), time.Now()
		turns.take(t.Context())()
		stuck := turns.take(t.Context())
		end := turns.take(t.Context())
		if waited := time.Since(began); waited != longestTurn {
			t.Errorf("waited %v, want %v", waited, longestTurn)
		}
		if stuck(); len(turns) != 1 {
			t.Error("a late end freed the next holder's turn")
		}
		end()
	})
}
