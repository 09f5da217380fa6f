package store_test

import (
	"context"
	"testing"

	"github.com/weftsync/weft/internal/testutil/hosttest"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
	"github.com/weftsync/weft/store"
)

func TestManagerImplementsHost(t *testing.T) {
	files, err := store.NewFile(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = files.Close() })
	for name, storage := range map[string]room.Storage{"nothing stored": nil, "memory": &store.Memory{}, "files": files} {
		t.Run(name, func(t *testing.T) {
			hosttest.Run(t, func(t *testing.T, app *hosttest.App) []room.Host {
				m := room.NewManager(room.Config{
					Storage: storage, FilterPatch: app.FilterPatch,
					OnSessionJoined: app.OnSessionJoined, OnSessionRemoved: app.OnSessionRemoved, OnDocumentPatch: app.OnDocumentPatch,
				})
				t.Cleanup(func() {
					if err := m.CloseAll(context.Background(), protocol.CloseNormal); err != nil {
						t.Log(err)
					}
				})
				return []room.Host{m}
			})
		})
	}
}

func TestEvictedRoomIsDescribedAsBefore(t *testing.T) {
	files, err := store.NewFile(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = files.Close() })
	for name, storage := range map[string]room.Storage{"memory": &store.Memory{}, "files": files} {
		t.Run(name, func(t *testing.T) {
			m := room.NewManager(room.Config{Storage: storage})
			t.Cleanup(func() { _ = m.CloseAll(context.Background(), protocol.CloseNormal) })
			hosttest.RunIdle(t, []room.Host{m}, hosttest.Evicting(t, m))
		})
	}
}
