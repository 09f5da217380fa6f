package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/history"
	"github.com/weftsync/weft/store/archive/internal/format"
	"github.com/weftsync/weft/store/archive/internal/lease"
	"github.com/weftsync/weft/store/archive/internal/objects"
	"github.com/weftsync/weft/store/archive/internal/rooms"
)

// Update is a state of a room, on its way to the archive.
type Update struct {
	Snapshot *room.Snapshot
	Place    Place
	// Changes returns the changes that the caller still has after a timestamp. They may come in any order, twice, or
	// reach beyond Snapshot; of two changes with the same timestamp, the later counts. Where they do not lead from the
	// head to Snapshot, the history gets a gap. Changes may be nil.
	Changes func(ctx context.Context, after int64) ([]room.Change, error)
	// Confirm returns an error unless the caller still owns the room. It is called after the head's tag
	// was read, and before anything is written. If Confirm is nil, ownership is not checked.
	Confirm func(ctx context.Context) error
	// Final means that the archive is about to have the only copy. The write then rereads the head, stores a
	// snapshot and no inline changes, and reads the document back to compare it.
	Final bool
	// Recovered is the timestamp of a head that was ahead, and whose changes Snapshot now includes.
	Recovered int64
	// Loaded is the position at which the caller has loaded the room, until its first write or recovery. A head with a
	// later position has lost changes, such as a ban, even if the room has moved on since. Loaded may be empty.
	Loaded string

	own      []room.Change // changes that are known to have led to Snapshot
	evicting bool          // like Final, but a head that already has the document is not compacted
	preview  bool          // the head keeps its time, so that every real write counts as later
}

// AheadError means that nothing was written, because the head has changes that the update lacks.
type AheadError struct{ Room *Room }

func (e *AheadError) Error() string { return "the archive has changes that the room has lost" }

// Writer writes one room. It caches the head that it wrote last. It is not safe for concurrent use.
type Writer struct {
	archive   *Archive
	id        string
	head      *format.Head   // the cached head; nil if the head must be read
	swept     int64          // the timestamp of the last erasure that this writer has swept
	orphans   bool           // a failed write may have left unreferenced objects
	thinAfter time.Time      // the earliest time to retry a failed thinning
	tracker   *lease.Tracker // nil for a writer without a lease
}

// Writer returns a writer for a room. It does no I/O.
func (a *Archive) Writer(id string) *Writer { return &Writer{archive: a, id: id} }

// mode says how the stored document relates to the document being written.
type mode int

const (
	extend  mode = iota // the stored document is an earlier state of the room, unless the head is ahead
	rewrite             // like extend, but the stored snapshot is damaged
	diverge             // like extend, but the stored document differs at the same timestamp
	replace             // the documents may be unrelated
)

// Save implements [room.Storage]. It records no changes and checks no ownership; see [Archive.Writer]. It
// refuses a snapshot from before the room was erased.
func (a *Archive) Save(ctx context.Context, id string, s *room.Snapshot) error {
	return a.Writer(id).write(ctx, Update{Snapshot: s}, replace)
}

// Write stores u. It writes nothing if the head has the same timestamp and record, or if there is no head and the room
// has neither. After an erasure, it returns once the earlier objects are deleted. It repairs a damaged head first; see
// [Archive.Salvage]. Write may be repeated after any error.
func (w *Writer) Write(ctx context.Context, u Update) error {
	if !u.Final && !u.evicting {
		return w.write(ctx, u, extend)
	}
	for m := extend; ; {
		w.head = nil
		if err := w.write(ctx, u, m); err != nil {
			return err
		}
		var stored *room.Snapshot
		err := w.archive.store.WithHead(ctx, w.id, func(h *format.Head) (err error) {
			stored, err = w.archive.store.ReadBack(ctx, w.id, h, u.Snapshot)
			return err
		})
		next := rewrite
		switch {
		case err != nil && !errors.Is(err, room.ErrBadSnapshot):
			return err
		case err != nil:
		case stored == nil && isBlank(u.Snapshot), stored != nil && format.SameDocument(stored, u.Snapshot):
			return nil
		default:
			next, err = diverge, fmt.Errorf("%s in %s does not hold the document that it was given", format.HeadKey(w.id), w.archive.store.Location)
		}
		if m != extend {
			return err
		}
		w.archive.store.Log.Warn("a room's snapshot in the archive is written again", "room", w.id, "error", err)
		m = next
	}
}

