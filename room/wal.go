package room

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/storage/wal"
)

// WALInStorage is the [Config.WAL] that keeps the log in the storage itself: in a subfolder of a data folder or of
// a folder archive, or in a table of a Postgres archive.
const WALInStorage = wal.InStorage

// OpenWAL opens the write-ahead log, so that a program learns at its start if that fails. Otherwise the manager
// opens the log by itself, and loads no room until it has. If the storage has a log that [Config.WAL] does not
// select, its changes are saved first. After an error, OpenWAL may be called again.
func (m *Manager) OpenWAL(ctx context.Context) error { return m.wal.open(ctx) }

// nodeLog opens and closes a manager's write-ahead log, and saves the changes that a crash has left in it.
type nodeLog struct {
	manager   *Manager
	configErr error // why the config can never work, or nil
	opening   *flow.Semaphore
	ready     atomic.Bool
	log       atomic.Pointer[wal.Log]          // nil without a log
	left      atomic.Pointer[map[string]error] // the rooms that stay in a log which the storage had earlier
	opened    chan struct{}                    // closed when log is set
	restored  chan struct{}                    // wakes the recovery, because the log may have further pending rooms
	unused    []wal.StorageInfo                // the logs that the storage had earlier; guarded by opening
}

func (n *nodeLog) start(m *Manager) {
	n.manager, n.opening, n.opened = m, flow.NewSemaphore(1), make(chan struct{})
	n.restored = make(chan struct{}, 1)
	if info := m.config.storage.Log(); m.config.WAL == "" && info.Segments == nil && info.Place == "" {
		n.ready.Store(true)
		return
	}
	if _, err := placeOf(m.config.WAL, m.config.storage.Log()); err != nil {
		n.configErr = &ConfigError{Field: "room.Config.WAL", Problem: fmt.Errorf("cannot be used: %w", err)}
	}
	m.tasks.Go(func() {
		for retry := saveBackoff; n.open(m.serving) != nil; { // loads report the error
			if !flow.Sleep(m.serving, retry.Next(), n.opened) {
				return
			}
		}
		n.recoverAll()
		for n.log.Load() != nil && flow.Until(m.serving, n.restored) {
			n.recoverAll()
		}
	})
}

func (n *nodeLog) open(ctx context.Context) error {
	if n.ready.Load() {
		return nil
	}
	if err := n.opening.Acquire(ctx); err != nil {
		return err
	}
	defer n.opening.Release()
	switch {
	case n.ready.Load():
		return nil
	case n.manager.ctx.Err() != nil:
		return ErrClosed
	}
	log, err := n.openLog(ctx)
	if errors.Is(err, wal.ErrUnreadable) {
		n.manager.config.Logger.Error("the write-ahead log is damaged", "error", err)
		log, err = n.openLog(ctx)
	}
	if err == nil {
		n.log.Store(log)
		n.ready.Store(true)
		close(n.opened)
	}
	return err
}

func (n *nodeLog) openLog(ctx context.Context) (log *wal.Log, err error) {
	c := &n.manager.config
	info := c.storage.Log()
	place, err := placeOf(c.WAL, info)
	if err != nil {
		return nil, err
	}
	info.Report(ctx, place, c.Logger)
	n.unused = info.Unused(ctx, place)
	if err := n.drain(ctx); err != nil {
		return nil, err
	}
	if place != "" {
		if log, err = wal.Open(ctx, n.configAt(place, info)); err != nil {
			return nil, err
		}
	}
	info.Record(ctx, place, c.Logger)
	return log, nil
}

// placeOf turns a [Config.WAL] into a [wal.StorageInfo.Place].
func placeOf(setting string, info wal.StorageInfo) (string, error) {
	switch {
	case setting == "":
		return "", nil
	case setting == WALInStorage && info.Segments == nil:
		return "", fmt.Errorf("%w: this storage cannot keep a log itself: name a folder", wal.ErrUnfit)
	case setting == WALInStorage || wal.NewFolder(setting).Is(info.Segments):
		return wal.InStorage, nil
	}
	return filepath.Abs(setting)
}

// replayShare is the divisor of the memory limit that gives [wal.Config.Memory].
const replayShare = 8

