package archive

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/storage"
	"github.com/weftsync/weft/internal/storage/writebehind"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/history"
	"github.com/weftsync/weft/store/archive/internal/lease"
)

// SingleConfig configures a [Single]. Its callbacks must not wait for the Single.
type SingleConfig struct {
	// Name names the node in the lease record, and in the errors of other nodes that want the archive.
	Name string
	// Yield leaves the archive to a single node that holds it and answers. [Archive.Single] then fails with [ErrHeld].
	Yield bool
	// OnAsked, if set, is called while another single node asks for the archive, as in a deploy. The
	// node should close its rooms and then the Single; the successor waits for that. Without OnAsked, the
	// successor fences this node after four seconds, and changes that are not saved by then are lost.
	OnAsked func(successor string)
	// OnFenced, if set, is called once if another node or a cluster has taken the archive over. The node
	// should stop, since it can no longer load or save.
	OnFenced func(error)

	given
}

type given = driver.Given

// Errors of a [Single].
var (
	ErrFenced = lease.ErrFenced // this node no longer holds the archive
	ErrClosed = lease.ErrClosed // the archive is closed
	ErrHeld   = lease.ErrHeld   // a running node holds the archive; see [SingleConfig.Yield]
)

// Single is an archive that one node uses as its [room.Storage]. A [room.Manager] also passes it the
// changes of its rooms. It is safe for concurrent use.
//
// The lease record names the node and its incarnation ([Place.Born]), which changes after every unclean stop. A head
// from an earlier incarnation may lack changes that clients have seen, so such a room resumes its timestamps from the
// clock; see [meta.Forgotten].
type Single struct {
	archive     *Archive
	holder      *leaseholder
	incarnation string
	running     sync.WaitGroup  // the loads and saves in progress
	storing     *flow.Semaphore // held while the metadata is being stored

	mu         sync.Mutex
	writers    map[string]func(context.Context, Update) error // a writer for each room in a manager's memory
	metadata   map[string]string                              // the map is replaced, and never changed in place
	version    int                                            // counts the changes to metadata
	onRollback func()
	closed     bool
	unclean    bool            // NotAllSaved was called
	failures   map[string]bool // rooms whose last save has failed
}

var _ room.Archive = (*Single)(nil)

// Traits describes the storage to Weft's own packages.
func (s *Single) Traits() storage.Traits {
	traits := storage.Traits{Self: s, Kind: storage.Held, Loss: storage.Marked}
	if s.archive != nil { // a config with the zero value gets an error, not a panic
		traits.Files, traits.Log = s.archive.files, s.holder.walInfo
	}
	return traits
}

// Single takes the archive over for one node. A single node that holds it is asked to hand over, and
// is fenced if it does not answer for four seconds. The error wraps [ErrUnfit] if a cluster uses the
// archive. The caller must close the result.
func (a *Archive) Single(ctx context.Context, c SingleConfig) (*Single, error) {
	// These checks come before the takeover, so that a node that cannot start does not displace a running node.
	if err := a.store.CheckConditionalWrites(ctx); err != nil {
		return nil, err
	}
	if _, err := a.store.Metadata(ctx); err != nil {
		return nil, err
	}
	s := &Single{archive: a, storing: flow.NewSemaphore(1), writers: map[string]func(context.Context, Update) error{}, failures: map[string]bool{}}
	config := lease.Config{
		Claim: writebehind.Claim{Node: c.Name, Spelling: driver.SpellingOf(c.given)}, Yield: c.Yield, OnHandover: c.OnAsked, OnFenced: c.OnFenced, OnRollback: s.notifyRollback,
		RewriteMetadata: func(ctx context.Context) error { return s.storeMetadata(ctx, nil) },
	}
	var err error
	if s.holder, err = a.acquire(ctx, config); err != nil {
		return nil, err
	}
	rec, _ := s.holder.lease.State()
	s.incarnation = rec.Holder.Born
	if s.metadata, err = a.store.Metadata(ctx); err != nil { // the previous node may have changed the metadata before it handed over
		return nil, errors.Join(err, s.holder.lease.Close(ctx, true))
	}
	s.holder.lease.Start(ctx)
	return s, nil
}

