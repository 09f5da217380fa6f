package room

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/storage/wal"
)

// load makes a room live, and ends the wait for it.
func (m *Manager) load(id string, l *loading) {
	defer close(l.done)
	memory := &loadMemory{manager: m, room: id, purpose: l.purpose}
	defer memory.free()                             // the budget accounts for the room by then
	got, err := m.prepare(id, memory)               // outside the lock: slow for a large document
	if err != nil && !errors.Is(err, ErrNoMemory) { // outside the lock: logging may be slow
		failures := m.stats.loadFailures.Add(1)
		m.loadErr.Store(new(fmt.Errorf("room %q: %w", id, err)))
		m.loadFailureLog.Do(func() {
			log := got.config.Logger
			if m.noLogger && m.serving.Err() == nil && log == m.config.Logger { // otherwise pages would be refused with nothing in any log
				log = slog.Default()
			}
			log.Error("the room cannot be loaded; it stays closed and its stored data is left untouched", "room", id, "error", err, "failures", failures)
		})
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case err != nil:
		l.err = fmt.Errorf("load room %q: %w", id, err)
		delete(m.rooms, id)
	case m.closed:
		l.err = ErrClosed
	default:
		l.room = newRoom(m, id, got)
		m.stats.loads.Add(1)
		m.loadErr.Store(nil)
	}
}

// prepared is a room that has been read and is not live yet.
type prepared struct {
	config   Config
	state    *engine.State
	log      *wal.Writer
	replayed wal.Replayed
}

// prepare reads a room from its storage and from the write-ahead log.
func (m *Manager) prepare(id string, memory *loadMemory) (p *prepared, err error) {
	p = &prepared{config: m.config}
	if err := m.wal.admit(m.serving, id); err != nil {
		return p, err
	}
	var stored *Snapshot
	if p.config, stored, err = m.readWith(memory); err != nil {
		return p, err
	}
	if p.log, p.replayed, err = m.wal.load(m.ctx, &p.config, id, stored); err == nil {
		p.state = p.config.restore(id, p.replayed.Snapshot, p.replayed.Changes)
	}
	return p, err
}

// configOf returns a room's config.
func (m *Manager) configOf(id string) Config {
	config := m.config
	if config.PerRoom != nil {
		config.PerRoom(id, &config)
		config = config.withDefaults()
		config.env = m.config.env
	}
	return config
}

// read resolves a room's config and loads its snapshot, which will not stay in memory. The caller must
// call free when done with the snapshot, even after an error.
func (m *Manager) read(id string) (config Config, s *Snapshot, free func(), err error) {
	memory := &loadMemory{manager: m, room: id, purpose: toRead}
	config, s, err = m.readWith(memory)
	return config, s, memory.free, err
}

// readWith resolves a room's config, waits for its memory, and loads its snapshot.
func (m *Manager) readWith(memory *loadMemory) (config Config, s *Snapshot, err error) {
	id := memory.room
	defer func() {
		if p := recover(); p != nil {
			config, err = m.config, driver.LogPanic(m.config.Logger.With("room", id), "storage or PerRoom", p)
		}
	}()
	config = m.configOf(id)
	archive := config.storage.Archive
	if archive != nil {
		err = memory.reserve(m.ctx, &config, 0) // the room may be new
	} else {
		err = memory.reserveStored(m.ctx, &config)
	}
	if err != nil || config.Storage == nil {
		return config, nil, err
	}
	ctx, cancel := context.WithTimeout(m.ctx, config.StorageTimeout)
	defer cancel()
	if archive != nil {
		s, err = archive.LoadAfforded(ctx, id, func(size int) error { return memory.reserve(ctx, &config, size) })
		if err != nil && !errors.Is(err, ErrNoMemory) {
			err = fetchError{err}
		}
		return config, s, err
	}
	s, err = config.Storage.Load(ctx, id)
	switch {
	case errors.Is(err, ErrGone):
		return config, nil, nil
	case err == nil:
		err = memory.confirm(&config, s)
	}
	return config, s, err
}
