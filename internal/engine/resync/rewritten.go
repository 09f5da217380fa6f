package resync

import (
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/wire"
)

// An answer has a value of the room for one of two reasons. Someone has written the value again, as by an undo, so it is
// later than the work of any earlier loss. Or the client has merely got the value in a diff, so it must keep nothing out.
// A diff has all values from some timestamp on. So a value was written again if the answer lacks a value that is as recent.

// maxScanned bounds the number of fields that are searched for such a value.
const maxScanned = 1 << 16

// rewritten returns hashes of the fields and whole components that were written again with the room's value. A restricted
// client proves none, because the correction of a refused edit looks the same.
func (e *evidence) rewritten(answer *wire.List) (hashes []uint32) {
	if earlierLoss := len(e.rank.doc.Gaps) > 0 && e.rank.doc.Gaps[0].After < e.rank.since; !earlierLoss || e.from.MayConfirm != nil {
		return nil
	}
	upto := e.latestUnnamed(answer)
	for _, p := range patch.Entries(answer) {
		c := e.rank.doc.Get(p.Key)
		if c == nil || !e.from.Old.provesRewrite(c) {
			continue
		}
		fields := p.Fields
		if exists := patch.FieldIn(fields, patch.ExistsTrue.Name); exists != nil {
			fields = []wire.Field{*exists}
		}
		for _, f := range fields {
			if len(hashes) == maxSame || e.own.has(p.Key, f.Name) || e.rank.doc.WrittenAt(c, f.Name) > upto || !e.rank.doc.Value(c, f.Name).EqualInJS(f.Value) {
				continue
			}
			if patch.IsExists(f) {
				f.Name = nil
			}
			hashes = append(hashes, uint32(patch.Hash(p.Key, f.Name)))
		}
	}
	return hashes
}

// latestUnnamed returns the timestamp of the latest value from before the loss that the answer lacks.
func (e *evidence) latestUnnamed(answer *wire.List) (latest int64) {
	named := map[uint64]bool{}
	for _, p := range patch.Entries(answer) {
		named[patch.Hash(p.Key, nil)] = p.Exists != wire.Updates
		for _, f := range p.Fields {
			named[patch.Hash(p.Key, f.Name)] = true
		}
	}
	scanned := 0
	for c := range e.rank.doc.Components().All() {
		key := []byte(c.Key)
		if scanned += c.Len(); scanned > maxScanned {
			break
		}
		if !c.IsLive() || named[patch.Hash(key, nil)] {
			continue
		}
		for f := range c.Values() {
			if latest < f.Timestamp && f.Timestamp <= e.rank.since && !named[patch.Hash(key, []byte(f.Name))] {
				latest = f.Timestamp
			}
		}
	}
	return latest
}
