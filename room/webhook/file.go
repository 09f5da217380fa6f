package webhook

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/storage/osfile"
	"github.com/weftsync/weft/room"
)

// File is the queue for a single node, stored in a folder, and the [room.NoticeLog] of its manager.
// Create one with [OpenFile].
//
// An event is written before the room proceeds, so it survives any process exit, unless the disk
// stalls. A power failure may lose the last second.
// The queue also records each room's sessions and notice mark, so the
// next process can report the sessions that ended with this one.
//
// Events are stored in files of a few MiB, each starting with a snapshot of that state. Files that
// no endpoint still needs are removed. Delivery progress is kept in a separate file; see [ledger].
type File struct {
	dir    string
	log    *slog.Logger
	drop   func(events int64)
	ledger *ledger
	woken  chan struct{}
	stop   chan struct{}
	tasks  sync.WaitGroup

	writes  chan chan struct{} // takes a request to write, which is closed when that is done
	stalled atomic.Bool        // the last write was slow, so no room waits for the next
	writing sync.Mutex         // held while file is appended to or restarted; taken before mu
	file    osfile.Log

	mu        sync.Mutex
	rooms     map[string]*roomRecord // rooms currently loaded
	left      []string               // rooms left over from the previous process
	sequence  int64                  // the highest so far
	next      int64                  // number of the next event
	size      int64                  // of file
	failing   bool                   // the last write has failed
	firsts    []int64                // number of each file's first event; the current file is last
	unwritten []byte                 // bytes not yet written to disk
	positions map[int64]position     // event number to the position of the following event

	failed, lost rate.Sometimes   // rate limits for logging disk failures
	unlogged     driver.Callbacks // log calls for maintainLoop to make, since callers hold a room's lock
}

// roomRecord is a room's notice mark and sessions.
type roomRecord struct {
	Mark     room.NoticeMark             `json:"mark"`
	Sessions map[string]room.SessionInfo `json:"sessions,omitempty"`
}

// position is an offset in a file of events.
type position struct{ first, offset int64 }

// line is a line in an events file. The first line has Rooms. Each other line has an event, a
// later mark of the room that Marked names, or the name of a room that was unloaded.
type line struct {
	Number int64            `json:"n,omitempty"`
	Event  *Event           `json:"event,omitempty"`
	Mark   *room.NoticeMark `json:"mark,omitempty"`
	Marked *string          `json:"marked,omitempty"`
	Forget string           `json:"forget,omitempty"`

	Rooms    map[string]*roomRecord `json:"rooms,omitempty"`
	Sequence int64                  `json:"sequence,omitempty"`
	First    int64                  `json:"first,omitempty"`
}

const (
	eventsPrefix = "events-"
	// maxEventsFile is the size at which an events file is rotated, and maxEventFiles is the
	// maximum number of files: 1 GiB in all. Beyond that, the oldest events are dropped.
	maxEventsFile = 8 << 20
	maxEventFiles = 128
	// maxUnwritten limits the bytes buffered in memory while disk writes fail.
	maxUnwritten = 4 << 20
	syncInterval = time.Second
	// failureLogInterval is the minimum interval between log messages about disk failures.
	failureLogInterval = 10 * time.Second
)

// OpenFile opens the queue in dir, creating the folder if necessary. The caller must ensure that
// only one process uses it at a time, and must close the File. Lost events are logged and their
// count is passed to dropped. Both log and dropped may be nil.
func OpenFile(dir string, log *slog.Logger, dropped func(events int64)) (*File, error) {
	if dropped == nil {
		dropped = func(int64) {}
	}
	log = cmp.Or(log, slog.New(slog.DiscardHandler))
	q := &File{dir: dir, log: log, drop: dropped, rooms: map[string]*roomRecord{}, positions: map[int64]position{}, next: 1, woken: make(chan struct{}, 1), stop: make(chan struct{}),
		writes: make(chan chan struct{}), failed: rate.Sometimes{Interval: failureLogInterval}, lost: rate.Sometimes{Interval: failureLogInterval}}
	if err := osfile.MkdirAll(osfile.Host, dir, 0o700); err != nil {
		return nil, fmt.Errorf("the webhook folder cannot be created: %w", err)
	}
	err := q.restore()
	if err == nil {
		q.ledger, err = openLedger(filepath.Join(dir, "deliveries.log"))
	}
	if err == nil {
		q.ledger.limit(q.next - 1)
		err = q.begin()
	}
	if err != nil {
		return nil, fmt.Errorf("the webhook queue in %s: %w", dir, err)
	}
	q.left = slices.Sorted(maps.Keys(q.rooms))
	q.tasks.Go(q.maintainLoop)
	q.tasks.Go(q.writeAll)
	return q, nil
}

