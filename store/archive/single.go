package archive

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/history"
)

// SingleConfig configures a [Single].
type SingleConfig struct {
	// Name names the node in the marker, and in the error of the node that it replaces.
	Name string
	// OnFenced, if set, is called once if another node or a cluster has taken the archive over. It must
	// not wait for the Single. The node should stop, since it can no longer load or save.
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
	config  SingleConfig
	holder  holder // as this node wrote it

	stop    context.CancelFunc
	tasks   sync.WaitGroup  // in the background
	running sync.WaitGroup  // calls
	setting *flow.Semaphore // held while a memo is stored

	mu       sync.Mutex
	writers  map[string]*singleWriter
	memos    map[string]string // replaced, never changed
	version  int               // of memos
	fenced   error
	closed   bool
	unclean  bool            // see NotAllSaved
	failures map[string]bool // rooms whose last save has failed
}

// singleWriter is the writer of a room that was saved lately.
type singleWriter struct {
	*Writer
	turn *flow.Semaphore
	// guarded by Single.mu
	users int
	used  time.Time
}

var _ interface {
	room.Archive
	room.Purger
} = (*Single)(nil)

const (
	pollEvery = 2 * time.Second
	tendEvery = 5 * time.Minute
	// keepWriter is how long the head of a room that is not saved again stays in memory.
	keepWriter = time.Minute
	// firstBorn begins the Born of an archive in which no room can have been lost yet.
	firstBorn = "first-"
)

// Single takes the archive over for one node, which fences the node that had it. The error wraps
// [ErrUnfit] if a cluster uses the archive. The caller must close the result.
func (a *Archive) Single(ctx context.Context, c SingleConfig) (*Single, error) {
	s := &Single{archive: a, config: c, setting: flow.NewSemaphore(1), writers: map[string]*singleWriter{}, failures: map[string]bool{}}
	// What can fail comes first, so that a node that cannot start fences nobody.
	if err := a.checkConditions(ctx); err != nil {
		return nil, err
	}
	if _, err := a.Memos(ctx); err != nil {
		return nil, err
	}
	token := randomName()
	err := a.updateMarker(ctx, func(m *marker) (err error) {
		if m.Holder.Token != token { // otherwise only the reply was lost
			m.Holder, err = s.succeed(ctx, m.Holder, token)
		}
		s.holder = m.Holder
		return err
	})
	if err != nil {
		return nil, err
	}
	if s.memos, err = a.Memos(ctx); err != nil { // the previous node may have changed them until now
		return nil, err
	}
	background, stop := context.WithCancel(context.WithoutCancel(ctx))
	s.stop = stop
	s.tasks.Go(func() { every(background, pollEvery, s.poll) })
	s.tasks.Go(func() { every(background, tendEvery, s.tend) })
	return s, nil
}

// succeed returns the holder that follows was.
func (s *Single) succeed(ctx context.Context, was holder, token string) (holder, error) {
	a, next := s.archive, holder{Kind: "node", Name: s.config.Name, Token: token, Born: was.Born}
	switch {
	case was.Kind == "cluster":
		return was, unfit("%s belongs to a cluster, and this is a single node: check --archive-url and --redis-url; "+
			"if that cluster has stopped for good, run `weft archive init --release`", a.location)
	case was.Token != "":
		a.log.Warn("the archive's previous node did not stop cleanly, and is fenced if it still runs; pages will send what the archive lacks", "node", was.Name)
		next.Born = randomName()
	case was.Born == "": // the archive is new, released, or a copy
		ids, err := a.IDs(ctx, room.ListOptions{Limit: 1})
		if next.Born = randomName(); len(ids) == 0 {
			next.Born = firstBorn + next.Born
		}
		return next, err
	}
	return next, nil
}

// every calls do after each interval until ctx ends.
func every(ctx context.Context, interval time.Duration, do func(context.Context)) {
	for flow.Sleep(ctx, interval, nil) {
		limited, cancel := context.WithTimeout(ctx, max(interval, 10*time.Second))
		do(limited)
		cancel()
	}
}

// poll notices a takeover even if nothing is saved, and drops unused writers.
func (s *Single) poll(ctx context.Context) {
	_ = s.confirm(ctx) // saves and loads report an archive that is down
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.writers, func(_ string, w *singleWriter) bool { return w.users == 0 && time.Since(w.used) > keepWriter })
}

