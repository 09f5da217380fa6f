package store

import (
	"context"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/weftsync/weft/internal/storage"
	"github.com/weftsync/weft/internal/storage/filestore"
	"github.com/weftsync/weft/room"
)

// Memory keeps rooms in memory, for tests and for rooms that need not outlive the process. The zero
// value is an empty store, ready for use and safe for concurrent use. It retains every room ever
// saved in it, so it grows with the number of rooms.
//
// It stores the snapshots themselves. They are immutable and share memory with the live room, so a
// save costs one map entry regardless of the room's size.
type Memory struct {
	mu    sync.Mutex
	rooms map[string]*room.Snapshot
	files *filestore.Store
}

// Traits describes the storage to Weft's own packages.
func (m *Memory) Traits() storage.Traits {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.files == nil {
		m.files = filestore.InMemory()
	}
	return storage.Traits{Self: m, Kind: storage.Memory, Loss: storage.Total, Files: m.files}
}

// Load returns the snapshot last saved, or nil and no error if there is none.
// The only error is the context's.
func (m *Memory) Load(ctx context.Context, id string) (*room.Snapshot, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.rooms[id], nil
}

// Save replaces the room's snapshot. The only error is the context's.
func (m *Memory) Save(ctx context.Context, id string, s *room.Snapshot) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.rooms == nil {
		m.rooms = map[string]*room.Snapshot{}
	}
	m.rooms[id] = s
	return nil
}

// ListRooms implements [room.Lister]. The only error is the context's.
func (m *Memory) ListRooms(ctx context.Context, prefix, after string, limit int) ([]room.Stored, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return firstRooms(maps.Keys(m.rooms), prefix, after, limit), nil
}

// firstRooms filters, sorts and limits ids as a [room.Lister] must.
func firstRooms(ids iter.Seq[string], prefix, after string, limit int) []room.Stored {
	var list []string
	for id := range ids {
		if strings.HasPrefix(id, prefix) && id > after {
			list = append(list, id)
		}
	}
	slices.Sort(list)
	list = list[:min(limit, len(list))]
	rooms := make([]room.Stored, len(list))
	for n, id := range list {
		rooms[n].ID = id
	}
	return rooms
}
