package room

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/storage"
)

// Lister is a [Storage] that can list its rooms.
type Lister interface {
	// ListRooms returns up to limit rooms, in bytewise id order, whose ids start with prefix and
	// are greater than after.
	ListRooms(ctx context.Context, prefix, after string, limit int) ([]Stored, error)
}

// Stored describes a room in storage. Its fields are:
//
//	ID      string
//	Changed time.Time // time of the last save; zero if unknown
type Stored = storage.Stored

// List implements [Host]. A room that is not in memory is read from storage but not kept loaded.
// Later calls reread it only if it has been saved since.
func (m *Manager) List(ctx context.Context, o ListOptions) (rooms []Info, more bool, err error) {
	o.Limit = driver.ListLimit(o.Limit)
	after := o.After
	for {
		ids, changed, full, err := m.candidates(ctx, o.Prefix, after, o.Limit+1)
		if err != nil {
			return nil, false, err
		}
		lookup, err := m.infoLookup(ctx, ids, changed)
		if err != nil {
			return nil, false, err
		}
		for _, id := range ids {
			info, err := lookup(id)
			if errors.Is(err, ErrBadSnapshot) {
				info, err = Info{ID: id, Damaged: true}, nil
			}
			if errors.Is(err, ErrNoRoom) || info.Deleted && !o.Deleted {
				continue
			}
			if err != nil {
				return nil, false, err
			}
			if len(rooms) == o.Limit {
				return rooms, true, nil
			}
			if at := changed[id]; info.LastChange == nil && !at.IsZero() {
				info.LastChange = &at
			}
			rooms = append(rooms, info)
		}
		if !full {
			return rooms, false, nil
		}
		after = ids[len(ids)-1]
	}
}

// infoLookup returns a function that describes one of the given rooms. An archive is queried for all of them in one
// call.
func (m *Manager) infoLookup(ctx context.Context, ids []string, changed map[string]time.Time) (func(id string) (Info, error), error) {
	archive := m.config.storage.Archive
	if archive == nil {
		return func(id string) (Info, error) { return m.storedInfo(ctx, id, changed[id]) }, nil
	}
	loaded := map[string]bool{}
	for _, id := range ids {
		loaded[id] = m.aheadOfStorage(id)
	}
	limited, cancel := context.WithTimeout(ctx, m.config.StorageTimeout)
	defer cancel()
	stored, err := archive.Describe(limited, slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return loaded[id] }))
	if err != nil {
		return nil, &NotAsked{err}
	}
	return func(id string) (Info, error) {
		if loaded[id] {
			return m.liveInfo(ctx, id)
		}
		if info, exists := stored[id]; exists {
			return info, nil
		}
		return Info{}, ErrNoRoom
	}, nil
}

// liveInfo describes a room that is ahead of its storage. It does not postpone the room's eviction, or a backend that
// lists its rooms regularly would keep them all in memory.
func (m *Manager) liveInfo(ctx context.Context, id string) (Info, error) {
	q := &request.Request{Kind: request.AskInfo}
	var a *request.Answer
	var err error
	r, loaded := m.Existing(id)
	if loaded && !r.mayBeOutdated() {
		a = r.doRequest(q)
	}
	if a != nil {
		err = cmp.Or(r.awaitDurable(ctx, q, a), a.Err())
	} else {
		a, err = m.doRequest(ctx, id, q)
	}
	if a == nil || err != nil && !errors.Is(err, ErrNoRoom) {
		return Info{}, err
	}
	a.Info.ID = id
	if info, ok := meta.ListEntry(a.Info, err == nil); ok {
		return info, nil
	}
	return Info{}, ErrNoRoom
}

// aheadOfStorage reports whether memory or the write-ahead log may have a later state of a room than its storage.
func (m *Manager) aheadOfStorage(id string) bool {
	_, loaded := m.Existing(id)
	return loaded || m.wal.log.Load().IsPending(id)
}

// candidates returns the ids of the next rooms, in memory or stored, and when the stored ones were
// saved. full reports that there may be more.
func (m *Manager) candidates(ctx context.Context, prefix, after string, limit int) (ids []string, changed map[string]time.Time, full bool, err error) {
	if err := m.wal.open(ctx); err != nil {
		return nil, nil, false, &NotAsked{err}
	}
	for _, id := range append(m.wal.log.Load().Pending(), m.RoomIDs()...) {
		if strings.HasPrefix(id, prefix) && id > after {
			ids = append(ids, id)
		}
	}
	changed = map[string]time.Time{}
	if m.config.Storage != nil {
		stored, err := m.config.storage.ListRooms(ctx, prefix, after, limit)
		if err != nil {
			return nil, nil, false, err
		}
		for _, s := range stored {
			ids = append(ids, s.ID)
			changed[s.ID] = s.Changed
		}
	}
	slices.Sort(ids)
	ids = slices.Compact(ids)
	if len(ids) >= limit {
		return ids[:limit], changed, true, nil
	}
	return ids, changed, false, nil
}

// infoCache is cached information about a room that is not in memory.
type cachedInfo struct {
	changed time.Time // when it was saved
	info    Info
	listed  bool
}

const (
	// maxCachedInfos bounds the number of cached rooms.
	maxCachedInfos = 100_000
	// clockStep allows for the coarse resolution of file modification times.
	clockStep = 2 * time.Second
)

// storedInfo describes a room that was last saved at time changed. If the room was not in memory, it is
// not kept there.
func (m *Manager) storedInfo(ctx context.Context, id string, changed time.Time) (Info, error) {
	if m.aheadOfStorage(id) || m.config.Storage == nil {
		return m.liveInfo(ctx, id)
	}
	m.mu.Lock()
	known, ok := m.infoCache[id]
	m.mu.Unlock()
	if !ok || changed.IsZero() || !known.changed.Equal(changed) {
		_, s, free, err := m.read(id)
		defer free()
		if err != nil && !errors.Is(err, ErrBadSnapshot) {
			return Info{}, err
		}
		known = cachedInfo{changed: changed}
		if err != nil {
			known.info.Damaged, known.listed = true, true
		} else if s != nil {
			known.info, known.listed = meta.ListEntry(engine.StoredInfo(s, nil))
		}
		known.info.ID = id
		if time.Since(changed) > clockStep { // otherwise another save could have the same time
			m.cacheInfo(id, known)
		}
	}
	if !known.listed {
		return Info{}, ErrNoRoom
	}
	return known.info, nil
}

func (m *Manager) cacheInfo(id string, s cachedInfo) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.infoCache == nil || len(m.infoCache) >= maxCachedInfos {
		m.infoCache = map[string]cachedInfo{}
	}
	m.infoCache[id] = s
}