// isBlank reports whether a room has nothing to store.
func isBlank(s *room.Snapshot) bool {
	return s.Timestamp() == 0 && s.Len() == 0 && format.RecordSum(s) == ""
}

func (w *Writer) write(ctx context.Context, u Update, m mode) error {
	if len(w.id) > format.MaxID {
		return fmt.Errorf("a room id in an archive has at most %d bytes, and this one has %d", format.MaxID, len(w.id))
	}
	attempts := func() error { return objects.Retry(func() error { return w.attempt(ctx, u, m) }) }
	if err := w.archive.repairAndRetry(ctx, w.id, u.Confirm, attempts); err != nil || w.head == nil {
		return err
	}
	erased := w.head.Erased
	erasing := w.head.Erasing && w.swept != erased
	if !erasing && !w.orphans {
		if m != replace { // replace is used by commands, which do not know the nodes' retention
			w.thin(ctx, u.Final)
		}
		return nil
	}
	w.head = nil // the sweep may swap the head
	switch err := w.archive.store.Sweep(ctx, w.id); {
	case err == nil:
		w.swept = erased
	case erasing:
		return err
	default:
		w.archive.store.WarnOrphans(w.id, err)
	}
	w.orphans = false
	return nil
}

// repairAndRetry runs write. If damage stops write, it repairs the room and runs write again, so that the only good
// copy of a room is not stuck in memory or in Redis. confirm is [Update.Confirm].
func (a *Archive) repairAndRetry(ctx context.Context, id string, confirm func(context.Context) error, write func() error) error {
	err := write()
	if !objects.IsDamage(err) {
		return err
	}
	if confirm != nil {
		if err := confirm(ctx); err != nil {
			return err
		}
	}
	if failure := a.Salvage(ctx, id); failure != nil {
		return fmt.Errorf("%w; it could not be set aside: %w", err, failure)
	}
	return write()
}

// attempt reads the head unless it is cached, confirms ownership, uploads, and swaps the head. No later attempt reuses
// the uploads, because [Archive.Sweep] needs a writer's tag to be older than the objects that it commits.
func (w *Writer) attempt(ctx context.Context, u Update, m mode) (err error) {
	a, s, was := w.archive, u.Snapshot, w.head
	if w.head = nil; was == nil || isAhead(was, &u) {
		if was, err = a.store.ReadHead(ctx, w.id); err != nil {
			return err
		}
		if w.tracker != nil {
			if err := w.tracker.CheckHead(ctx, was); err != nil {
				return err
			}
		}
	}
	var lost *Room // the stored room, if it has changes that the live room had lost
	switch {
	case was == nil:
		if err := a.store.CheckAbsent(ctx, w.id); err != nil || isBlank(s) && m != replace {
			return err
		}
		was = new(format.Head)
	case m == replace:
		if s.Erased() < was.Erased {
			return errors.New("the room was erased after this snapshot was taken")
		}
	case isAhead(was, &u):
		if lost, err = w.readAhead(ctx, was); err != nil {
			return err
		}
		if u.Recovered == 0 || u.Recovered != was.Timestamp || s.Erased() < was.Erased {
			return &AheadError{Room: lost}
		}
	case m == extend && was.Timestamp == s.Timestamp() && was.Record == format.RecordSum(s) && (!u.Final || isCompact(was)):
		w.head = was
		return nil
	}
	var changes []room.Change
	if u.Changes != nil && s.Timestamp() > was.Timestamp {
		if changes, err = u.Changes(ctx, was.Timestamp); err != nil {
			return err
		}
	}
	changes = chain(changes, was.Timestamp, s.Timestamp())
	if s.Erased() == was.Erased {
		if err := a.anchorBranch(ctx, w.id, was, changes); err != nil {
			return err
		}
	}
	if u.Confirm != nil {
		if err := u.Confirm(ctx); err != nil {
			return err
		}
	}
	d := newDraft(was, u, m, changes, lost)
	if u.preview {
		d.Saved = cmp.Or(was.Saved, d.Saved)
	}
	if err := d.store(ctx, a, w.id); err != nil {
		w.orphans = w.orphans || len(d.uploads) > 0
		return err
	}
	if w.head = &d.Head; w.tracker != nil {
		w.tracker.Wrote(w.head)
	}
	if !d.erases {
		a.checker.sample(w.id, was, w.head, changes)
	}
	// No later head references an object that this head has dropped, so such objects can be deleted without a sweep.
	if len(d.uploads) > 0 && !d.erases && a.store.Remove(ctx, format.Without(was.ObjectKeys(w.id), d.keys(w.id))) != nil {
		w.orphans = true
	}
	return nil
}