func (q *File) series() osfile.Series {
	return osfile.Series{Dir: q.dir, Prefix: eventsPrefix, Suffix: ".log"}
}

func (q *File) path(first int64) string { return q.series().Path(first) }

// restore loads the state left by the previous process. The last file is enough, unless its first
// line is incomplete.
func (q *File) restore() (err error) {
	if q.firsts, err = q.series().List(); err != nil {
		return err
	}
	for len(q.firsts) > 0 {
		last := q.firsts[len(q.firsts)-1]
		whole, err := q.replay(last)
		if whole || err != nil {
			return err
		}
		if err := os.Remove(q.path(last)); err != nil {
			return err
		}
		q.firsts = q.firsts[:len(q.firsts)-1]
	}
	return nil
}

// replay rebuilds the state as of the end of a file, and reports whether the file's first line is
// intact. A partial last line, left by a power failure, is truncated.
func (q *File) replay(first int64) (whole bool, err error) {
	file, err := os.OpenFile(q.path(first), os.O_RDWR, 0)
	if err != nil {
		return false, err
	}
	defer file.Close() //nolint:errcheck // the truncation has its own error
	r, good := bufio.NewReaderSize(file, 64<<10), int64(0)
	for {
		text, err := r.ReadBytes('\n')
		var l line
		if errors.Is(err, io.EOF) || err == nil && json.Unmarshal(text, &l) != nil {
			return whole, file.Truncate(good)
		}
		if err != nil {
			return false, err
		}
		good += int64(len(text))
		if !whole {
			whole, q.next, q.sequence = true, l.First, l.Sequence
			if l.Rooms != nil {
				q.rooms = l.Rooms
			}
			continue
		}
		q.apply(&l)
	}
}

// apply applies a line to the in-memory state.
func (q *File) apply(l *line) {
	if l.Marked != nil && l.Mark != nil {
		if t := q.rooms[*l.Marked]; t != nil {
			t.Mark = *l.Mark
		}
		return
	}
	if l.Event == nil {
		delete(q.rooms, l.Forget)
		return
	}
	q.next, q.sequence = l.Number+1, max(q.sequence, l.Event.Sequence)
	if l.Mark == nil {
		return // the event's room is not loaded
	}
	t := q.rooms[l.Event.Room]
	if t == nil {
		t = &roomRecord{}
		q.rooms[l.Event.Room] = t
	}
	t.Mark = *l.Mark
	switch s := l.Event.Session; l.Event.Kind {
	case room.SessionJoined:
		if t.Sessions == nil {
			t.Sessions = map[string]room.SessionInfo{}
		}
		t.Sessions[s.ID] = *s
	case room.SessionLeft:
		delete(t.Sessions, s.ID)
	}
}

// begin starts a new file with a snapshot of the current state.
func (q *File) begin() error {
	text, err := json.Marshal(line{Rooms: q.rooms, Sequence: q.sequence, First: q.next})
	if err != nil {
		return err
	}
	if err := q.file.Restart(q.path(q.next), append(text, '\n')); err != nil {
		return err
	}
	q.size = q.file.Size()
	if n := len(q.firsts); n > 0 && q.firsts[n-1] == q.next {
		// The last file has no events, at most unloaded rooms, so it was rewritten.
		q.firsts = q.firsts[:n-1]
		clear(q.positions)
	}
	q.firsts = append(q.firsts, q.next)
	return nil
}

// Begin implements [room.NoticeLog].
func (q *File) Begin(id string) (room.NoticeMark, []room.SessionInfo) {
	q.mu.Lock()
	defer q.mu.Unlock()
	t := q.rooms[id]
	if t == nil {
		return room.NoticeMark{}, nil
	}
	sessions := slices.Collect(maps.Values(t.Sessions))
	slices.SortFunc(sessions, func(a, b room.SessionInfo) int { return cmp.Compare(a.ID, b.ID) })
	return t.Mark, sessions
}

// Left implements [room.NoticeLog].
func (q *File) Left() []string { return q.left }

// Append implements [room.NoticeLog].
func (q *File) Append(id string, mark room.NoticeMark, notices []room.Notice) {
	q.mu.Lock()
	defer q.unlockAndWrite()
	for i := range notices {
		q.drop(int64(notices[i].Unreported))
		q.appendLocked(&Event{Room: id, Notice: notices[i]}, &mark)
	}
}

