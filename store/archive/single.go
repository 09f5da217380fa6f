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

	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/writebehind"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/history"
)

// SingleConfig configures a [Single]. Its callbacks must not wait for the Single.
type SingleConfig struct {
	// Name names the node in the marker, and in the errors of others that want the archive.
	Name string
	// OnAsked, if set, is called while another single node asks for the archive, as in a deploy. The
	// node should close its rooms and then the Single; the other waits for that. Without OnAsked, the
	// other fences this node after four seconds, and what is not saved by then is lost.
	OnAsked func(successor string)
	// OnFenced, if set, is called once if another node or a cluster has taken the archive over. The node
	// should stop, since it can no longer load or save.
	OnFenced func(error)
}

// Errors of a [Single].
var (
	ErrFenced = errors.New("this node no longer holds the archive")
	ErrClosed = errors.New("the archive is closed")
)

// Single is an archive that one node uses as its [room.Storage]. A [room.Manager] also passes it the
// changes of its rooms. It is safe for concurrent use.
//
// The marker names the node. Its Born identifies the time since the last node that did not stop
// cleanly. Pages may have seen more of a room than a head from before that time has, so such a room
// resumes its timestamps from the clock; see [room.Forgotten].
type Single struct {
	archive *Archive
	hold    *hold
	born    string
	running sync.WaitGroup  // calls
	setting *flow.Semaphore // held while the memos are stored

	mu         sync.Mutex
	writers    map[string]func(context.Context, Update) error // of the rooms in a manager's memory
	memos      map[string]string                              // replaced, never changed
	version    int                                            // of memos
	onRollback func()
	closed     bool
	unclean    bool            // see NotAllSaved
	failures   map[string]bool // rooms whose last save has failed
}

var _ interface {
	room.Archive
	room.Purger
} = (*Single)(nil)

// Single takes the archive over for one node. A single node that holds it is asked to hand over, and
// is fenced if it does not answer for four seconds. The error wraps [ErrUnfit] if a cluster uses the
// archive. The caller must close the result.
func (a *Archive) Single(ctx context.Context, c SingleConfig) (*Single, error) {
	// What can fail comes first, so that a node that cannot start disturbs nobody.
	if err := a.checkConditions(ctx); err != nil {
		return nil, err
	}
	if _, err := a.Memos(ctx); err != nil {
		return nil, err
	}
	s := &Single{archive: a, setting: flow.NewSemaphore(1), writers: map[string]func(context.Context, Update) error{}, failures: map[string]bool{}}
	on := holdEvents{asked: c.OnAsked, fenced: c.OnFenced, wentBack: s.wentBack, mend: func(ctx context.Context) error { return s.storeMemos(ctx, nil) }}
	var err error
	if s.hold, err = a.newHold(ctx, writebehind.Claim{Node: c.Name}, on); err != nil {
		return nil, err
	}
	m, _ := s.hold.state()
	s.born = m.Holder.Born
	if s.memos, err = a.Memos(ctx); err != nil { // the previous node may have changed them until now
		return nil, errors.Join(err, s.hold.Close(ctx, true))
	}
	s.hold.start(ctx)
	return s, nil
}

// Rollbacks lets a [room.Manager] learn that the store has gone back in time; other programs cannot call it.
func (s *Single) Rollbacks(notify writebehind.Notify) writebehind.Rollbacks {
	if notify.WentBack != nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.onRollback = notify.WentBack
	}
	return s.hold.Rollbacks()
}

func (s *Single) wentBack() {
	s.mu.Lock()
	notify := s.onRollback
	s.mu.Unlock()
	if notify != nil {
		notify()
	}
}

