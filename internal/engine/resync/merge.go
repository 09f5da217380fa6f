package resync

import (
	"slices"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/wire"
)

// Merge is an answer, split into lost state, the client's own edits, and mismatches.
//
// The room takes a value only if its own value is older than the timestamp that the client saw.
// So an answer never overrides a later edit or deletion, and of two answers the answer that saw more
// wins, in either order.
//
// The room commits Lost, calls [Merge.Record], commits Kept and Edits, and sends the client [Merge.Corrections].
type Merge struct {
	Lost  wire.ComponentPatches // the state that the room had lost
	Kept  wire.ComponentPatches // in edition 4, the later edits by others that a trusted Lost repeats
	Edits wire.ComponentPatches // the client's own edits of that state; see [Pending.Own]

	doc        *document.Document
	from       Sender
	asked      int64 // see [Pending.Asked]
	own        ownEdits
	rank       *ranking
	evidence   evidence
	mismatches []mismatch
}

// Sender describes the client that has sent an answer.
type Sender struct {
	Now int64 // when the answer arrived
	// MayConfirm reports whether the client's role could change a field of a component or a tombstone that the room has.
	// It is nil if the role forbids nothing.
	MayConfirm func(key, field []byte) bool
	// OnlyCreates means that the role may not change other people's entities, although it may create those that the room lacks.
	OnlyCreates bool
	// OnlyOwn means the same for the components whose keys end in one of these ways.
	OnlyOwn []string
	// IgnoresOnlyOwn is set in the editions that do not read [meta.Added.OnlyOwn].
	IgnoresOnlyOwn bool
	// Reclaimed has the entities that other answers have brought back, and of which the client becomes the author; see [Claimed].
	Reclaimed document.Authors
	// Old is nil, except in the editions that trust some answers.
	Old *OldSender
	// Refused names the fields that the client's node has left out of the answer, because their values break the rules.
	Refused wire.ComponentPatches
	// IsRoomState treats the answer as a state that the room has had, as the archive's is. A client mixes its refused edits
	// into its answer.
	IsRoomState bool
}

// MergeAnswer splits a client's answer. It may change the answer's entries.
func MergeAnswer(d *document.Document, r *Pending, answer *wire.List, from Sender) *Merge {
	m := newMerge(d, r, from)
	if !from.IsRoomState {
		m.evidence.rewrites = m.evidence.rewritten(answer)
	}
	for _, p := range patch.Entries(answer) {
		m.add(p)
	}
	return m
}

// OmitEdits removes the client's own edits from the lost components, so that its role is applied to those edits.
func (m *Merge) OmitEdits() {
	omitted := map[uint64]bool{}
	for _, p := range m.Edits {
		for _, f := range p.Fields {
			omitted[patch.Hash(p.Key, f.Name)] = !patch.IsExists(f) && !patch.IsVersion(f) && m.doc.Value(m.doc.Live(p.Key), f.Name).IsZero()
		}
	}
	for i, p := range m.Lost {
		if len(omitted) > 0 {
			m.Lost[i].Fields = slices.DeleteFunc(slices.Clone(p.Fields), func(f wire.Field) bool { return omitted[patch.Hash(p.Key, f.Name)] })
		}
	}
}

// Record adds the answer to the room's record, so that later answers are ranked against it. wrote says whether
// the document's latest change is the commit of Lost.
func (m *Merge) Record(wrote bool) { m.evidence.record(m.Lost, wrote) }

func newMerge(d *document.Document, r *Pending, from Sender) *Merge {
	m := &Merge{doc: d, from: from, asked: r.Asked, own: r.ownEdits(), rank: newRanking(d, r.Saw, from)}
	m.evidence = evidence{rank: m.rank, own: m.own, from: from, added: meta.Added{From: d.Len(), Time: from.Now, Provisional: from.OnlyCreates, OnlyOwn: from.OnlyOwn}}
	return m
}

// add splits one entry of the answer.
func (m *Merge) add(p *wire.ComponentPatch) {
	p.Fields = slices.DeleteFunc(p.Fields, patch.IsDelta) // deltas are unacknowledged edits, which the client also sends separately
	if patch.IsSingleton(p.Key) {
		m.addSingleton(p)
	} else {
		m.addComponent(p)
	}
}

