package repair

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"path"
	"slices"

	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store/archive/internal/format"
	"github.com/weftsync/weft/store/archive/internal/objects"
	"github.com/weftsync/weft/store/archive/internal/rooms"
)

// roomRepair is one attempt to give a room a head that references only intact objects.
type roomRepair struct {
	Result
	store  *rooms.Store
	backup *rooms.Store // may be nil
	full   bool         // false repairs only the damage that keeps the room from opening

	head       *format.Head    // the head being built, which also lists the entries of the former volumes
	backupHead *format.Head    // the backup's expanded head; nil if there is none that may be used
	headless   bool            // the head was damaged or missing
	intact     map[string]bool // the names of objects that need no check
	orphans    []string        // the keys to quarantine unless the new head references them
}

// run makes the attempt. It writes nothing to an intact room, and reports a conflict if the head changes meanwhile.
func (r *roomRepair) run(ctx context.Context) error {
	st, id := r.store, r.Room
	if len(id) > format.MaxID {
		return room.ErrNoRoom
	}
	body, tag, err := getRaw(ctx, st, format.HeadKey(id))
	if err != nil {
		return err
	}
	if err := r.readBackup(ctx); err != nil {
		return err
	}
	if tag != "" {
		r.head, err = st.DecodeHead(id, body, tag)
	} else if err = st.CheckAbsent(ctx, id); err == nil {
		if r.backupHead != nil {
			return errors.New("the archive has nothing of this room, so it may have been erased since the backup: " +
				"if it was not, `weft export` it from the backup and `weft import` it")
		}
		return room.ErrNoRoom
	}
	if r.headless = objects.IsDamage(err); r.headless {
		r.addDamage(err)
		err = r.rebuildHead(ctx, tag)
	} else if err == nil {
		r.dropBackupBefore(r.head.Erased)
		err = r.inlineVolumes(ctx)
	}
	if err != nil {
		return err
	}
	for _, step := range []func(context.Context) error{r.repairHistory, r.repairVersions, r.repairPresent} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	if r.Timestamp = r.head.Timestamp; len(r.Damaged) == 0 {
		return nil
	}
	if !r.head.Consistent() {
		return errors.New("what is left of its history does not fit together, so its head is unchanged")
	}
	if err := r.quarantineBody(ctx, "head", body); err != nil {
		return err
	}
	for _, key := range format.Without(r.orphans, r.head.ObjectKeys(id)) {
		if _, err := r.quarantine(ctx, key); err != nil {
			return err
		}
	}
	return st.SwapHead(ctx, id, r.head)
}

func (r *roomRepair) readBackup(ctx context.Context) error {
	if r.backup == nil {
		return nil
	}
	h, err := r.backup.ReadHead(ctx, r.Room)
	if h != nil {
		r.backupHead, err = r.backup.Expand(ctx, r.Room, h)
	}
	return objects.IgnoreDamage(err)
}

// dropBackupBefore stops using a backup from before an erasure, because it would bring erased content back.
func (r *roomRepair) dropBackupBefore(erased int64) {
	if r.backupHead != nil && r.backupHead.Erased < erased {
		r.backupHead = nil
	}
}

func (r *roomRepair) quarantineBody(ctx context.Context, name string, body []byte) error {
	erased := r.head.Erased
	if r.headless && r.head.Erasing { // the object may predate the erasure, so the pending sweep must delete it
		erased = 0
	}
	return putQuarantined(ctx, r.store, fmt.Sprintf("%s%d-%s-%08x", format.QuarantinePrefix(r.Room), erased, name, crc32.ChecksumIEEE(body)), body)
}

// quarantine copies an object, if it exists, to the room's quarantine, and returns the object's tag.
func (r *roomRepair) quarantine(ctx context.Context, key string) (format.Tag, error) {
	body, tag, err := getRaw(ctx, r.store, key)
	if err != nil {
		return "", err
	}
	return tag, r.quarantineBody(ctx, path.Base(key), body)
}

// checkOrRestore tests an object with read, and reports whether the object is intact afterwards. A damaged object is
// quarantined, and restored from the backup if possible. That cannot bring erased content back, because an erasure
// removes all earlier references from the head.
func (r *roomRepair) checkOrRestore(ctx context.Context, o format.Object, read func(in *rooms.Store) error) (intact bool, err error) {
	if r.intact[o.Name] {
		return true, nil
	}
	if err = read(r.store); !objects.IsDamage(err) {
		return err == nil, err
	}
	if !r.headless || !errors.Is(err, rooms.ErrMissing) { // a head from the backup may reference objects that were rightly deleted since
		r.addDamage(err)
	}
	key := format.DataPrefix(r.Room) + o.Name
	tag, err := r.quarantine(ctx, key)
	if err != nil || r.backup == nil {
		return false, err
	}
	if err := read(r.backup); err != nil {
		return false, objects.IgnoreDamage(err)
	}
	body, err := r.backup.Download(ctx, r.Room, o)
	if err == nil {
		_, err = r.store.Put(ctx, key, body, tag)
	}
	return err == nil, err
}

func (r *roomRepair) checkSnapshot(ctx context.Context, snap format.Snapshot) (bool, error) {
	return r.checkOrRestore(ctx, snap.Object, func(in *rooms.Store) error { _, err := in.ReadSnapshot(ctx, r.Room, snap); return err })
}

