package room

import (
	"slices"
	"time"

	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/storage"
	"github.com/weftsync/weft/room/protocol"
)

// after runs f in its own goroutine after d. Closing the manager waits for it.
func (m *Manager) after(d time.Duration, f func()) *time.Timer {
	m.tasks.Add(1)
	return time.AfterFunc(d, func() {
		defer m.tasks.Done()
		f()
	})
}

// stop stops a timer from after, if it has not fired. It may be nil.
func (m *Manager) stop(t *time.Timer) {
	if t != nil && t.Stop() {
		m.tasks.Done()
	}
}

// rearm stops a timer and starts another.
func (m *Manager) rearm(t *time.Timer, d time.Duration, f func()) *time.Timer {
	m.stop(t)
	return m.after(d, f)
}

// touch postpones the eviction of a room that was just requested.
func (r *Room) touch() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.closed && len(r.order) == 0 {
		r.idle = r.manager.rearm(r.idle, r.idleTimeout(), r.onIdle)
	}
}

// mayBeOutdated reports whether a room is in memory only because it was looked up and did not exist. The application
// may have written its document to the storage since, so it is loaded again.
func (r *Room) mayBeOutdated() bool {
	if r.config.storage.Loss != storage.Unnoticed {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.used && len(r.order) == 0 && r.saver.behind.Latest() == 0 && r.state.Document().Timestamp() == 0
}

// onIdle runs when a room has had no sessions for a while. A room that cannot be saved stays in
// memory.
func (r *Room) onIdle() {
	if r.SessionCount() > 0 {
		return
	}
	// A shutdown's saves must not wait behind rooms that are being read back.
	if m := r.manager; r.Flush(m.ctx) == nil && r.readBack(m.serving) == nil && m.evict(r) {
		return
	}
	r.touch()
}

// disconnectAll closes all sockets of a room and leaves it open.
func (r *Room) disconnectAll(c protocol.Close) {
	r.mu.Lock()
	defer r.unlock()
	r.drainGatesLocked()
	for _, s := range slices.Clone(r.order) {
		s.Socket.Close(c)
		r.leaveLocked(s, engine.CauseOf(c))
	}
}
