package room

import (
	"errors"
	"testing"
)

// A room's record of superseded timestamps survives a move.
func TestMoveKeepsWhatWasSuperseded(t *testing.T) {
	managed(t, Config{}, func(t *testing.T, m *Manager) {
		ctx := t.Context()
		_, created := m.Create(ctx, "r", snapshotOf(t, `{"timestamp":3,"state":{"a/B":{"_exists":true}}}`))
		_, restored := m.Restore(ctx, "r", Restore{Document: new(Snapshot)})
		file, exported := m.Export(ctx, "r")
		_, imported := m.Create(ctx, "moved", file)
		moved, err := m.Export(ctx, "moved")
		if err := errors.Join(created, restored, exported, imported, err); err != nil {
			t.Fatal(err)
		}
		if got, want := recordOf(moved).Superseded, recordOf(file).Superseded; got != want || want == 0 {
			t.Errorf("superseded at %d, want %d", got, want)
		}
	})
}