// isCompact reports whether the head has no inline changes, and its latest snapshot is the whole document.
func isCompact(h *format.Head) bool { return h.Inline.Changes == 0 && h.Latest().Seq == h.Seq }

// isAhead reports whether the head has changes, an erasure or a newer record that the update lacks.
func isAhead(h *format.Head, u *Update) bool {
	s, at := u.Snapshot, u.Place
	// A room with many gaps merges two of them, and then no longer knows that it has had the timestamps in between.
	follows := s.Follows(h.Timestamp) || slices.ContainsFunc(u.own, func(c room.Change) bool { return c.Before == h.Timestamp })
	unseen := s.Timestamp() == h.Timestamp && later(h.Position, at.Position) || u.Loaded != "" && later(h.Position, u.Loaded)
	return !follows || s.Erased() < h.Erased || unseen && at.Born == h.Born && format.RecordSum(s) != h.Record
}

// later reports whether the log position a follows b. Positions have the form "ms-seq"; other texts count as zero.
func later(a, b string) bool {
	parse := func(position string) (ms, seq uint64) {
		first, second, _ := strings.Cut(position, "-")
		ms, _ = strconv.ParseUint(first, 10, 64)
		seq, _ = strconv.ParseUint(second, 10, 64)
		return ms, seq
	}
	aMS, aSeq := parse(a)
	bMS, bSeq := parse(b)
	return aMS > bMS || aMS == bMS && aSeq > bSeq
}

// readAhead reads the room of a head that is ahead. It reports a conflict if the head has been replaced meanwhile.
func (w *Writer) readAhead(ctx context.Context, h *format.Head) (*Room, error) {
	r, err := w.archive.readRoom(ctx, w.id, h)
	if errors.Is(err, rooms.ErrMissing) {
		if now, _ := w.archive.store.ReadHead(ctx, w.id); now != nil && now.Tag != h.Tag { // with an unchanged head, the missing object is damage
			return nil, w.archive.store.Failed("read", format.HeadKey(w.id), ErrConflict)
		}
	}
	return r, err
}

// chain selects and orders the changes that lead to the timestamp upTo without a gap, no further back than after.
func chain(changes []room.Change, after, upTo int64) (line []room.Change) {
	byTimestamp := make(map[int64]int, len(changes))
	for i, c := range changes {
		if c.Before < c.Timestamp {
			byTimestamp[c.Timestamp] = i
		}
	}
	line = slices.Grow(line, len(byTimestamp))
	for upTo > after {
		i, ok := byTimestamp[upTo]
		if !ok {
			break
		}
		line, upTo = append(line, changes[i]), changes[i].Before
	}
	slices.Reverse(line)
	return line
}

// anchorBranch attaches its resulting document to the first change, if the changes branch off an earlier moment of the
// history, as after a rollback of Redis. Without that snapshot, the branch could not be replayed.
func (a *Archive) anchorBranch(ctx context.Context, id string, h *format.Head, changes []room.Change) error {
	if len(changes) < 2 || changes[0].Before >= h.Timestamp || format.Unreplayable(changes[0]) {
		return nil
	}
	doc, _, err := a.documentAt(ctx, id, h, history.Timestamp(changes[0].Before), nil)
	if err == nil {
		changes[0].State, err = doc.Replay(changes[:1])
	}
	if _, gone := errors.AsType[*history.GoneError](err); gone || errors.Is(err, room.ErrBadSnapshot) {
		return nil // the branch point is no longer readable
	}
	return err
}
