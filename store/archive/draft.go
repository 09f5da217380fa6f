package archive

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store/archive/internal/format"
	"github.com/weftsync/weft/store/archive/internal/rooms"
)

const (
	// segmentThreshold is the size in bytes at which the inline changes become a segment.
	segmentThreshold = 256 << 10
	// minWeight is the minimum size of the changes since the last snapshot at which they cause a new snapshot by being
	// larger than it. Without it, a small room would get a snapshot with nearly every write.
	minWeight = 1 << 20
	// snapshotInterval is the age of the latest snapshot at which an edit causes a new snapshot.
	snapshotInterval = 24 * time.Hour
	// A head that lists more than maxListed snapshots and segments spills all but about keepListed to a volume.
	maxListed, keepListed = 192, 64
)

// draft is the next head of a room, with the objects that must be uploaded before the head is stored.
type draft struct {
	format.Head
	uploads []upload
	erases  bool
	spilled format.Listing // the index entries that this draft has moved to a volume
}

type upload struct {
	content io.WriterTo
	entry   *format.Object // the head's reference, which is set after the upload
}

// newDraft builds the successor of the head was, without I/O. changes lead to the update's snapshot. lost is the stored
// room if was is ahead of the update, and otherwise nil.
func newDraft(was *format.Head, u Update, m mode, changes []room.Change, lost *Room) *draft {
	s := u.Snapshot
	d := &draft{Head: *was.Clone(), erases: s.Erased() > was.Erased}
	if was.Timestamp == 0 && was.Keys == 0 { // a document with timestamp 0 is imported without a change
		d.Snapshots = nil
	}
	d.Describe(s, u.Place.Born, u.Place.Position)
	now, from := cmp.Or(d.Changed, d.Saved), s.Timestamp()
	if d.erases {
		changes, lost = d.erase(s.Erased(), changes), nil
	} else {
		d.spillIndex()
	}
	began := now
	if len(changes) > 0 {
		from, began, now = changes[0].Before, changes[0].Time, changes[len(changes)-1].Time
	}
	switch {
	case d.erases:
	case m == replace && len(d.Snapshots) > 0 && d.Latest().Seq == d.Seq && d.Latest().Kind == format.KindSaved: // consecutive saves share one gap
	case from != was.Timestamp || lost != nil || m == diverge || m == replace:
		changes = slices.Insert(changes, 0, room.Change{Before: was.Timestamp, Timestamp: from, Time: began, Kind: format.ChangeGap})
	}
	if was.Seq == 0 {
		d.Origin = was.Keys == 0 && (len(changes) > 0 && changes[0].Kind != format.ChangeGap || len(changes) == 0 && s.Len() == 0)
	}
	d.Origin = d.Origin && !d.erases
	d.Append(changes)

	seal := len(d.InlineData) >= segmentThreshold || u.Final && len(d.InlineData) > 0
	if seal {
		d.Segments = append(d.Segments, format.Segment{Seq: d.Seq, Span: d.Inline})
	}
	snap := m != extend || len(d.Snapshots) == 0 || needsSnapshot(changes) || d.snapshotDue(u.Final, changes, now) ||
		s.Size() < was.Bytes && isMuchSmaller(s, d.Latest())
	if snap {
		d.Snapshots = slices.DeleteFunc(d.Snapshots, func(s format.Snapshot) bool { return s.Seq == d.Seq })
		next := format.Snapshot{Seq: d.Seq, Timestamp: s.Timestamp(), Time: now}
		if m == replace {
			next.Kind = format.KindSaved
		}
		d.Snapshots, d.Weight = append(d.Snapshots, next), 0
	}

	if seal {
		d.uploads = append(d.uploads, upload{bytes.NewReader(d.InlineData), &d.Segments[len(d.Segments)-1].Object})
		d.Inline, d.InlineData = format.Span{}, nil
	}
	if snap {
		d.uploads = append(d.uploads, upload{s, &d.Snapshots[len(d.Snapshots)-1].Object})
	}
	d.uploadStates(changes)
	if lost != nil {
		d.uploads = append(d.uploads, upload{lost.Snapshot, d.PinRecovered(was)})
	}
	return d
}