// begin must be followed by s.running.Done unless there is an error.
func (s *Single) begin(ctx context.Context) error {
	_, lost := s.hold.state()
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
// which says that it may have existed.
func (s *Single) Load(ctx context.Context, id string) (*room.Snapshot, error) {
	return s.LoadAfforded(ctx, id, nil)
}

// LoadAfforded implements [room.Archive].
func (s *Single) LoadAfforded(ctx context.Context, id string, afford func(bytes int) error) (*room.Snapshot, error) {
	if err := s.begin(ctx); err != nil {
		return nil, err
	}
	defer s.running.Done()
	r, err := s.hold.Fetch(ctx, id, afford)
	switch {
	case err != nil, r == nil && strings.HasPrefix(s.born, firstBorn):
		return nil, err
	case r == nil:
		r = &Room{Snapshot: new(room.Snapshot)}
	case r.Place.Born == s.born:
		return r.Snapshot, nil
	}
	return r.Snapshot.Resume(room.Clock(time.Now())), nil
}

// Save implements [room.Storage]. It replaces whatever the archive has, and records no changes.
func (s *Single) Save(ctx context.Context, id string, snapshot *room.Snapshot) error {
	return s.write(ctx, id, Update{Snapshot: snapshot}, func(ctx context.Context, u Update) error {
		return s.archive.Writer(id).write(ctx, u, replace)
	})
}

// SaveProgress implements [room.Archive]. The archive is ahead if the last write of the previous node
// arrived after this one had loaded the room.
func (s *Single) SaveProgress(ctx context.Context, id string, p room.Progress) (*room.Snapshot, error) {
	s.mu.Lock()
	write := s.writers[id]
	if write == nil {
		write = s.hold.Writer(id)
		s.writers[id] = write
	}
	s.mu.Unlock()
	changes := func(context.Context, int64) ([]room.Change, error) { return slices.Clone(p.Changes), nil }
	err := s.write(ctx, id, Update{Snapshot: p.Snapshot, Changes: changes, Recovered: p.Recovered, leaving: p.Leaving}, write)
	if ahead, is := errors.AsType[*AheadError](err); is {
		if err = s.hold.confirm(ctx); err == nil { // otherwise the next node wrote it
			return ahead.Room.Snapshot, nil
		}
	}
	if p.Leaving && (err == nil || errors.Is(err, ErrFenced)) { // the room is saved, and now another node's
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
		u.Place, u.Confirm = Place{Born: s.born}, s.hold.confirm
		err = write(ctx, u)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if err == nil {
		delete(s.failures, id)
	} else if !u.leaving { // a room that leaves was saved before
		s.failures[id] = true
	}
	return err
}

// Purge implements [room.Purger].
func (s *Single) Purge(ctx context.Context, id string) error { return s.archive.Sweep(ctx, id) }

// ListRooms implements [room.Lister].
func (s *Single) ListRooms(ctx context.Context, prefix, after string, limit int) ([]room.Stored, error) {
	return s.archive.ListRooms(ctx, prefix, after, limit)
}

// Record implements [room.Archive].
func (s *Single) Record() history.Record { return s.archive }

// DueCheck implements [room.Archive].
func (s *Single) DueCheck() func(ctx context.Context, afford func(bytes int) error) {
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
		if summary.Exists {
			infos[id] = summary.Info
		}
	}
	return infos, nil
}

// Memos returns the small named strings stored alongside the rooms, and their version. The map is nil
// if the version equals known. It does no I/O, so revocations hold while the archive is down.
func (s *Single) Memos(_ context.Context, known string) (all map[string]string, version string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if version = strconv.Itoa(s.version); version == known {
		return nil, version, nil
	}
	return maps.Clone(s.memos), version, nil
}

// SetMemo stores a string alongside the rooms. Empty text removes the memo.
func (s *Single) SetMemo(ctx context.Context, name, text string) error {
	if err := s.begin(ctx); err != nil {
		return err
	}
	defer s.running.Done()
	return s.storeMemos(ctx, func(memos map[string]string) {
		if memos[name] = text; text == "" {
			delete(memos, name)
		}
	})
}

// storeMemos makes the archive's memos equal to this node's, after change, which may be nil.
func (s *Single) storeMemos(ctx context.Context, change func(map[string]string)) error {
	if err := s.setting.Acquire(ctx); err != nil {
		return err
	}
	defer s.setting.Release()
	if err := s.hold.confirm(ctx); err != nil {
		return err
	}
	all, _, _ := s.Memos(ctx, "")
	if change != nil {
		change(all)
	}
	err := s.archive.UpdateMemos(ctx, func(memos map[string]string) {
		clear(memos)
		maps.Copy(memos, all)
	})
	if err == nil && change != nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.memos, s.version = all, s.version+1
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

// Close waits for loads and saves in progress, bounded by their contexts, and gives the archive up. The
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
	return s.hold.Close(ctx, clean)
}
