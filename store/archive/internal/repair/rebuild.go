package repair

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"hash/crc32"
	"path"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store/archive/internal/format"
	"github.com/weftsync/weft/store/archive/internal/objects"
	"github.com/weftsync/weft/store/archive/internal/rooms"
)

// scanResult lists a room's readable but unreferenced objects by timestamp, without sequence numbers. Snapshots and
// segments contain their own timestamps, so they can be ordered again after their head or volume is lost.
type scanResult struct {
	format.Listing
	erased int64 // the latest erasure that any of the snapshots records
}

// scan reads and identifies the listed objects that are not referenced.
func (r *roomRepair) scan(ctx context.Context, listed, referenced []string) (found scanResult, err error) {
	const maxConcurrentReads = 4 // each object may hold a whole document
	var mu sync.Mutex
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(maxConcurrentReads)
	for _, key := range format.Without(listed, referenced) {
		if !format.IsName(path.Base(key)) {
			continue
		}
		r.orphans = append(r.orphans, key)
		g.Go(func() error {
			body, _, err := getRaw(ctx, r.store, key)
			if err != nil {
				return err
			}
			content, damage := format.Decompress(body, format.MaxObject)
			o := format.Object{Name: path.Base(key), Stored: int64(len(body)), CRC: crc32.ChecksumIEEE(body), Size: int64(len(content))}
			doc, run := identify(content)
			mu.Lock()
			defer mu.Unlock()
			switch r.intact[o.Name] = doc != nil || run.Changes > 0; {
			case damage != nil:
				r.addDamage(r.store.Damaged(key, damage))
			case doc != nil:
				found.Snapshots, found.erased = append(found.Snapshots, format.Snapshot{Object: o, Timestamp: doc.Timestamp()}), max(found.erased, doc.Erased())
			case run.Changes > 0:
				found.Segments = append(found.Segments, format.Segment{Object: o, Span: run})
			}
			return nil
		})
	}
	err = g.Wait()
	slices.SortFunc(found.Snapshots, func(a, b format.Snapshot) int {
		return cmp.Or(cmp.Compare(a.Timestamp, b.Timestamp), cmp.Compare(b.Size, a.Size))
	})
	slices.SortFunc(found.Segments, func(a, b format.Segment) int { return cmp.Or(cmp.Compare(a.From, b.From), cmp.Compare(b.To, a.To)) })
	return found, err
}

// identify returns the document of a snapshot or the span of a segment, and zero values for anything else.
func identify(content []byte) (doc *room.Snapshot, run format.Span) {
	if bytes.HasPrefix(content, []byte(`{"timestamp":`)) {
		doc, _ = room.ParseSnapshot(content)
		return doc, run
	}
	if changes, err := format.ParseChanges(content, int64(len(content))); err == nil && len(changes) > 0 {
		first, last := changes[0], changes[len(changes)-1]
		run = format.Span{Changes: int64(len(changes)), From: first.Before, To: last.Timestamp, Start: first.Time, End: last.Time}
	}
	return nil, run
}

// within returns the objects between two timestamps, both included.
func (found scanResult) within(from, to int64) format.Listing {
	return format.Listing{
		Snapshots: slices.DeleteFunc(slices.Clone(found.Snapshots), func(s format.Snapshot) bool { return s.Timestamp < from || s.Timestamp > to }),
		Segments:  slices.DeleteFunc(slices.Clone(found.Segments), func(s format.Segment) bool { return s.To < from || s.To > to }),
	}
}