// repairHistory recreates damaged snapshots by replay where possible, and replaces damaged segments with gaps.
func (r *roomRepair) repairHistory(ctx context.Context) error {
	h := r.head
	var lost []format.Snapshot
	since := int64(-1) // only the changes after this sequence number are checked
	for i, snap := range slices.Backward(slices.Clone(h.Snapshots)) {
		intact, err := r.checkSnapshot(ctx, snap)
		if err != nil {
			return err
		}
		if !intact {
			lost, h.Snapshots = append(lost, snap), slices.Delete(h.Snapshots, i, i+1)
		} else if !r.full && !r.headless {
			since = snap.Seq
			break
		}
	}
	runs := h.SegmentsAfter(since)
	for i, run := range runs {
		intact, err := r.checkOrRestore(ctx, run.Object, func(in *rooms.Store) error { _, err := in.ReadSegment(ctx, r.Room, run); return err })
		if err == nil && !intact {
			runs[i], err = r.replaceSegment(ctx, run)
		}
		if err != nil {
			return err
		}
	}
	if _, err := h.Inline.Parse(h.InlineData); err != nil {
		r.addDamage(r.store.Damaged(format.HeadKey(r.Room), err))
		h.Inline, h.InlineData = r.padWithGaps(h.Inline, format.Span{}, nil)
	}
	for _, snap := range slices.Backward(lost) {
		if recreated, err := r.recreateSnapshot(ctx, &snap); err != nil {
			return err
		} else if recreated {
			h.Snapshots = slices.Insert(h.Snapshots, h.SnapshotsUpTo(snap.Seq), snap)
		} else {
			r.addLoss("the state at timestamp %d, and the moments that follow from it", snap.Timestamp)
		}
	}
	return nil
}

// replaceSegment stores a substitute for a lost segment: the changes that the backup has, followed by gaps. The
// substitute has the same number of changes, so that later changes keep their sequence numbers.
func (r *roomRepair) replaceSegment(ctx context.Context, lost format.Segment) (_ format.Segment, err error) {
	had := format.Span{}
	var text []byte
	if r.backupHead != nil {
		for _, run := range r.backupHead.Runs() {
			if run.Seq <= lost.After() || run.After() >= lost.Seq {
				continue
			}
			changes, err := r.backup.ReadRun(ctx, r.Room, r.backupHead, run)
			if objects.IgnoreDamage(err) != nil {
				return lost, err
			}
			for i, c := range changes {
				follows := had.Changes > 0 || c.Before == lost.From && c.Time == lost.Start
				if follows && run.After()+int64(i) == lost.After()+had.Changes && had.Changes < lost.Changes {
					text = had.Add(text, c)
				}
			}
		}
	}
	lost.Span, text = r.padWithGaps(lost.Span, had, text)
	lost.Object, err = r.store.Upload(ctx, r.Room, bytes.NewReader(text))
	r.intact[lost.Name] = true
	return lost, err
}

// padWithGaps appends gaps to the recovered changes, given by had and text, until they are as many as in lost.
func (r *roomRepair) padWithGaps(lost, had format.Span, text []byte) (format.Span, []byte) {
	if had.Changes == lost.Changes {
		return had, text
	}
	gap := room.Change{Before: lost.From, Timestamp: lost.To, Time: lost.Start, Kind: format.ChangeGap}
	if had.Changes > 0 {
		gap.Before, gap.Time = had.To, had.End
	}
	r.addLoss("the history from timestamp %d to %d (changes: %d)", gap.Before, lost.To, lost.Changes-had.Changes)
	for had.Changes < lost.Changes {
		text = had.Add(text, gap)
		gap.Before, gap.Time = lost.To, lost.End
	}
	return had, text
}

// repairVersions recreates damaged named versions by replay, and drops the versions that no replay reaches.
func (r *roomRepair) repairVersions(ctx context.Context) error {
	if !r.full {
		return nil
	}
	var kept []format.Pin
	for _, p := range r.head.Pins {
		intact, err := r.checkSnapshot(ctx, p.Snapshot)
		if err == nil && !intact {
			intact, err = r.recreateSnapshot(ctx, &p.Snapshot)
		}
		if err != nil {
			return err
		}
		if intact {
			kept = append(kept, p)
		} else {
			r.addLoss("the version %q, of timestamp %d", p.Label, p.Timestamp)
		}
	}
	r.head.Pins = kept
	return nil
}

// recreateSnapshot uploads a new object for a lost snapshot. It reports false if no replay reaches that state.
func (r *roomRepair) recreateSnapshot(ctx context.Context, lost *format.Snapshot) (bool, error) {
	doc, reached, err := r.stateAt(ctx, lost.Seq)
	if err != nil || doc == nil || reached.Seq != lost.Seq || doc.Timestamp() != lost.Timestamp {
		return false, err
	}
	lost.Object, err = r.store.Upload(ctx, r.Room, doc)
	return err == nil, err
}

// stateAt returns the document after the change seq, or the nearest earlier recoverable document, or nil.
func (r *roomRepair) stateAt(ctx context.Context, seq int64) (doc *room.Snapshot, reached format.Snapshot, err error) {
	h := r.head
	var base format.Snapshot // the empty room
	if n := h.SnapshotsUpTo(seq); n > 0 {
		base = h.Snapshots[n-1]
	} else if !h.Origin {
		return nil, base, nil
	}
	if base.Seq >= h.ListedAfter() && seq <= h.Seq {
		if doc, reached, err = r.store.Replay(ctx, r.Room, h, base, seq, nil); !objects.IsDamage(err) {
			return doc, reached, err
		}
	}
	return r.store.Replay(ctx, r.Room, h, base, base.Seq, nil)
}