// Rollbacks lets a [room.Manager] learn of rollbacks of the store; other programs cannot call it.
func (s *Single) Rollbacks(notify writebehind.Notify) writebehind.Rollbacks {
	if notify.WentBack != nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.onRollback = notify.WentBack
	}
	return s.holder.lease.Rollbacks()
}

func (s *Single) notifyRollback() {
	s.mu.Lock()
	notify := s.onRollback
	s.mu.Unlock()
	if notify != nil {
		notify()
	}
}

// begin registers a call that Close must wait for. Unless it fails, the caller must call s.running.Done.
func (s *Single) begin(ctx context.Context) error {
	_, lost := s.holder.lease.State()
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case s.closed:
		return ErrClosed
	case lost != nil:
		return lost
	}
	s.running.Add(1)
	return nil
}

// Load implements [room.Storage]. After a crash, a room that the archive lacks is an empty snapshot
// with a timestamp gap, because clients may have seen changes that were never saved.
func (s *Single) Load(ctx context.Context, id string) (*room.Snapshot, error) {
	return s.LoadAfforded(ctx, id, nil)
}

// LoadAfforded implements [room.Archive].
func (s *Single) LoadAfforded(ctx context.Context, id string, reserve func(bytes int) error) (*room.Snapshot, error) {
	if err := s.begin(ctx); err != nil {
		return nil, err
	}
	defer s.running.Done()
	r, err := s.holder.Fetch(ctx, id, reserve)
	switch {
	case err != nil, r == nil && strings.HasPrefix(s.incarnation, lease.FirstIncarnation):
		return nil, err
	case r == nil:
		r = &Room{Snapshot: new(room.Snapshot)}
	case r.Place.Born == s.incarnation:
		return r.Snapshot, nil
	}
	return r.Snapshot.Resume(meta.Clock(time.Now())), nil
}

// Save implements [room.Storage]. It replaces whatever the archive has, and records no changes.
func (s *Single) Save(ctx context.Context, id string, snapshot *room.Snapshot) error {
	return s.write(ctx, id, Update{Snapshot: snapshot}, func(ctx context.Context, u Update) error {
		return s.archive.Writer(id).write(ctx, u, replace)
	})
}

// SaveProgress implements [room.Archive]. The archive is ahead if the last write of the previous node arrived after
// this node had loaded the room.
func (s *Single) SaveProgress(ctx context.Context, id string, p room.Progress) (*room.Snapshot, error) {
	s.mu.Lock()
	write := s.writers[id]
	if write == nil {
		write = s.holder.Writer(id)
		s.writers[id] = write
	}
	s.mu.Unlock()
	changes := func(context.Context, int64) ([]room.Change, error) { return slices.Clone(p.Changes), nil }
	err := s.write(ctx, id, Update{Snapshot: p.Snapshot, Changes: changes, Recovered: p.Recovered, own: p.Changes, evicting: p.Leaving}, write)
	if ahead, is := errors.AsType[*AheadError](err); is {
		if err = s.holder.lease.Confirm(ctx); err == nil { // if the lease is lost, the newer head is the successor's
			return ahead.Room.Snapshot, nil
		}
	}
	if p.Leaving && (err == nil || errors.Is(err, ErrFenced)) { // the room was saved before, so even a fenced node may evict it
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.writers, id)
		return nil, nil
	}
	return nil, err
}

