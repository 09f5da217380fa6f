package room

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"
)

// listing is a storage that can list its rooms.
type listing struct {
	*fakeStorage
	saved map[string]time.Time
}

func (l *listing) ListRooms(context.Context, string, string, int) (list []Stored, err error) {
	for id, at := range l.saved {
		list = append(list, Stored{ID: id, Changed: at})
	}
	slices.SortFunc(list, func(a, b Stored) int { return int(a.ID[0]) - int(b.ID[0]) })
	return list, nil
}

// List reads a document only once until it is saved again.
func TestListReadsOnlyChangedRooms(t *testing.T) {
	storage := &listing{&fakeStorage{rooms: map[string]*Snapshot{}, busy: map[string]bool{}}, map[string]time.Time{}}
	managed(t, Config{Storage: storage}, func(t *testing.T, m *Manager) {
		put := func(id string, timestamp int64) {
			storage.rooms[id], storage.saved[id] = parseSnapshot(t, fmt.Sprintf(`{"timestamp":%d}`, timestamp)), time.Now()
		}
		expect := func(loads int, timestamps ...int64) {
			t.Helper()
			storage.loads = 0
			rooms, more, err := m.List(t.Context(), ListOptions{})
			var got []int64
			for _, r := range rooms {
				got = append(got, r.Timestamp)
			}
			if !slices.Equal(got, timestamps) || more || err != nil || storage.loads != loads {
				t.Errorf("%v, with %d documents read, want %v with %d: %v", got, storage.loads, timestamps, loads, err)
			}
		}
		put("a", 1)
		put("b", 2)
		put("empty", 0)
		expect(3, 1, 2)
		expect(3, 1, 2) // another save could still have the same modification time
		pass(time.Minute)
		expect(3, 1, 2)
		expect(0, 1, 2)
		put("b", 3)
		pass(time.Minute)
		expect(1, 1, 3)
		expect(0, 1, 3)
		delete(storage.saved, "a")
		expect(0, 3)
	})
}

// A job that goes through the list, such as a customer's erasure, must not overlook a room that cannot be read.
func TestListMarksAnUnreadableRoom(t *testing.T) {
	unreadable := func(context.Context, string) error { return fmt.Errorf("a.json: %w", ErrBadSnapshot) }
	storage := &listing{&fakeStorage{load: unreadable}, map[string]time.Time{}}
	managed(t, Config{Storage: storage}, func(t *testing.T, m *Manager) {
		storage.saved["a"] = time.Now().Add(-time.Minute)
		for range 2 { // the second time from the cache
			rooms, _, err := m.List(t.Context(), ListOptions{})
			if err != nil || len(rooms) != 1 || rooms[0].ID != "a" || !rooms[0].Damaged {
				t.Errorf("the list has %+v: %v", rooms, err)
			}
		}
	})
}
