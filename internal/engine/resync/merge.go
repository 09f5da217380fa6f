package resync

import (
	"slices"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/room/protocol"
)

// Merge is an answer, split into lost state, the client's own edits, and mismatches.
//
// The room takes a value only if its own value is older than the timestamp that the client saw.
// So an answer never overrides a later edit or deletion, and of two answers the answer that saw more
// wins, in either order.
//
// The room commits Lost, calls [Merge.Record], commits Kept and Edits, and sends the client [Merge.Corrections].
type Merge struct {
	Lost  protocol.ComponentPatches // the state that the room had lost
	Kept  protocol.ComponentPatches // later edits by others that Lost repeats, if the client's role could keep them out of Edits
	Edits protocol.ComponentPatches // the client's own edits of that state; see [Pending.Own]

	doc   *document.Document
	added meta.Added // without its end
	saw   int64
	asked int64 // see [Pending.Asked]
	since int64 // the client agrees with the room up to here
	own   map[uint64]bool
	sawOf map[int64]int64 // for the timestamp of each earlier merge, the timestamp that its client had seen

	superseded bool // the room has been restored or deleted since the client saw it
	erased     bool // the room has been erased since, so it takes nothing at all

	// These describe the earlier answers about the same gap.
	outranked bool            // an earlier answer saw at least as much
	confirmed map[uint32]bool // the fields in which an answer that saw more agreed with the room
	allBut    [][]uint32      // for each such answer that agreed in too many fields to list, its [meta.Fill.Except]
	peers     [][]uint32      // the same for the answers that saw just as much
	hidden    map[uint32]bool // the [meta.Fill.Except] of all answers that saw more

	exact      bool                      // see [Sender.Exact]
	exempt     bool                      // Lost is exempt from the client's role, and Edits is not
	again      []uint32                  // see rewritten.go
	same       []uint32                  // the fields in which this answer agrees with the room
	confirms   bool                      // no earlier answer covers some of those fields, as when that answer was refused
	refused    protocol.ComponentPatches // see [Sender.Refused]
	mismatches []mismatch
}

// mismatch is a component of which the client may show another state than the room has.
type mismatch struct {
	key    []byte
	whole  bool
	fields [][]byte // the rejected fields; any field written after Merge.since is corrected too
}

// Sender describes the client that has sent an answer.
type Sender struct {
	Subject    string
	Now        int64 // when the answer arrived
	Restricted bool  // its role forbids something
	Trusted    bool  // see [Pending.Trusted]
	// Refused names the fields that the client's node has left out of the answer, because their values break the rules.
	Refused protocol.ComponentPatches
	// Exact tells the client's refused edits and its rewritten values from the rest. Earlier editions lack it.
	Exact bool
}

// MergeAnswer splits a client's answer. It may change the answer's entries.
func MergeAnswer(d *document.Document, r *Pending, answer *protocol.List, from Sender) *Merge {
	m := newMerge(d, r)
	if m.exact = from.Exact; m.exact {
		m.added = meta.Added{From: d.Len(), Time: from.Now}
		m.again, m.exempt, m.refused = m.rewritten(answer, from), from.Restricted && from.Trusted, from.Refused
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
			m.Lost[i].Fields = slices.DeleteFunc(slices.Clone(p.Fields), func(f protocol.Field) bool { return omitted[patch.Hash(p.Key, f.Name)] })
		}
	}
}

func newMerge(d *document.Document, r *Pending) *Merge {
	since, _ := d.Gaps.Agreed(float64(r.Saw))
	record := d.Record()
	m := &Merge{doc: d, saw: r.Saw, asked: r.Asked, since: min(int64(since), r.Saw-1), own: map[uint64]bool{}, sawOf: map[int64]int64{}, confirmed: map[uint32]bool{}, hidden: map[uint32]bool{}}
	m.superseded, m.erased = r.Saw < record.Superseded, r.Saw < record.Erased
	for _, h := range r.Own {
		m.own[h] = true
	}
	for _, earlier := range record.Fills {
		if earlier.At != 0 {
			m.sawOf[earlier.At] = earlier.Saw
		}
		for _, h := range earlier.Again {
			m.confirmed[h] = m.confirmed[h] || earlier.Saw > r.Saw
		}
		for _, h := range earlier.Except {
			m.hidden[h] = m.hidden[h] || earlier.Saw > r.Saw
		}
		if theirs, _ := d.Gaps.Agreed(float64(earlier.Saw)); theirs == since && earlier.Saw >= r.Saw {
			if m.outranked = true; earlier.All && earlier.Saw > r.Saw {
				m.allBut = append(m.allBut, earlier.Except)
			} else if earlier.All {
				m.peers = append(m.peers, earlier.Except)
			}
			for _, h := range earlier.Same {
				m.confirmed[h] = m.confirmed[h] || earlier.Saw > r.Saw
			}
		}
	}
	return m
}

