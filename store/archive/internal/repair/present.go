package repair

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store/archive/internal/format"
	"github.com/weftsync/weft/store/archive/internal/objects"
)

// patchedLabel names the version that has the readable changes from after a loss.
const patchedLabel = "Repaired, with the changes after the lost ones"

// repairPresent ensures that the head yields a document. If the latest document is unrecoverable, the history continues
// after a gap with the newest recoverable state that the room really had.
//
// That state keeps its old timestamp. A node that still has the room in memory or in Redis is therefore ahead and
// overwrites the repair, and a client that has seen later changes is asked to resend them.
func (r *roomRepair) repairPresent(ctx context.Context) error {
	h := r.head
	doc, reached, err := r.stateAt(ctx, h.Seq)
	if err != nil {
		return err
	}
	if !r.headless && reached.Seq == h.Seq && len(h.Snapshots) > 0 && h.Latest().Seq >= h.ListedAfter() {
		if _, err := r.store.Complete(r.Room, h, doc); err == nil {
			return nil
		}
	}
	if len(r.Damaged) == 0 {
		r.addDamage(r.store.Damaged(format.HeadKey(r.Room), format.ErrBrokenChain))
	}
	if doc, err = r.newest(ctx, doc); err != nil {
		return err
	}
	exact := doc
	if doc, err = r.carryOverRecord(doc); err != nil {
		return err
	}
	if r.headless {
		r.addLoss("what only the head had: any changes after timestamp %d, the latest bans or a deletion, and the names of versions that no backup has", h.Timestamp)
	}
	if doc.Timestamp() < h.Timestamp {
		r.addLoss("the changes after timestamp %d, up to %d", doc.Timestamp(), h.Timestamp)
		if err := r.pinPatched(ctx, exact, reached.Seq); err != nil {
			return err
		}
	}
	next := *h
	next.Describe(doc, "repaired-"+format.RandomName(), "")
	next.Append([]room.Change{{Before: h.Timestamp, Timestamp: doc.Timestamp(), Time: next.Saved, Kind: format.ChangeGap, State: doc}})
	next.Snapshots[len(next.Snapshots)-1].Object, err = r.store.Upload(ctx, r.Room, doc)
	r.head = &next
	return err
}

// newest returns the newer of two documents: own, which may be nil, and the backup's document advanced by the room's
// readable changes. The backup wins a tie.
func (r *roomRepair) newest(ctx context.Context, own *room.Snapshot) (*room.Snapshot, error) {
	h := r.head
	own = cmp.Or(own, new(room.Snapshot))
	if r.backupHead == nil || len(h.Snapshots) > 0 && r.backupHead.Timestamp < h.Latest().Timestamp {
		return own, nil
	}
	doc, err := r.backup.ReadDocument(ctx, r.Room, r.backupHead)
	if err != nil {
		return own, objects.IgnoreDamage(err)
	}
	theirs, err := r.advance(ctx, doc, h.Runs(), false)
	if err != nil || theirs.Timestamp() < own.Timestamp() {
		return own, err
	}
	return theirs, nil
}

// advance applies the changes in runs that continue doc without a gap. With skipGaps, it applies all later changes. A
// batch that fails is halved and retried, so that one bad change does not cost the others.
func (r *roomRepair) advance(ctx context.Context, doc *room.Snapshot, runs []format.Segment, skipGaps bool) (*room.Snapshot, error) {
	var apply func(changes []room.Change)
	apply = func(changes []room.Change) {
		var line []room.Change
		at := doc.Timestamp()
		for _, c := range changes {
			if !format.Unreplayable(c) && c.Timestamp > at && (skipGaps || c.Before == at) {
				c.Before, at = at, c.Timestamp
				line = append(line, c)
			}
		}
		if next, err := doc.Replay(line); err == nil {
			doc = next
		} else if half := len(changes) / 2; half > 0 {
			apply(changes[:half])
			apply(changes[half:])
		}
	}
	for _, run := range runs {
		if run.To > doc.Timestamp() {
			changes, err := r.store.ReadRun(ctx, r.Room, r.head, run)
			if objects.IgnoreDamage(err) != nil {
				return nil, err
			}
			apply(changes)
		}
	}
	return doc, nil
}

// pinPatched saves a named version with the readable changes after seq, if there are any. The room was never in that
// state, so a person decides whether to restore it.
func (r *roomRepair) pinPatched(ctx context.Context, doc *room.Snapshot, seq int64) error {
	h := r.head
	later := slices.DeleteFunc(slices.Clone(h.Runs()), func(run format.Segment) bool { return run.Seq <= seq })
	patched, err := r.advance(ctx, doc, later, true)
	if err != nil || patched.Timestamp() == doc.Timestamp() {
		return err
	}
	stored := h.PinRecovered(h)
	p := &h.Pins[len(h.Pins)-1]
	p.Label, p.Timestamp = patchedLabel, patched.Timestamp()
	r.Lost[len(r.Lost)-1] += fmt.Sprintf("; the version %s has those of them that can be read", p.ID)
	*stored, err = r.store.Upload(ctx, r.Room, patched)
	return err
}

// carryOverRecord gives an earlier document the facts from the head that a repair must not undo: the room's bans, its
// deletion, its erasure, and the range of timestamps that have been issued.
func (r *roomRepair) carryOverRecord(doc *room.Snapshot) (_ *room.Snapshot, err error) {
	h, now := r.head, meta.Clock(time.Now())
	if doc.Timestamp() < h.Erased {
		if doc, err = room.ParseSnapshot(fmt.Appendf(nil, `{"timestamp":%d,"state":{},"record":%s}`, h.Erased, format.ErasedRecord(h.Erased))); err != nil {
			return nil, err
		}
	}
	known, err := doc.WithExtras(h.Extras)
	if err != nil || doc.Timestamp() > h.Timestamp { // there was no head, or the backup is later
		known = doc
	}
	if known.Deleted() && !doc.Deleted() {
		state := engine.NewState(doc.Forget(h.Timestamp), room.Limits{})
		state.Apply(engine.Event{Kind: engine.Asked, Request: request.NewDelete(0), Now: now})
		doc = state.Document().Snapshot()
	}
	var record meta.Record
	_ = json.Unmarshal(known.Record(), &record)                  // a room without a record leaves the value empty
	if record.Erased < h.Erased && doc.Timestamp() == h.Erased { // release 0.3 did not record an erasure in the snapshot
		record.Deleted = 1
	}
	record.Fills, record.Erased, record.Superseded = nil, max(record.Erased, h.Erased), max(record.Superseded, h.Erased)
	record.Receipts = slices.DeleteFunc(slices.Clone(record.Receipts), func(r meta.Receipt) bool { return r.Timestamp > doc.Timestamp() })
	record.Writes = slices.DeleteFunc(record.Writes, func(w meta.KeyedWrite) bool { return w.Timestamp > doc.Timestamp() })
	record.Created = record.Deleted == 0 && (record.Created || doc.Timestamp() == 0 && (h.Exists || r.headless))
	text, _ := json.Marshal(record) // encoding strings and numbers cannot fail
	issued := h.Timestamp
	for _, f := range known.Forgotten() {
		issued = max(issued, f.Before)
	}
	doc, err = doc.Forget(issued + 1).Resume(now).WithRecord(text)
	return doc, err
}
