package resync

import (
	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/wire"
)

// outcome is what becomes of one field of a component that both the room and the answer have.
type outcome string

const (
	agreed   outcome = "agreed"   // nothing is written, and the answer confirms the room's value
	edited   outcome = "edited"   // the value is written as a new edit of the client
	regained outcome = "regained" // the value is written as lost state
	outdated outcome = "outdated" // the room keeps its value, and corrects the client
	ignored  outcome = "ignored"  // both keep their values
)

// facts is all that decides a field's outcome.
type facts struct {
	equal bool // the room has the same value
	own   bool // the value is the client's own edit
	// exposed means that another answer could still replace the room's value.
	exposed bool
	// roomIsLater means that the room's value, or its lack of a value, is later than the state that the client saw.
	roomIsLater bool
	// awaited means that the room lacks the field, and takes it however old it is.
	awaited bool
	// halfMigrated means that the field is a new version, and that the answer lacks the fields which that version has renamed.
	halfMigrated bool
}

func (f facts) outcome() outcome {
	if f.equal {
		if f.own && f.exposed { // a new timestamp protects the edit
			return edited
		}
		return agreed
	}
	if f.own {
		return edited
	}
	if f.awaited {
		return regained
	}
	if f.roomIsLater {
		return outdated
	}
	if f.halfMigrated {
		return ignored
	}
	return regained
}

// factsOf returns the facts about a field of the entry p. The room has written that field of c at the timestamp at.
func (m *Merge) factsOf(c *document.Component, p *wire.ComponentPatch, field wire.Field, at int64) facts {
	stored := m.doc.Value(c, field.Name)
	f := facts{
		equal:        patch.IsExists(field) || stored.EqualInJS(field.Value),
		own:          m.own.has(p.Key, field.Name),
		awaited:      stored.IsZero() && patch.IsSingleton(p.Key), // no correction can remove a singleton's field
		halfMigrated: patch.IsVersion(field) && p.Exists == wire.Creates && !document.NamesAllFields(m.doc, p, c),
	}
	if f.equal && !f.own { // most fields are like this, and need no ranking
		return f
	}
	f.roomIsLater = m.rank.roomWins(p.Key, field.Name, at)
	if m.from.IsRoomState {
		return f
	}
	isData := !patch.IsExists(field) && !patch.IsVersion(field)
	f.exposed = isData && (!f.roomIsLater || m.rank.isResent(at))
	if stored.IsZero() {
		// A peer that has supplied the component without this field had a forbidden edit in it.
		f.awaited = f.awaited || isData && m.rank.isFromPeer(m.doc.WrittenAt(c, patch.ExistsTrue.Name))
		f.roomIsLater = f.roomIsLater || m.rank.isConfirmedAbsent(p.Key, field.Name)
	}
	return f
}

// mergeFields splits the fields of a component that both the room and the answer have.
func (m *Merge) mergeFields(c *document.Component, p *wire.ComponentPatch) {
	var lost, edits, equal []wire.Field
	created := m.doc.WrittenAt(c, patch.ExistsTrue.Name)
	diverged := mismatch{key: p.Key, whole: m.needsWhole(c, p, created)}
	for _, field := range p.Fields {
		at := m.doc.WrittenAt(c, field.Name)
		if at == document.NoTimestamp {
			at = created
		}
		switch m.factsOf(c, p, field, at).outcome() {
		case agreed:
			m.evidence.agree(p.Key, field.Name, at)
			if !patch.IsExists(field) && m.rank.recency(at) < m.rank.saw { // even if another answer has confirmed it
				equal = append(equal, field)
			}
		case edited:
			edits = append(edits, field)
		case regained:
			lost = append(lost, field)
		case outdated:
			diverged.whole = diverged.whole || patch.IsVersion(field) || m.doc.Value(c, field.Name).IsZero()
			diverged.fields = append(diverged.fields, field.Name)
		case ignored:
		}
	}
	if !m.from.IsRoomState && document.Migrates(m.doc, c, lost) {
		lost = append(lost, equal...) // other clients show these values as migrated from the old version
	}
	if diverged.whole || diverged.fields != nil || edits != nil || c.WrittenAfter(m.rank.since) {
		m.mismatches = append(m.mismatches, diverged)
	}
	m.Lost = patch.AppendUpdate(m.Lost, p.Key, lost)
	m.Edits = patch.AppendUpdate(m.Edits, p.Key, edits)
}