func (s *Single) tend(ctx context.Context) {
	if err := s.archive.Tend(ctx, time.Now()); err != nil && !errors.Is(err, context.Canceled) {
		s.archive.log.Warn("the archive's upkeep is not finished; it will be retried", "error", err)
	}
}

// confirm returns an error unless the marker still names this node.
func (s *Single) confirm(ctx context.Context) error {
	m, _, err := s.archive.readMarker(ctx)
	if err != nil || m.Holder.Token == s.holder.Token {
		return err
	}
	what := "was released"
	switch m.Holder.Kind {
	case "cluster":
		what = "was taken over by a cluster"
	case "node":
		what = fmt.Sprintf("was taken over by the node %q", m.Holder.Name)
	}
	err = fmt.Errorf("%w: %s %s; run only one single node on an archive, or form a cluster", ErrFenced, s.archive.location, what)
	s.mu.Lock()
	first := s.fenced == nil
	s.fenced = err
	s.mu.Unlock()
	if first && s.config.OnFenced != nil {
		s.config.OnFenced(err)
	}
	return err
}

// begin must be followed by s.running.Done unless there is an error.
func (s *Single) begin(ctx context.Context) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case s.closed:
		return ErrClosed
	case s.fenced != nil:
		return s.fenced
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
	r, err := s.archive.Fetch(ctx, id, afford)
	switch {
	case err != nil, r == nil && strings.HasPrefix(s.holder.Born, firstBorn):
		return nil, err
	case r == nil:
		r = &Room{Snapshot: new(room.Snapshot)}
	case r.Place.Born == s.holder.Born:
		return r.Snapshot, nil
	}
	return r.Snapshot.Resume(room.Clock(time.Now())), nil
}

// Save implements [room.Storage]. It replaces whatever the archive has, and records no changes.
func (s *Single) Save(ctx context.Context, id string, snapshot *room.Snapshot) error {
	return s.write(ctx, id, Update{Snapshot: snapshot}, replace)
}

// SaveProgress implements [room.Archive]. The archive is ahead if the last write of the previous node
// arrived after this one had loaded the room.
func (s *Single) SaveProgress(ctx context.Context, id string, p room.Progress) (*room.Snapshot, error) {
	changes := func(context.Context, int64) ([]room.Change, error) { return slices.Clone(p.Changes), nil }
	err := s.write(ctx, id, Update{Snapshot: p.Snapshot, Changes: changes, Recovered: p.Recovered}, extend)
	if ahead, is := errors.AsType[*AheadError](err); is {
		if err = s.confirm(ctx); err == nil { // otherwise the next node wrote it
			return ahead.Room.Snapshot, nil
		}
	}
	return nil, err
}

func (s *Single) write(ctx context.Context, id string, u Update, m mode) (err error) {
	if err = s.begin(ctx); err == nil {
		defer s.running.Done()
	}
	w := s.useWriter(id)
	defer func() { s.wrote(id, w, err) }() // before Close goes on
	if err != nil {
		return err
	}
	if err := w.turn.Acquire(ctx); err != nil {
		return err
	}
	defer w.turn.Release()
	u.Place, u.Confirm = Place{Born: s.holder.Born}, s.confirm
	return w.write(ctx, u, m)
}

func (s *Single) useWriter(id string) *singleWriter {
	s.mu.Lock()
	defer s.mu.Unlock()
	w := s.writers[id]
	if w == nil {
		w = &singleWriter{Writer: s.archive.Writer(id), turn: flow.NewSemaphore(1)}
		s.writers[id] = w
	}
	w.users++
	return w
}

func (s *Single) wrote(id string, w *singleWriter, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	w.users, w.used = w.users-1, time.Now()
	if delete(s.failures, id); err != nil {
		s.failures[id] = true
	}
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
	if err := s.setting.Acquire(ctx); err != nil {
		return err
	}
	defer s.setting.Release()
	if err := s.confirm(ctx); err != nil {
		return err
	}
	var all map[string]string
	err := s.archive.UpdateMemos(ctx, func(memos map[string]string) {
		if all, memos[name] = memos, text; text == "" {
			delete(memos, name)
		}
	})
	if err == nil {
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
	s.stop()
	s.tasks.Wait()
	s.running.Wait()
	s.mu.Lock()
	clean := !s.unclean && len(s.failures) == 0 && s.fenced == nil
	s.mu.Unlock()
	if !clean {
		return nil
	}
	return s.archive.updateMarker(ctx, func(m *marker) error {
		if m.Holder.Token == s.holder.Token {
			m.Holder.Token = ""
		}
		return nil
	})
}