// recency returns how recent a value is that the room wrote at a timestamp. A value from an earlier merge is only
// as recent as the state that its client saw.
func (m *Merge) recency(timestamp int64) int64 {
	if saw, merged := m.sawOf[timestamp]; merged {
		return saw
	}
	return timestamp
}

// roomWins reports whether a field that the room wrote at timestamp wins against the answer.
func (m *Merge) roomWins(key, field []byte, timestamp int64) bool {
	return m.superseded || m.recency(timestamp) >= m.saw || m.isConfirmed(key, field)
}

// roomWinsAny reports whether any field of a component wins against the answer.
func (m *Merge) roomWinsAny(c *document.Component, key []byte) bool {
	for field := range c.Fields() {
		if m.roomWins(key, []byte(field.Name), field.Timestamp) {
			return true
		}
	}
	return false
}

// noteEqual notes that the answer has the room's value for a field. A refused edit says nothing about the lost state.
func (m *Merge) noteEqual(key, field []byte, timestamp int64) {
	hash := patch.Hash(key, field)
	if m.exact && m.own[hash] {
		return
	}
	if len(m.same) <= maxSame {
		m.same = append(m.same, uint32(hash))
	}
	if _, known := m.confirmed[uint32(hash)]; m.exact && !m.confirms && !known {
		m.confirms = !anyCovers(m.peers, key, field) && !m.roomWins(key, field, timestamp)
	}
}

// mayReplace reports whether the answer may create or delete a component. c is nil if the room has
// never had it.
func (m *Merge) mayReplace(c *document.Component, key []byte) bool {
	if patch.IsSingleton(key) { // a restore deletes no singleton, so it does not explain why this singleton is missing
		return c == nil || m.doc.WrittenAt(c, patch.ExistsTrue.Name) < m.saw
	}
	if c == nil {
		return !m.superseded
	}
	return !m.roomWinsAny(c, key)
}

// add splits one entry of the answer.
func (m *Merge) add(p *protocol.ComponentPatch) {
	c, singleton := m.doc.Get(p.Key), patch.IsSingleton(p.Key)
	alive := c != nil && c.IsLive()
	p.Fields = slices.DeleteFunc(p.Fields, patch.IsDelta) // deltas are unacknowledged edits, which the client also sends separately
	if m.exact && c != nil && !alive && !singleton && !c.WrittenAfter(m.since) && m.isWholeAsUpdate(p) {
		p.Exists, p.Fields = protocol.Creates, append([]protocol.Field{patch.ExistsTrue}, p.Fields...)
	}
	switch {
	case m.erased:
		if alive || !singleton {
			m.mismatches = append(m.mismatches, mismatch{key: p.Key, whole: true})
		}
	case alive && singleton && p.Exists == protocol.Creates && m.doc.Value(c, patch.ExistsTrue.Name).IsZero():
		m.completeSingleton(c, p)
	case alive && p.Exists != protocol.Deletes:
		m.mergeFields(c, p)
	case p.Exists == protocol.Deletes && singleton:
		if alive {
			m.mismatches = append(m.mismatches, mismatch{key: p.Key, whole: true})
		}
	case p.Exists == protocol.Deletes && c != nil && !alive:
		m.noteEqual(p.Key, patch.ExistsTrue.Name, m.doc.WrittenAt(c, patch.ExistsTrue.Name))
	case p.Exists != protocol.Updates && m.own[patch.Hash(p.Key, nil)]:
		m.Edits = append(m.Edits, *p)
		if m.exact && p.Exists == protocol.Creates { // the client was sent a deletion when the room refused this creation before
			m.mismatches = append(m.mismatches, mismatch{key: p.Key, whole: true})
		}
	case m.mayReplace(c, p.Key) && (p.Exists != protocol.Updates || singleton):
		m.Lost = append(m.Lost, *p)
		m.Edits = patch.AppendUpdate(m.Edits, p.Key, m.ownFields(p))
		if c != nil && !alive && c.WrittenAfter(m.since) { // the client has just been sent the tombstone
			m.mismatches = append(m.mismatches, mismatch{key: p.Key, whole: true})
		}
	case !singleton && (c != nil || p.Exists == protocol.Creates):
		m.mismatches = append(m.mismatches, mismatch{key: p.Key, whole: true})
	}
}

// ownFields returns the fields of an entry that are the client's own edits.
func (m *Merge) ownFields(p *protocol.ComponentPatch) []protocol.Field {
	return slices.DeleteFunc(slices.Clone(p.Fields), func(field protocol.Field) bool { return !m.own[patch.Hash(p.Key, field.Name)] })
}

// isWholeAsUpdate reports whether an update of a deleted component stands for a whole component. A client that has edited a component offline
// is sent the component's creation as an update, which differs from other updates by its version.
func (m *Merge) isWholeAsUpdate(p *protocol.ComponentPatch) bool {
	return p.Exists == protocol.Updates && slices.ContainsFunc(p.Fields, patch.IsVersion) && !slices.ContainsFunc(p.Fields, patch.IsExists) &&
		!m.own[patch.Hash(p.Key, []byte(patch.VersionName))]
}

