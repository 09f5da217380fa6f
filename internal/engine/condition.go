package engine

import (
	"bytes"
	"strconv"

	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/wire"
)

// An edit of the module may state the values that it builds on, and the edit that must precede it. If either condition fails,
// the edit is stale, and the room applies nothing of it. docs/reference/messages.md describes the members.

// maxComparedBytes bounds the stored values that the conditions of one edit may cover. A digest is short, so a small
// message could otherwise make the room read its whole document.
const maxComparedBytes = 64 << 20

// verdict is the result of checking an edit's conditions.
type verdict uint8

const (
	conditionsHold verdict = iota
	conditionsFail
	conditionsTooLarge
)

// checkConditions also returns the keys of the components that do not have the expected values. tab is the key of the edit's tab.
func (x *session) checkConditions(m *wire.Message, tab int64) (_ verdict, changed [][]byte) {
	if !m.IsConditional() || x.room.limits.old.LacksConditions() {
		return conditionsHold, nil
	}
	if m.After != nil {
		if _, applied := x.receiptFor(m.After); !applied {
			return conditionsFail, nil
		}
	}
	d, compared := x.room.doc, 0
	if m.First > 0 && meta.LastNumber(d.Record().Receipts, tab) >= m.First {
		return conditionsFail, nil
	}
	for _, expected := range patch.Entries(&m.Expect) {
		c := d.Live(expected.Key)
		holds := expected.Exists == wire.Updates || (expected.Exists == wire.Creates) == (c != nil)
		for _, f := range expected.Fields {
			if !holds || patch.IsExists(f) {
				continue
			}
			stored := d.Value(c, f.Name)
			if compared += stored.Len(); compared > maxComparedBytes {
				return conditionsTooLarge, nil
			}
			holds = stored.Matches(f.Value)
		}
		if !holds {
			changed = append(changed, expected.Key)
		}
	}
	if changed != nil {
		return conditionsFail, changed
	}
	return conditionsHold, nil
}

// answerStale tells the sender that nothing of its edit was applied. The ack has the number of the last edit that the room has
// applied from the same tab, since another tab may have sent an earlier form of this one.
func (x *session) answerStale(id []byte, changed [][]byte, tab int64) {
	s := x.room
	s.stale = true
	ack := extendAck(wire.Ack(id, s.doc.Timestamp()), []byte("[]"), nil)
	b := append(wire.Begin(ack.Len()+64), bytes.TrimSuffix(ack.Text(), []byte("}"))...)
	b = append(append(b, `,"stale":[`...), bytes.Join(changed, []byte(","))...)
	b = strconv.AppendInt(append(b, `],"receipt":`...), meta.LastNumber(s.doc.Record().Receipts, tab), 10)
	x.send(wire.Seal(append(b, '}')))
}

// Stale reports whether the last event was an edit whose conditions have failed.
func Stale(s *State) bool { return s.stale }