// rebuildHead builds a replacement for the damaged or missing head that has the given tag. It starts from the backup's
// head, if that may be used, and adds the room's other objects.
func (r *roomRepair) rebuildHead(ctx context.Context, tag format.Tag) error {
	listed, err := r.store.ListData(ctx, r.Room)
	if err != nil {
		return err
	}
	noted, err := r.notedErasure(ctx)
	if err != nil {
		return err
	}
	var shared []string
	if r.dropBackupBefore(noted); r.backupHead != nil {
		shared = r.backupHead.ObjectKeys(r.Room)
	}
	found, err := r.scan(ctx, listed, shared)
	if err != nil {
		return err
	}
	// An erasure deletes every older object, and its note stays until then. So without a note, an object that the room
	// shares with the backup proves that the room was not erased after the backup.
	if r.dropBackupBefore(found.erased); r.backupHead != nil && len(format.Without(listed, shared)) == len(listed) {
		r.backupHead = nil
		r.addLoss("what the backup has, because nothing shows that the room was not erased since; " +
			"if it was not, `weft export` it from the backup and use `weft restore --file`")
	}
	h := new(format.Head)
	if r.backupHead != nil {
		h = r.backupHead.Clone()
		h.Volumes, h.Expanded, h.Extras = nil, false, nil
	}
	h.Tag, h.Erased, h.Erasing = tag, max(h.Erased, noted, found.erased), noted > 0
	r.head = h
	if err := r.extend(ctx, h, found.within(h.Erased, 1<<62)); err != nil {
		return err
	}
	if runs := h.Runs(); r.backupHead == nil && len(runs) > 0 {
		h.Origin = runs[0].After() == 0 && runs[0].From == 0 && h.Erased == 0 && h.SnapshotsUpTo(0) == 0
	}
	return nil
}

// notedErasure returns the timestamp of the room's latest erasure that still has a note, or 0.
func (r *roomRepair) notedErasure(ctx context.Context) (latest int64, err error) {
	err = r.store.EachKey(ctx, format.ErasedPrefix, func(key string) error {
		if id, erased, err := r.store.ReadNote(ctx, key); err == nil && id == r.Room {
			latest = max(latest, erased)
		} else if objects.IgnoreDamage(err) != nil && !errors.Is(err, objects.ErrNotFound) {
			return err
		}
		return nil
	})
	return latest, err
}

// extend adds the entries of l that follow the head's timestamp to the head, with gaps for missing changes.
func (r *roomRepair) extend(ctx context.Context, h *format.Head, l format.Listing) error {
	// A stored snapshot has no time, so a snapshot outside every segment gets the time of a neighbouring segment.
	at := meta.Clock(time.Now())
	if runs := h.Runs(); len(runs) > 0 {
		at = runs[len(runs)-1].End
	} else if len(l.Segments) > 0 {
		at = l.Segments[0].Start
	}
	add := func(c room.Change) {
		h.InlineData, h.Seq, h.Timestamp = h.Inline.Add(h.InlineData, c), h.Seq+1, c.Timestamp
	}
	skipTo := func(timestamp int64) {
		if timestamp != h.Timestamp && h.Seq+int64(len(h.Snapshots)) > 0 {
			add(room.Change{Before: h.Timestamp, Timestamp: timestamp, Time: at, Kind: format.ChangeGap})
		}
	}
	place := func(state format.Snapshot, seq, time int64) {
		if len(h.Snapshots) == 0 || h.Latest().Seq < seq {
			state.Seq, state.Time = seq, time
			h.Snapshots = append(h.Snapshots, state)
		}
	}
	placeUpto := func(timestamp int64) {
		for ; len(l.Snapshots) > 0 && l.Snapshots[0].Timestamp <= timestamp; l.Snapshots = l.Snapshots[1:] {
			if state := l.Snapshots[0]; state.Timestamp >= h.Timestamp {
				if len(h.Runs()) > 0 {
					skipTo(state.Timestamp)
				} else if len(h.Snapshots) > 0 && state.Timestamp > h.Timestamp {
					h.Seq++
				}
				h.Timestamp = state.Timestamp
				place(state, h.Seq, at)
			}
		}
	}
	for _, run := range l.Segments {
		if run.To <= h.Timestamp {
			continue
		}
		changes, err := r.store.ReadSegment(ctx, r.Room, run)
		if err != nil {
			return err
		}
		changes = changes[slices.IndexFunc(changes, func(c room.Change) bool { return c.Timestamp > h.Timestamp }):]
		placeUpto(changes[0].Before)
		skipTo(changes[0].Before)
		first := h.Seq + 1
		if int64(len(changes)) < run.Changes {
			for _, c := range changes {
				add(c)
			}
		}
		if err := r.seal(ctx, h); err != nil {
			return err
		}
		if int64(len(changes)) == run.Changes {
			run.Seq = h.Seq + run.Changes
			h.Segments, h.Seq, h.Timestamp = append(h.Segments, run), run.Seq, run.To
		}
		for i, c := range changes {
			if n, found := slices.BinarySearchFunc(l.Snapshots, c.Timestamp, func(s format.Snapshot, t int64) int { return cmp.Compare(s.Timestamp, t) }); found {
				place(l.Snapshots[n], first+int64(i), c.Time)
			}
		}
		at = run.End
	}
	placeUpto(1 << 62)
	return nil
}