// completeSingleton takes a whole singleton of which the room has only some later edits, and keeps those edits.
func (m *Merge) completeSingleton(c *document.Component, p *protocol.ComponentPatch) {
	edits := c.AsFields()[1:]
	p.Fields = slices.DeleteFunc(p.Fields, func(field protocol.Field) bool { return !m.doc.Value(c, field.Name).IsZero() })
	m.Lost = append(m.Lost, protocol.ComponentPatch{Key: p.Key, Exists: protocol.Creates, Fields: slices.Concat(p.Fields, edits)})
	if m.exempt {
		m.Kept, edits = patch.AppendUpdate(m.Kept, p.Key, edits), nil
	}
	if m.exact {
		edits = append(edits, m.ownFields(p)...)
	}
	m.Edits = patch.AppendUpdate(m.Edits, p.Key, edits)
	m.mismatches = append(m.mismatches, mismatch{key: p.Key, whole: true})
}

// mergeFields splits the fields of a component that both the room and the answer have.
func (m *Merge) mergeFields(c *document.Component, p *protocol.ComponentPatch) {
	var lost, edits, equal []protocol.Field
	created := m.doc.WrittenAt(c, patch.ExistsTrue.Name)
	wrong := mismatch{key: p.Key, whole: m.needsWhole(c, p, created)}
	for _, field := range p.Fields {
		at, absent := m.doc.WrittenAt(c, field.Name), m.doc.Value(c, field.Name).IsZero()
		if at == document.NoTimestamp {
			at = created
		}
		own := m.own[patch.Hash(p.Key, field.Name)]
		switch {
		case own && m.exact && !patch.IsExists(field) && !patch.IsVersion(field) && (m.sawOf[at] != 0 || !m.roomWins(p.Key, field.Name, at)):
			edits = append(edits, field) // even if the room has that value, or a later answer would replace the edit
		case patch.IsExists(field) || m.doc.Value(c, field.Name).EqualInJS(field.Value):
			if m.noteEqual(p.Key, field.Name, at); !patch.IsExists(field) && m.recency(at) < m.saw { // even if another answer has confirmed it
				equal = append(equal, field)
			}
		case own:
			edits = append(edits, field)
		case patch.IsSingleton(p.Key) && absent: // no correction can remove a singleton's field
			lost = append(lost, field)
		case m.exact && !m.superseded && m.sawOf[created] == m.saw && absent && !patch.IsVersion(field):
			lost = append(lost, field) // the client that supplied the component had a forbidden edit in this field
		case m.roomWins(p.Key, field.Name, at), m.exact && absent && m.isConfirmedAbsent(p.Key, field.Name):
			wrong.whole = wrong.whole || patch.IsVersion(field) || absent
			wrong.fields = append(wrong.fields, field.Name)
		case patch.IsVersion(field) && p.Exists == protocol.Creates && !document.NamesAllFields(m.doc, p, c):
			// The client has migrated the component, and the answer lacks the fields that have a new name.
		default:
			lost = append(lost, field)
		}
	}
	if m.exact && document.Migrates(m.doc, c, lost) {
		lost = append(lost, equal...) // other clients show these values as migrated from the old version
	}
	if wrong.whole || wrong.fields != nil || edits != nil || c.WrittenAfter(m.since) {
		m.mismatches = append(m.mismatches, wrong)
	}
	m.Lost, m.Edits = patch.AppendUpdate(m.Lost, p.Key, lost), patch.AppendUpdate(m.Edits, p.Key, edits)
}

// needsWhole reports whether no update can correct the client's copy of a component.
func (m *Merge) needsWhole(c *document.Component, p *protocol.ComponentPatch, created int64) bool {
	switch {
	case created > max(m.asked, m.since): // the client may have taken a deletion, and ignored the creation
		return true
	case document.Migrates(m.doc, c, p.Fields) || p.Exists != protocol.Creates:
		return created > m.since
	}
	return !document.NamesAllFields(m.doc, p, c) || !slices.ContainsFunc(p.Fields, patch.IsVersion) && created > m.since
}

// Corrections returns the state to send to the client once the answer has been committed.
func (m *Merge) Corrections() (list document.Parts) {
	for _, wrong := range m.mismatches {
		c := m.doc.Live(wrong.key)
		switch {
		case c == nil:
			c = document.Missing(string(wrong.key))
		case !wrong.whole:
			refused := map[string]bool{}
			for _, name := range wrong.fields {
				refused[string(name)] = true
			}
			part := document.NewPart(c.Key)
			for field := range c.Values() {
				if field.Timestamp > m.since || refused[field.Name] {
					part.AddToPart(*field)
				}
			}
			c = part
		}
		list = append(list, c)
	}
	return list
}