// KeepMark stores a loaded room's mark between two notices. A room calls it before it saves changes that
// it has not reported yet, because the mark has their authors.
func (q *File) KeepMark(id string, mark room.NoticeMark) {
	q.mu.Lock()
	defer q.unlockAndWrite()
	t := q.rooms[id]
	if t == nil || q.failing { // while the disk fails, the buffer is for events
		return
	}
	mark.Last = t.Mark.Last
	l := line{Marked: &id, Mark: &mark}
	q.apply(&l)
	q.putLocked(&l)
}

// Refused records that clients were refused entry to a room.
func (q *File) Refused(id string, r Refusals) {
	q.mu.Lock()
	defer q.unlockAndWrite()
	now := meta.Clock(time.Now())
	e := &Event{Room: id, Notice: room.Notice{Kind: SessionRefused, Sequence: now, At: now}, Refused: &r}
	var mark *room.NoticeMark
	if t := q.rooms[id]; t != nil {
		mark = &t.Mark
	}
	q.appendLocked(e, mark)
}

// appendLocked numbers an event. It raises the event's sequence if needed to keep the room's
// sequences increasing, since the clock may have gone back.
func (q *File) appendLocked(e *Event, mark *room.NoticeMark) {
	last := q.sequence
	if t := q.rooms[e.Room]; t != nil {
		last = t.Mark.Last
	}
	e.Sequence = max(e.Sequence, last+1)
	l := line{Number: q.next, Event: e}
	if mark != nil {
		m := *mark
		m.Last = e.Sequence
		l.Mark = &m
	}
	q.apply(&l)
	q.putLocked(&l)
}

// Forget implements [room.NoticeLog].
func (q *File) Forget(id string) {
	q.mu.Lock()
	defer q.unlockAndWrite()
	if q.rooms[id] == nil {
		return
	}
	l := line{Forget: id}
	q.apply(&l)
	q.putLocked(&l)
}

func (q *File) putLocked(l *line) {
	text, err := json.Marshal(l)
	if err != nil || len(q.unwritten) > maxUnwritten {
		q.lost.Do(func() { q.logLater("webhooks are lost: they cannot be written to disk", "error", err) })
		q.drop(1)
		return
	}
	q.unwritten = append(append(q.unwritten, text...), '\n')
}

// Empty reports whether all endpoints are done with the queue, apart from parked events.
func (q *File) Empty() bool {
	done, some := q.ledger.minDone()
	q.mu.Lock()
	defer q.mu.Unlock()
	return !some || done+1 >= q.next
}

// Woken returns a channel that is signaled when there are new events or [File.Wake] is called.
func (q *File) Woken() <-chan struct{} { return q.woken }

// maintainLoop maintains the files until the queue is closed.
func (q *File) maintainLoop() {
	tick := time.NewTicker(syncInterval)
	defer tick.Stop()
	for {
		select {
		case <-q.stop:
			return
		case <-tick.C:
			if err := errors.Join(q.sync(), q.ledger.compactIfLarge(), q.trim()); err != nil {
				q.log.Error("the webhook queue cannot be synced or trimmed", "folder", q.dir, "error", err)
			}
			q.unlogged.Run(q.log)
		}
	}
}

func (q *File) logLater(message string, args ...any) {
	q.unlogged.Add(func() { q.log.Error(message, args...) })
}

// sync flushes the current file to stable storage. It does not hold q.mu during the fsync.
func (q *File) sync() error {
	q.write()
	return q.file.Sync()
}

// trim rotates the current file if it is large, and removes files that no endpoint needs.
func (q *File) trim() error {
	need, some := q.ledger.minDone()
	if err := q.ledger.file.Sync(); err != nil { // it is about to hold the only copy of parked events
		return err
	}
	q.writing.Lock()
	defer q.writing.Unlock()
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.size > maxEventsFile && len(q.unwritten) == 0 {
		if err := q.begin(); err != nil {
			return err
		}
	}
	for len(q.firsts) > 1 && (!some || q.firsts[1] <= need+1 || len(q.firsts) > maxEventFiles) {
		if some && q.firsts[1] > need+1 {
			q.logLater("the oldest webhooks are dropped: an endpoint has not accepted them and the queue is full", "dropped", q.firsts[1]-need-1)
			q.drop(q.firsts[1] - need - 1)
		}
		if err := os.Remove(q.path(q.firsts[0])); err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
		q.firsts = q.firsts[1:]
	}
	return nil
}

// Close flushes and closes the queue. No method may be called afterwards.
func (q *File) Close() error {
	close(q.stop)
	q.tasks.Wait()
	err := q.sync()
	q.unlogged.Run(q.log)
	q.mu.Lock()
	defer q.mu.Unlock()
	return errors.Join(err, q.file.Close(), q.ledger.close())
}