// erase drops all history up to a timestamp, and returns the changes that are left.
func (d *draft) erase(at int64, changes []room.Change) []room.Change {
	d.Erased, d.Erasing, d.Volumes, d.Thinned = at, true, nil, format.Thinning{}
	d.Snapshots, d.Segments, d.Pins, d.Inline, d.InlineData = nil, nil, nil, format.Span{}, nil
	changes = slices.DeleteFunc(changes, func(c room.Change) bool { return c.Timestamp < at })
	if len(changes) > 0 && changes[0].Timestamp == at {
		if changes[0].Patches = nil; changes[0].State != nil { // the snapshot records the erasure too, in case the head is lost
			changes[0].State, _ = changes[0].State.WithRecord(format.ErasedRecord(at)) // this record is always valid
		}
	}
	return changes
}

// needsSnapshot reports whether a replay cannot reach the document after the changes.
func needsSnapshot(changes []room.Change) bool {
	for _, c := range slices.Backward(changes) {
		if c.State != nil || format.Unreplayable(c) {
			return c.State == nil
		}
	}
	return false
}

func (d *draft) snapshotDue(final bool, changes []room.Change, now int64) bool {
	const parsedPerByte = 4
	latest := d.Latest()
	// The replay of such a change would take more memory than the room's snapshot.
	isBulk := func(c room.Change) bool { return int64(len(c.Patches)) > max(latest.Size/parsedPerByte, minWeight) }
	return latest.Seq < d.Seq && (final || d.Weight > max(latest.Size, minWeight) || slices.ContainsFunc(changes, isBulk) ||
		len(d.SegmentsAfter(latest.Seq)) > rooms.MaxSegmentsBehind || meta.FromClock(now).Sub(meta.FromClock(latest.Time)) >= snapshotInterval)
}

// isMuchSmaller reports whether a document has lost a quarter since a large snapshot. Opening the room, or reading it back, would then
// take far more memory than its size suggests.
func isMuchSmaller(s *room.Snapshot, than format.Snapshot) bool {
	bound := than.Size - than.Size/4
	if than.Size <= minWeight || int64(s.Size()) >= bound {
		return false
	}
	exact, _ := s.WriteTo(io.Discard) // which never fails
	return exact < bound
}

// uploadStates adds the uploads for the changes that carry their resulting document. The uploads point into
// d.Snapshots, which must not change afterwards.
func (d *draft) uploadStates(changes []room.Change) {
	first := d.Seq - int64(len(changes)) + 1
	for i := range d.Snapshots {
		s := &d.Snapshots[i]
		if s.Seq < first || slices.ContainsFunc(d.uploads, func(u upload) bool { return u.entry == &s.Object }) {
			continue
		}
		if state := changes[s.Seq-first].State; state != nil {
			d.uploads = append(d.uploads, upload{content: state, entry: &s.Object})
		}
	}
}

// spillIndex moves the oldest index entries to a new volume if the head lists too many.
func (d *draft) spillIndex() {
	if len(d.Snapshots)+len(d.Segments) <= maxListed {
		return
	}
	for _, s := range slices.Backward(d.Snapshots) {
		older, rest := d.Split(s.Seq)
		if len(older.Snapshots) > 0 && len(rest.Snapshots)+len(rest.Segments) >= keepListed {
			v, content := older.AsVolume(s.Seq)
			d.Listing, d.spilled, d.Volumes = rest, older, append(slices.Clip(d.Volumes), v)
			d.uploads = append(d.uploads, upload{content: content, entry: &d.Volumes[len(d.Volumes)-1].Object})
			return
		}
	}
}

// keys returns the keys of the head's objects, including the entries that the draft has spilled to a volume.
func (d *draft) keys(id string) []string {
	return append(d.Head.ObjectKeys(id), format.KeysOf(id, d.spilled.Objects())...)
}

// store writes the new objects in parallel, and then the head.
func (d *draft) store(ctx context.Context, a *Archive, id string) error {
	if d.Tag == "" {
		return a.store.FirstWrite(ctx, id, func() error { return d.storeAll(ctx, a, id) })
	}
	return d.storeAll(ctx, a, id)
}

func (d *draft) storeAll(ctx context.Context, a *Archive, id string) error {
	g, uploading := errgroup.WithContext(ctx)
	for _, u := range d.uploads {
		g.Go(func() (err error) { *u.entry, err = a.store.Upload(uploading, id, u.content); return err })
	}
	if d.erases {
		g.Go(func() error { return a.store.NoteErasure(uploading, id, d.Erased) })
	}
	if err := g.Wait(); err != nil {
		return err
	}
	clear(d.uploads) // the writer keeps the draft's head, which must not keep their content
	return a.store.SwapHead(ctx, id, &d.Head)
}