func (n *nodeLog) configAt(place string, info wal.StorageInfo) wal.Config {
	if place != wal.InStorage {
		info.Segments = wal.NewFolder(place)
	} else if info.Files { // the log moves with its folder
		info.ID, info.Location = "", ""
	}
	c := &n.manager.config
	config := wal.Config{
		StorageInfo: info, Logger: c.Logger, Memory: c.env.Memory.Limit() / replayShare, SharesDisk: place == wal.InStorage,
		RequestCheckpoint: n.expedite, Resume: n.resume, SaveAll: n.saveAll, HasSaves: n.hasSaves,
		Advanced: n.manager.gated.release, Pause: func() time.Duration { return n.manager.logPause() },
	}
	if c.Timings.WALSync != nil {
		config.Synced = c.Timings.WALSync.Observe
	}
	return config
}

func (n *nodeLog) expedite(id string) {
	if r, ok := n.manager.Existing(id); ok {
		r.saver.expedite()
	}
}

// resume lets the rooms go on after a full disk.
func (n *nodeLog) resume() {
	for _, r := range n.manager.live() {
		r.saver.retryNow()
		r.releaseHeld()
	}
}

// saveAll saves every loaded room, and reads it back. A room reports its own failure, and tries again.
func (n *nodeLog) saveAll(ctx context.Context) {
	var saves sync.WaitGroup
	for _, r := range n.manager.live() {
		saves.Go(func() {
			if r.Flush(ctx) == nil && r.readBack(ctx) == nil {
				r.mu.Lock()
				defer r.mu.Unlock()
				if !r.closed {
					r.saver.behind.Stay()
				}
			}
		})
	}
	saves.Wait()
	flow.Wake(n.restored)
}

// hasSaves reports whether the storage is known to contain the given saves.
func (n *nodeLog) hasSaves(ctx context.Context, saves []wal.Save) bool {
	archive := n.manager.config.storage.Archive
	if archive == nil || len(saves) == 0 {
		return len(saves) == 0
	}
	var ids []string
	for _, save := range saves {
		ids = append(ids, save.Room)
	}
	stored, err := archive.Describe(ctx, ids)
	return err == nil && !slices.ContainsFunc(saves, func(save wal.Save) bool { return stored[save.Room].Timestamp < save.Timestamp })
}

// onRollback handles a rollback of the storage, which may have restored an earlier log.
func (n *nodeLog) onRollback() {
	n.log.Load().WentBack()
	flow.Wake(n.restored)
}

// drain empties the logs that are not in use. The caller holds n.opening.
func (n *nodeLog) drain(ctx context.Context) error {
	left, err := wal.Drain(ctx, n.unused, wal.Storage{Load: n.loadStored, Save: n.saveReplayed}, n.manager.config.Logger)
	if err == nil {
		n.left.Store(&left)
	}
	return err
}

// admit fails if a room would be loaded without changes that a log has.
func (n *nodeLog) admit(ctx context.Context, id string) error {
	if err := n.open(ctx); err != nil {
		return fetchError{err}
	}
	if left := n.left.Load(); left == nil || (*left)[id] == nil {
		return nil
	}
	if _, err := n.loadStored(ctx, id); err != nil {
		return err
	}
	if err := n.opening.Acquire(ctx); err != nil {
		return err
	}
	defer n.opening.Release()
	if err := n.drain(ctx); err != nil {
		return err
	}
	return (*n.left.Load())[id]
}

// recoverAll loads, saves and evicts every room that has changes from the previous process, while the node serves.
func (n *nodeLog) recoverAll() {
	m, log := n.manager, n.log.Load()
	for retry := saveBackoff; ; {
		unadopted := log.Adopt(m.serving)
		var rooms errgroup.Group
		rooms.SetLimit(m.config.SavesAtOnce)
		for _, id := range log.Pending() {
			rooms.Go(func() error {
				_, wanted := m.Existing(id)
				r, err := m.Room(m.serving, id)
				if err == nil && r.Flush(m.ctx) == nil && !wanted { // a room repeats a failed save by itself
					r.onIdle()
				}
				return err
			})
		}
		if errors.Join(rooms.Wait(), unadopted) == nil || !retry.Wait(m.serving) {
			return
		}
	}
}

