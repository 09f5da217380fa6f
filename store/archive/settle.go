package archive

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/room"
)

// patchedLabel names the version that has the changes which follow lost ones.
const patchedLabel = "Repaired, with the changes after the lost ones"

// settle makes sure that the head leads to a document. If that is not the one that the room had, the
// history goes on after a gap with the newest state that the room really was in.
//
// That state keeps its timestamp. So a node that has the room in memory or in Redis is ahead of it and
// writes over it, and a page that has seen more is asked for it.
func (s *salvager) settle(ctx context.Context) error {
	h := s.head
	doc, reached, err := s.stateAt(ctx, h.Seq)
	if err != nil {
		return err
	}
	if !s.headless && reached.Seq == h.Seq && len(h.Snapshots) > 0 && h.latest().Seq >= h.dropped() {
		if _, err := s.archive.complete(s.Room, h, doc); err == nil {
			return nil
		}
	}
	if len(s.Damaged) == 0 {
		s.found(s.archive.damaged(headKey(s.Room), errors.New("its changes do not lead from its snapshot to its timestamp")))
	}
	if doc, err = s.newest(ctx, doc); err != nil {
		return err
	}
	exact := doc
	if doc, err = s.asRemembered(doc); err != nil {
		return err
	}
	if s.headless {
		s.lose("what only the head had: any changes after timestamp %d, the latest bans or a deletion, and the names of versions that no backup has", h.Timestamp)
	}
	if doc.Timestamp() < h.Timestamp {
		s.lose("the changes after timestamp %d, up to %d", doc.Timestamp(), h.Timestamp)
		if err := s.pinPatched(ctx, exact, reached.Seq); err != nil {
			return err
		}
	}
	d := &draft{head: *h}
	d.describe(doc, Place{Born: "repaired-" + randomName()})
	d.record([]room.Change{{Before: h.Timestamp, Timestamp: doc.Timestamp(), Time: d.Saved, Kind: changeGap, State: doc}})
	d.Snapshots[len(d.Snapshots)-1].object, err = s.archive.upload(ctx, s.Room, doc)
	s.head = &d.head
	return err
}

// newest returns own, which may be nil, or what the backup's document leads to if that is no older.
func (s *salvager) newest(ctx context.Context, own *room.Snapshot) (*room.Snapshot, error) {
	h := s.head
	own = cmp.Or(own, new(room.Snapshot))
	if s.copied == nil || len(h.Snapshots) > 0 && s.copied.Timestamp < h.latest().Timestamp {
		return own, nil
	}
	r, err := s.backup.readRoom(ctx, s.Room, s.copied)
	if err != nil {
		return own, unlessDamage(err)
	}
	theirs, err := s.advance(ctx, r.Snapshot, h.runs(), false)
	if err != nil || theirs.Timestamp() < own.Timestamp() {
		return own, err
	}
	return theirs, nil
}

// advance applies those changes of runs that follow from doc. With leap, it applies all later ones that fit.
func (s *salvager) advance(ctx context.Context, doc *room.Snapshot, runs []segment, leap bool) (*room.Snapshot, error) {
	var apply func(changes []room.Change)
	apply = func(changes []room.Change) {
		var line []room.Change
		at := doc.Timestamp()
		for _, c := range changes {
			if !unreplayable(c) && c.Timestamp > at && (leap || c.Before == at) {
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
			changes, err := s.archive.readRun(ctx, s.Room, s.head, run)
			if unlessDamage(err) != nil {
				return nil, err
			}
			apply(changes)
		}
	}
	return doc, nil
}

// pinPatched saves a version with the readable changes after seq, if there are any. The room was never in
// that state, so a person decides whether to restore it.
func (s *salvager) pinPatched(ctx context.Context, doc *room.Snapshot, seq int64) error {
	h := s.head
	later := slices.DeleteFunc(slices.Clone(h.runs()), func(run segment) bool { return run.Seq <= seq })
	patched, err := s.advance(ctx, doc, later, true)
	if err != nil || patched.Timestamp() == doc.Timestamp() {
		return err
	}
	stored := h.pinRecovered(h)
	p := &h.Pins[len(h.Pins)-1]
	p.Label, p.Timestamp = patchedLabel, patched.Timestamp()
	s.Lost[len(s.Lost)-1] += fmt.Sprintf("; the version %s has those of them that can be read", p.ID)
	*stored, err = s.archive.upload(ctx, s.Room, patched)
	return err
}

// erasedRecord returns the record of a room that has just been erased, at the given timestamp.
func erasedRecord(at int64) []byte {
	return fmt.Appendf(nil, `{"deleted":1,"superseded":%d,"erased":%[1]d}`, at)
}

// asRemembered gives an earlier state what the head says of the room: its bans, its deletion, its erasure,
// and that later timestamps have been issued.
func (s *salvager) asRemembered(doc *room.Snapshot) (_ *room.Snapshot, err error) {
	h, now := s.head, room.Clock(time.Now())
	if doc.Timestamp() < h.Erased {
		if doc, err = room.ParseSnapshot(fmt.Appendf(nil, `{"timestamp":%d,"state":{},"record":%s}`, h.Erased, erasedRecord(h.Erased))); err != nil {
			return nil, err
		}
	}
	known, err := doc.WithExtras(h.extras)
	if err != nil || doc.Timestamp() > h.Timestamp { // there was no head, or the backup is later
		known = doc
	}
	if known.Deleted() && !doc.Deleted() {
		state := engine.NewState(doc.Forget(h.Timestamp), room.Limits{})
		state.Apply(engine.Event{Kind: engine.Asked, Request: engine.NewDelete(0), Now: now})
		doc = state.Document().Snapshot()
	}
	var record meta.Record
	_ = json.Unmarshal(known.Record(), &record)                  // it stays empty if there is none
	if record.Erased < h.Erased && doc.Timestamp() == h.Erased { // release 0.3 did not put it in the snapshot
		record.Deleted = 1
	}
	record.Fills, record.Erased, record.Superseded = nil, max(record.Erased, h.Erased), max(record.Superseded, h.Erased)
	record.Writes = slices.DeleteFunc(record.Writes, func(w meta.KeyedWrite) bool { return w.Timestamp > doc.Timestamp() })
	record.Created = record.Deleted == 0 && (record.Created || doc.Timestamp() == 0 && (h.Exists || s.headless))
	text, _ := json.Marshal(record) // strings and numbers cannot fail
	issued := h.Timestamp
	for _, f := range known.Forgotten() {
		issued = max(issued, f.Before)
	}
	doc, err = doc.Forget(issued + 1).Resume(now).WithRecord(text)
	return doc, err
}
