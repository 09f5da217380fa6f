package resync

import (
	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/value"
	"github.com/weftsync/weft/internal/wire"
)

// MergeArchived splits a lost state of the room like the answer of a client that has seen it. It returns nil if the
// room has been restored or deleted since. removals has deletions to apply before Lost, in the same change: no
// patch can remove a single field, so such a component is deleted and created again.
func MergeArchived(d, lost *document.Document, old *OldSender) (m *Merge, removals wire.ComponentPatches) {
	m = newMerge(d, &Pending{Saw: lost.Timestamp()}, Sender{IsRoomState: true, Old: old})
	if m.rank.superseded {
		return nil, nil
	}
	for c := range lost.Components().All() {
		if lost.Get([]byte(c.Key)) == nil {
			continue
		}
		p := document.AsEntry(lost, c)
		whole, removes := m.replaced(lost, c)
		if removes {
			removals = append(removals, patch.Deletion(c.Key))
		}
		if whole {
			m.Lost = append(m.Lost, p)
		} else if !removes {
			m.add(&p)
		}
	}
	return m, removals
}

// replaced reports two facts about a lost component that a client's answer cannot express, provided that the room has
// no later write to the component. whole means that the component was written whole, which makes clients migrate it.
// removes means that the component has lost fields, or is a singleton that was deleted with its room.
func (m *Merge) replaced(lost *document.Document, c *document.Component) (whole, removes bool) {
	key := []byte(c.Key)
	mine := m.doc.Live(key)
	if mine == nil || lost.WrittenAt(c, patch.ExistsTrue.Name) <= m.rank.since || m.rank.roomWinsAny(mine, key) {
		return false, false
	}
	if !c.IsLive() { // a singleton's tombstone must keep its version, which no patch can do
		return false, patch.IsSingleton(key) && value.SameVersion(m.doc.Value(mine, []byte(patch.VersionName)), value.Value{})
	}
	_, missing := c.Compare(mine)
	return true, missing
}

// EditedSince reports whether the room has any value that is more recent than the lost state.
func (m *Merge) EditedSince() bool {
	for c := range m.doc.Components().OnSlabsAfter(float64(m.rank.saw)) {
		for field := range c.Fields() {
			if m.rank.recency(field.Timestamp) > m.rank.saw {
				return true
			}
		}
	}
	return false
}