// addSingleton splits the entry of a singleton. No client can delete a singleton, or be made to delete it.
func (m *Merge) addSingleton(p *wire.ComponentPatch) {
	c := m.doc.Live(p.Key)
	if m.rank.erased || p.Exists == wire.Deletes {
		if c != nil {
			m.correctWhole(p.Key)
		}
		return
	}
	if c == nil {
		m.replace(p)
		return
	}
	if p.Exists == wire.Creates && m.doc.Value(c, patch.ExistsTrue.Name).IsZero() {
		m.completeSingleton(c, p)
	} else {
		m.mergeFields(c, p)
	}
}

// addComponent splits the entry of an entity's component.
func (m *Merge) addComponent(p *wire.ComponentPatch) {
	c := m.doc.Get(p.Key)
	live := c != nil && c.IsLive()
	deleted := c != nil && !live
	if deleted && !m.from.IsRoomState && !c.WrittenAfter(m.rank.since) && m.isWholeAsUpdate(p) {
		p.Exists = wire.Creates
		p.Fields = append([]wire.Field{patch.ExistsTrue}, p.Fields...)
	}
	if m.rank.erased {
		m.correctWhole(p.Key)
		return
	}
	switch { // the cases exclude each other
	case live && p.Exists != wire.Deletes:
		m.mergeFields(c, p)
	case deleted && p.Exists == wire.Deletes:
		m.evidence.agree(p.Key, patch.ExistsTrue.Name, m.doc.WrittenAt(c, patch.ExistsTrue.Name))
	case deleted && p.Exists == wire.Updates:
		m.correctWhole(p.Key)
	case c == nil && p.Exists == wire.Updates: // another client may yet supply the component
	default:
		differs := c != nil || p.Exists == wire.Creates
		if !m.replace(p) && differs {
			m.correctWhole(p.Key)
		}
	}
}

// replace takes an entry that would create or delete a component, unless the room's state is later.
func (m *Merge) replace(p *wire.ComponentPatch) (taken bool) {
	if p.Exists != wire.Updates && m.own.has(p.Key, nil) {
		m.Edits = append(m.Edits, *p)
		if !m.from.IsRoomState && p.Exists == wire.Creates { // the client was sent a deletion when the room refused this creation before
			m.correctWhole(p.Key)
		}
		return true
	}
	c := m.doc.Get(p.Key)
	if !m.rank.mayReplace(c, p.Key) {
		return false
	}
	m.Lost = append(m.Lost, *p)
	m.Edits = patch.AppendUpdate(m.Edits, p.Key, m.ownFields(p))
	if c != nil && !c.IsLive() && c.WrittenAfter(m.rank.since) { // the client has just been sent the tombstone
		m.correctWhole(p.Key)
	}
	return true
}

// ownFields returns the fields of an entry that are the client's own edits.
func (m *Merge) ownFields(p *wire.ComponentPatch) []wire.Field {
	return slices.DeleteFunc(slices.Clone(p.Fields), func(field wire.Field) bool { return !m.own.has(p.Key, field.Name) })
}

// isWholeAsUpdate reports whether an update of a deleted component stands for a whole component. A client that has edited a component offline
// is sent the component's creation as an update, which differs from other updates by its version.
func (m *Merge) isWholeAsUpdate(p *wire.ComponentPatch) bool {
	return p.Exists == wire.Updates && slices.ContainsFunc(p.Fields, patch.IsVersion) && !slices.ContainsFunc(p.Fields, patch.IsExists) &&
		!m.own.has(p.Key, []byte(patch.VersionName))
}

// completeSingleton takes a whole singleton of which the room has only some later edits, and keeps those edits.
func (m *Merge) completeSingleton(c *document.Component, p *wire.ComponentPatch) {
	edits := c.AsFields()[1:]
	p.Fields = slices.DeleteFunc(p.Fields, func(field wire.Field) bool { return !m.doc.Value(c, field.Name).IsZero() })
	m.Lost = append(m.Lost, wire.ComponentPatch{Key: p.Key, Exists: wire.Creates, Fields: slices.Concat(p.Fields, edits)})
	if m.from.Old.exempts() && !m.from.IsRoomState {
		m.Kept, edits = patch.AppendUpdate(m.Kept, p.Key, edits), nil
	}
	if !m.from.IsRoomState {
		edits = append(edits, m.ownFields(p)...)
	}
	m.Edits = patch.AppendUpdate(m.Edits, p.Key, edits)
	m.correctWhole(p.Key)
}
