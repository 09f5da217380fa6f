package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store/archive/internal/format"
	"github.com/weftsync/weft/store/archive/internal/objects"
	"github.com/weftsync/weft/store/archive/internal/rooms"
)

// Verify reads every object, and checks that each snapshot plus the changes after it equals the next snapshot. It
// reports each problem and continues. report may be nil.
func Verify(ctx context.Context, st *rooms.Store, log Log, report func(Progress)) error {
	w := &walk{report: report}
	w.problem(log.Err)
	_, err := st.Metadata(ctx)
	w.problem(err)
	err = st.EachKey(ctx, format.ErasedPrefix, func(key string) error {
		if _, _, err := st.ReadNote(ctx, key); !errors.Is(err, objects.ErrNotFound) {
			w.problem(err)
		}
		return nil
	})
	if err != nil {
		return err
	}
	headless, err := st.DataFolders(ctx)
	if err != nil {
		return err
	}
	verify := func(id string, p *Progress) error {
		return log.withHead(ctx, st, id, func(view *rooms.Store, h *format.Head) error { return verifyRoom(ctx, view, id, h, p) })
	}
	if err := w.eachRoom(ctx, log.keys(), verify); err != nil {
		return err
	}
	err = st.EachListing(ctx, format.HeadsPrefix, func(keys []string) error {
		headless.DropHeads(keys)
		return w.eachRoom(ctx, log.others(keys), verify)
	})
	if err == nil {
		err = st.EachHeadless(ctx, headless, func(_ string, damage error) { w.problem(damage) })
	}
	if err == nil {
		err = w.verifyFiles(ctx, st)
	}
	if err == nil {
		err = st.CheckPresent(ctx)
	}
	if err != nil {
		return err
	}
	return w.err()
}

// verifyRoom replays a room's history in order, with two documents and one segment in memory.
func verifyRoom(ctx context.Context, st *rooms.Store, id string, h *format.Head, p *Progress) error {
	h, err := st.Expand(ctx, id, h)
	if err != nil {
		return err
	}
	for _, v := range h.Volumes {
		p.count(v.Stored)
	}
	var problems []error
	var doc *room.Snapshot // the document replayed so far; nil after a gap or damage
	p.count(int64(len(h.Body)))
	snapshots := h.Snapshots
	read := func(s format.Snapshot) *room.Snapshot {
		doc, err := st.ReadSnapshot(ctx, id, s)
		p.count(s.Stored)
		problems = append(problems, err)
		return doc
	}
	for ; snapshots[0].Seq < h.ListedAfter(); snapshots = snapshots[1:] { // thinning has dropped the changes after these snapshots
		read(snapshots[0])
	}
	// advance replays count changes that end at the sequence number last, and compares each snapshot on the way.
	// changes is nil if the run is unreadable.
	advance := func(key string, changes []room.Change, count, last int64) {
		first := last - count
		for seq := first; ; {
			upTo := last
			if len(snapshots) > 0 {
				upTo = min(last, snapshots[0].Seq)
			}
			if upTo > seq && doc != nil {
				var err error
				if changes == nil || slices.ContainsFunc(changes[seq-first:upTo-first], format.Unreplayable) {
					doc = nil
				} else if doc, err = doc.Replay(changes[seq-first : upTo-first]); err != nil {
					doc, problems = nil, append(problems, st.Damaged(key, errors.New("its changes cannot be applied")))
				}
			}
			if len(snapshots) == 0 || snapshots[0].Seq > last {
				return
			}
			next := read(snapshots[0])
			if doc != nil && next != nil && !format.SameDocument(doc, next) {
				problems = append(problems, st.Damaged(format.DataPrefix(id)+snapshots[0].Name,
					fmt.Errorf("it differs from what the snapshot before it and the changes up to timestamp %d give", next.Timestamp())))
			}
			doc, seq, snapshots = next, upTo, snapshots[1:]
		}
	}
	for _, s := range h.Segments {
		changes, err := st.ReadSegment(ctx, id, s)
		p.count(s.Stored)
		problems = append(problems, err)
		advance(format.DataPrefix(id)+s.Name, changes, s.Changes, s.Seq)
	}
	changes, err := h.Inline.Parse(h.InlineData)
	if err != nil {
		problems = append(problems, st.Damaged(format.HeadKey(id), err))
	}
	advance(format.HeadKey(id), changes, h.Inline.Changes, h.Seq)
	if errors.Join(problems...) == nil {
		if _, err := st.Complete(id, h, doc); err != nil {
			problems = append(problems, err)
		}
	}
	for _, pin := range h.Pins {
		read(pin.Snapshot)
	}
	return errors.Join(problems...)
}

// Progress mirrors archive.Progress, which documents the fields.
type Progress struct {
	Room                    string
	Rooms, Objects, Skipped int
	Bytes                   int64
	Err                     error
}

func (p *Progress) count(bytes int64) { p.Objects, p.Bytes = p.Objects+1, p.Bytes+bytes }

// maxConcurrentRooms bounds the rooms that a walk has in memory.
const maxConcurrentRooms = 8

// walk adds up the progress and the problems of a pass through an archive.
type walk struct {
	report func(Progress) // may be nil
	prefix string         // of the ids of the rooms to visit

	mu       sync.Mutex
	total    Progress
	problems int
	first    error
}

func (w *walk) selects(id string) bool { return strings.HasPrefix(id, w.prefix) }

// add adds one step to the totals, and reports the totals.
func (w *walk) add(p Progress) {
	w.mu.Lock()
	defer w.mu.Unlock()
	t := &w.total
	*t = Progress{Room: p.Room, Rooms: t.Rooms + p.Rooms, Objects: t.Objects + p.Objects, Skipped: t.Skipped + p.Skipped, Bytes: t.Bytes + p.Bytes, Err: p.Err}
	if p.Err != nil {
		w.problems++
		w.first = cmp.Or(w.first, p.Err)
	}
	if w.report != nil {
		w.report(*t)
	}
}

// problem reports err unless it is nil.
func (w *walk) problem(err error) {
	if err != nil {
		w.add(Progress{Err: err})
	}
}

// eachRoom calls do in parallel for the selected room of each head key, and reports each result.
func (w *walk) eachRoom(ctx context.Context, keys []string, do func(id string, p *Progress) error) error {
	var g errgroup.Group
	g.SetLimit(maxConcurrentRooms)
	for _, key := range keys {
		if id, ok := format.RoomOf(key); ok && w.selects(id) {
			g.Go(func() error {
				p := Progress{Room: id, Rooms: 1}
				if p.Err = do(id, &p); ctx.Err() == nil {
					w.add(p)
				}
				return ctx.Err()
			})
		}
	}
	return g.Wait()
}

// err returns the first problem, with the number of problems if there are several.
func (w *walk) err() error {
	if w.problems > 1 {
		return fmt.Errorf("%d problems, of which the first is: %w", w.problems, w.first)
	}
	return w.first
}