// saveRest saves the rooms that recoverAll has not loaded, once the manager loads no more. It returns an error for
// each room whose changes are only in the log.
func (n *nodeLog) saveRest(ctx context.Context) []error {
	m := n.manager
	if err := n.open(ctx); err != nil {
		m.config.Logger.Warn("the write-ahead log was never opened, and stays as it was", "error", err)
		return nil
	}
	pending := n.log.Load().Pending()
	errs := make([]error, len(pending))
	var rooms errgroup.Group
	rooms.SetLimit(cmp.Or(m.config.MaxSaves, 2*m.config.SavesAtOnce))
	for i, id := range pending {
		if _, loaded := m.Existing(id); loaded {
			continue
		}
		rooms.Go(func() error {
			if err := n.saveTail(ctx, id); err != nil {
				errs[i] = fmt.Errorf("save room %q, whose changes stay in the write-ahead log: %w", id, err)
			}
			return nil
		})
	}
	_ = rooms.Wait() // errs has the errors
	return errs
}

func (n *nodeLog) saveTail(ctx context.Context, id string) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	n.manager.mu.Lock()
	loading := n.manager.rooms[id]
	n.manager.mu.Unlock()
	if loading != nil && !flow.Until(ctx, loading.done) { // a storage gets one call at a time for a room
		return ctx.Err()
	}
	c, stored, free, err := n.manager.read(id)
	defer free()
	if err != nil {
		return err
	}
	w, replayed, err := n.load(ctx, &c, id, stored)
	if err != nil || !replayed.Changed {
		return err
	}
	return n.checkpoint(ctx, id, w, replayed)
}

// checkpoint saves a replayed room that is not live, and tells the log.
func (n *nodeLog) checkpoint(ctx context.Context, id string, w *wal.Writer, r wal.Replayed) error {
	saved := w.Checkpoint(r.Snapshot, w.Position())
	err := n.saveReplayed(ctx, id, r)
	if err == nil {
		saved()
	}
	return err
}

// load adds a room's changes in the log to its stored state.
func (n *nodeLog) load(ctx context.Context, c *Config, id string, stored *Snapshot) (*wal.Writer, wal.Replayed, error) {
	log := n.log.Load()
	if c.Storage == nil {
		log = nil
	}
	ctx, cancel := context.WithTimeout(ctx, c.StorageTimeout)
	defer cancel()
	memory, err := log.Reserve(ctx, id)
	if err != nil {
		return nil, wal.Replayed{}, err
	}
	defer memory.Release()
	w, r, err := log.Load(ctx, id, stored, c.storage.Log().Files)
	if err == nil && r.Changed && c.storage.Archive != nil && memory.Scarce {
		r.Changed = n.checkpoint(ctx, id, w, r) != nil // the live room repeats a failed save, and reports it
	}
	return w, r, err
}

func (n *nodeLog) loadStored(ctx context.Context, id string) (*Snapshot, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	_, s, free, err := n.manager.read(id)
	free()
	return s, err
}

// saveReplayed saves a room that is not in memory.
func (n *nodeLog) saveReplayed(ctx context.Context, id string, r wal.Replayed) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = driver.LogPanic(n.manager.config.Logger.With("room", id), "storage or PerRoom", p)
		}
	}()
	c := n.manager.configOf(id)
	ctx, cancel := context.WithTimeout(ctx, c.StorageTimeout)
	defer cancel()
	switch to := c.storage.Archive; {
	case c.Storage == nil:
		return nil
	case to != nil:
		ahead, err := to.SaveProgress(ctx, id, Progress{Snapshot: r.Snapshot, Changes: r.Changes})
		if ahead != nil {
			return errors.New("someone else has written the room to the archive")
		}
		return err
	default:
		if err := c.Storage.Save(ctx, id, r.Snapshot); !errors.Is(err, ErrGone) {
			return err
		}
		return nil
	}
}

// purge removes an erased and saved room from the log, and from a log that the storage had earlier.
func (n *nodeLog) purge(ctx context.Context, id string) error {
	if log := n.log.Load(); log != nil {
		if err := log.Purge(ctx, id); err != nil {
			return err
		}
	}
	if err := n.opening.Acquire(ctx); err != nil { // two erasures must not rewrite one segment concurrently
		return err
	}
	defer n.opening.Release()
	for _, info := range n.unused {
		if err := wal.Purge(ctx, info.Segments, id); err != nil {
			return err
		}
	}
	return nil
}

// close follows the last save. A failure loses nothing that was saved, so it does not fail the stop.
func (n *nodeLog) close(ctx context.Context) {
	if log := n.log.Load(); log != nil {
		if err := log.Close(ctx); err != nil {
			n.manager.config.Logger.Warn("the write-ahead log was not closed cleanly; the next start reads it", "error", err)
		}
	}
}