func (s *Single) write(ctx context.Context, id string, u Update, write func(context.Context, Update) error) (err error) {
	if err = s.begin(ctx); err == nil {
		defer s.running.Done()
		u.Place, u.Confirm = Place{Born: s.incarnation}, s.holder.lease.Confirm
		err = write(ctx, u)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if err == nil {
		delete(s.failures, id)
	} else if !u.evicting { // a room that is being evicted was saved before
		s.failures[id] = true
	}
	return err
}

// HasSpace reports whether there is space for more bytes.
func (s *Single) HasSpace(bytes int64) bool { return s.archive.HasSpace(bytes) }

// Purge removes the earlier copies of an erased room.
func (s *Single) Purge(ctx context.Context, id string) error { return s.archive.Sweep(ctx, id) }

// Salvage is [Archive.Salvage].
func (s *Single) Salvage(ctx context.Context, id string) error { return s.archive.Salvage(ctx, id) }

// ListRooms implements [room.Lister].
func (s *Single) ListRooms(ctx context.Context, prefix, after string, limit int) ([]room.Stored, error) {
	return s.archive.ListRooms(ctx, prefix, after, limit)
}

// Record implements [room.Archive].
func (s *Single) Record() history.Record { return s.archive }

// DueCheck implements [room.Archive].
func (s *Single) DueCheck() func(ctx context.Context, reserve func(bytes int) error) {
	return s.archive.DueCheck()
}

// Checks implements [room.Archive].
func (s *Single) Checks() (checks, mismatches int64) { return s.archive.Checks() }

// Describe implements [room.Archive].
func (s *Single) Describe(ctx context.Context, ids []string) (map[string]room.Info, error) {
	summaries, err := s.archive.Summaries(ctx, ids)
	if err != nil {
		return nil, err
	}
	infos := map[string]room.Info{}
	for id, summary := range summaries {
		if info, ok := meta.ListEntry(summary.Info, summary.Exists); ok {
			infos[id] = info
		}
	}
	return infos, nil
}

// Memos returns the small named strings stored alongside the rooms, and their version. The map is nil
// if the version equals known. It does no I/O, so revocations apply while the archive is down.
func (s *Single) Memos(_ context.Context, known string) (all map[string]string, version string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if version = strconv.Itoa(s.version); version == known {
		return nil, version, nil
	}
	return maps.Clone(s.metadata), version, nil
}

// SetMemo stores a string alongside the rooms. Empty text removes the memo.
func (s *Single) SetMemo(ctx context.Context, name, text string) error {
	if err := s.begin(ctx); err != nil {
		return err
	}
	defer s.running.Done()
	return s.storeMetadata(ctx, func(entries map[string]string) {
		if entries[name] = text; text == "" {
			delete(entries, name)
		}
	})
}

// storeMetadata applies change, which may be nil, to this node's metadata, and overwrites the archive's with it.
func (s *Single) storeMetadata(ctx context.Context, change func(map[string]string)) error {
	if err := s.storing.Acquire(ctx); err != nil {
		return err
	}
	defer s.storing.Release()
	if err := s.holder.lease.Confirm(ctx); err != nil {
		return err
	}
	all, _, _ := s.Memos(ctx, "")
	if change != nil {
		change(all)
	}
	err := s.archive.UpdateMemos(ctx, func(entries map[string]string) {
		clear(entries)
		maps.Copy(entries, all)
	})
	if err == nil && change != nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.metadata, s.version = all, s.version+1
	}
	return err
}

// NotAllSaved records that there are changes for which no save could even be attempted. The next node
// then treats the stop as a crash.
func (s *Single) NotAllSaved() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unclean = true
}

// Close waits for loads and saves in progress, bounded by their contexts, and releases the lease. The
// stop counts as clean unless a room's last save failed; see also [Single.NotAllSaved]. Afterwards loads
// and saves fail with [ErrClosed], but Close may be called again.
func (s *Single) Close(ctx context.Context) error {
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()
	s.running.Wait()
	s.mu.Lock()
	clean := !s.unclean && len(s.failures) == 0
	s.mu.Unlock()
	// The process may live on, and a database may have too few connections for this node and its successor.
	if pool, ok := s.archive.store.Backend.(interface{ FreeConnections() }); ok {
		defer pool.FreeConnections()
	}
	return s.holder.lease.Close(ctx, clean)
}