// seal turns a head's inline changes into a segment.
func (r *roomRepair) seal(ctx context.Context, h *format.Head) error {
	if h.Inline.Changes == 0 {
		return nil
	}
	o, err := r.store.Upload(ctx, r.Room, bytes.NewReader(h.InlineData))
	h.Segments, r.intact[o.Name] = append(h.Segments, format.Segment{Object: o, Seq: h.Seq, Span: h.Inline}), true
	h.Inline, h.InlineData = format.Span{}, nil
	return err
}

// inlineVolumes moves the entries of all volumes into the head. The room's next write spills them again.
func (r *roomRepair) inlineVolumes(ctx context.Context) error {
	h := r.head
	parts, referenced, lost := make([]format.Listing, len(h.Volumes)), h.ObjectKeys(r.Room), false
	for i, v := range h.Volumes {
		intact, err := r.checkOrRestore(ctx, v.Object, func(in *rooms.Store) (err error) {
			parts[i], err = in.ReadVolume(ctx, r.Room, v)
			return err
		})
		if err != nil {
			return err
		}
		referenced, lost = append(referenced, format.KeysOf(r.Room, parts[i].Objects())...), lost || !intact
	}
	var found scanResult
	if lost {
		listed, err := r.store.ListData(ctx, r.Room)
		if err == nil {
			found, err = r.scan(ctx, listed, referenced)
		}
		if err != nil {
			return err
		}
	}
	for i, l := range slices.Backward(parts) {
		if len(l.Snapshots) == 0 {
			var err error
			if l, err = r.rebuildVolume(ctx, i, found); err != nil {
				return err
			}
		}
		h.Snapshots, h.Segments = append(l.Snapshots, h.Snapshots...), append(l.Segments, h.Segments...)
	}
	h.Volumes = nil
	return nil
}

// rebuildVolume reconstructs the entries of the lost volume n. The head must already list all later entries.
func (r *roomRepair) rebuildVolume(ctx context.Context, n int, found scanResult) (format.Listing, error) {
	v, later, rebuilt := r.head.Volumes[n], r.head.Snapshots[0], new(format.Head)
	end, l := v.Seq-1, found.within(v.Oldest.Timestamp, later.Timestamp-1)
	if l.Segments = nil; v.Span.Changes > 0 {
		end, l = r.head.ListedAfter(), found.within(min(v.Oldest.Timestamp, v.Span.From), v.Span.To)
		l.Segments = slices.DeleteFunc(l.Segments, func(run format.Segment) bool { return run.From < v.Span.From })
		l.Snapshots = slices.DeleteFunc(l.Snapshots, func(state format.Snapshot) bool { return state.Timestamp < v.Oldest.Timestamp })
	}
	if err := r.extend(ctx, rebuilt, l); err != nil {
		return format.Listing{}, err
	}
	shift, lowest := end-rebuilt.Seq, int64(0)
	if n > 0 {
		lowest = r.head.Volumes[n-1].Seq
	}
	if rebuilt.Inline.Changes == 0 && rebuilt.Seq-rebuilt.ListedAfter() == v.Span.Changes && len(rebuilt.Snapshots) > 0 && rebuilt.Snapshots[0].Seq+shift >= lowest {
		for i := range rebuilt.Snapshots {
			state := &rebuilt.Snapshots[i]
			state.Seq, state.Time = state.Seq+shift, min(state.Time, later.Time)
		}
		for i := range rebuilt.Segments {
			rebuilt.Segments[i].Seq += shift
		}
		rebuilt.Snapshots[0].Time = min(rebuilt.Snapshots[0].Time, v.Oldest.Time)
		return rebuilt.Listing, nil
	}
	r.addLoss("the states from timestamp %d up to %d", v.Oldest.Timestamp, later.Timestamp)
	if v.Span.Changes == 0 {
		return format.Listing{}, nil
	}
	run, err := r.replaceSegment(ctx, format.Segment{Seq: end, Span: v.Span})
	return format.Listing{Segments: []format.Segment{run}}, err
}
