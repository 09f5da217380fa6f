package objects

import (
	"context"
	"crypto/rand"
	"errors"
	"sync"
	"time"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/storage/filestore"
	"github.com/weftsync/weft/store/archive/internal/format"
)

const (
	// spaceCheckInterval is the least time between two attempts to write to a store that is full.
	spaceCheckInterval = 5 * time.Second
	// loadFailureTTL is how long a failed load is reported. It is longer than a page waits before it tries again.
	loadFailureTTL = time.Minute
)

// faults is what this process has noticed of the store's health.
type faults struct {
	mu sync.Mutex

	readAt     time.Time // when the latest read of the lease record began
	unreadable error     // the result of that read

	room     string // the last room that could not be loaded
	loadErr  error  // why, or nil
	failedAt time.Time

	full    error     // the last refusal for lack of space, or nil
	refused time.Time // when that came
	// needed is the size of a write that proves that there is space again. A full store often still takes small objects.
	needed int
}

// Faults returns what is wrong with the store.
func (st *Store) Faults() driver.ArchiveFaults {
	f := &st.faults
	f.mu.Lock()
	defer f.mu.Unlock()
	found := driver.ArchiveFaults{Unreadable: f.unreadable, Full: f.full}
	if time.Since(f.failedAt) < loadFailureTTL {
		found.Load = f.loadErr
	}
	return found
}

// NoteLoad records the result of loading a room.
func (st *Store) NoteLoad(room string, err error) {
	f := &st.faults
	f.mu.Lock()
	defer f.mu.Unlock()
	if err != nil || room == f.room {
		f.room, f.loadErr, f.failedAt = room, err, time.Now()
	}
}

// NoteRead records the result of a read of the lease record. That read is periodic and concerns no room, so it shows
// both an outage and its end.
func (st *Store) NoteRead(began time.Time, err error) {
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) {
		err = errors.New(st.Location + " does not answer")
	}
	f := &st.faults
	f.mu.Lock()
	defer f.mu.Unlock()
	if began.Before(f.readAt) {
		return
	}
	if f.unreadable != nil { // the outage explains the failed load
		f.loadErr = nil
	}
	f.readAt, f.unreadable = began, err
}

// noteWrite records what the result of a write says about the store's space.
func (st *Store) noteWrite(size int, err error) {
	f := &st.faults
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case driver.IsStorageFull(err):
		f.full, f.refused, f.needed = err, time.Now(), max(f.needed, min(size, filestore.PieceSize))
	case err == nil && size >= f.needed:
		f.full, f.needed = nil, 0
	}
}

// RecheckSpace writes a scratch object if the store was full, because no other write may come to show that it has space.
func (st *Store) RecheckSpace(ctx context.Context) {
	f := &st.faults
	f.mu.Lock()
	due, size := f.full != nil && time.Since(f.refused) >= spaceCheckInterval, f.needed
	f.mu.Unlock()
	if !due {
		return
	}
	key, body := format.SelfTestPrefix+format.RandomName(), make([]byte, size)
	_, _ = rand.Read(body)            // a database would compress zeros; rand.Read never fails
	_, _ = st.Put(ctx, key, body, "") // Put records the result
	_ = st.Remove(ctx, []string{key}) // a leftover does no harm
}
