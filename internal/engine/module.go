package engine

import (
	"bytes"
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/wire"
)

// The browser module keeps the room's state apart from its own pending edits. So its session needs no view and no
// corrections: the ack of an edit says which patches the room has applied. docs/reference/protocol.md lists the messages.

// isModule reports whether the session gets the module's additions in this event.
func (x *session) isModule() bool { return x.module && !x.room.limits.old.LacksModule() }

func (x *session) becomeModule() {
	x.view.Leave()
	x.module, x.view = true, nil
}

// sendSessionInfo sends the module a description of its session.
func (x *session) sendSessionInfo() {
	if !x.isModule() {
		return
	}
	l, record, role, writes := x.room.limits, x.room.doc.Record(), x.grant.Role, x.MayWrite()
	if l.hasRoles() {
		role = cmp.Or(role, l.rules.DefaultRole)
		writes = writes && (l.rules.Report || l.rules.Role(role) != rules.Reader)
	}
	var authors []string
	if l.rules != nil && !l.rules.Report {
		for _, f := range l.rules.Authors {
			authors = append(authors, f.Component+"."+f.Name)
		}
	}
	text, _ := json.Marshal(struct { // strings and numbers cannot fail
		Type         string   `json:"type"`
		CanWrite     bool     `json:"canWrite"`
		Role         string   `json:"role,omitempty"`
		Subject      string   `json:"subject,omitempty"`
		Erased       int64    `json:"erased,omitempty"`
		ReceiptsFrom int64    `json:"receiptsFrom,omitempty"`
		Timed        bool     `json:"timed,omitempty"`
		Conditions   bool     `json:"conditions,omitempty"`
		Authors      []string `json:"authors,omitempty"`
	}{"session", writes, role, x.subject, record.Erased, meta.ReceiptsFrom(record.Receipts), x.measure != nil, !l.old.LacksConditions(), authors})
	x.send(wire.Seal(append(wire.Begin(len(text)), text...)))
}

// receiptFor returns the receipt for a message whose id is TAB.NUMBER, and whether the room has applied that edit.
// For another id, the receipt's number is 0.
func (x *session) receiptFor(id []byte) (receipt meta.Receipt, repeated bool) {
	tab, number := wire.SplitID(id)
	if number == 0 {
		return meta.Receipt{}, false
	}
	receipts := x.room.doc.Record().Receipts
	// The key of release 0.5 can be forged. It is still looked up, for an edit whose ack was lost in the upgrade.
	receipt = meta.Receipt{Tab: int64(patch.Hash(wire.AppendQuoted(nil, x.subject), tab) % (1 << 53)), Number: number}
	repeated = meta.Covers(receipts, receipt)
	if !x.room.limits.old.SharesReceipts() {
		receipt.Tab = meta.TabKey(x.subject, tab)
		repeated = repeated || meta.Covers(receipts, receipt)
	}
	return receipt, repeated
}

// receiveFromModule handles an edit of the module.
func (x *session) receiveFromModule(w *write) {
	if x.cause != "" || x.halted { // a receipt for this edit would cover an earlier edit that was not applied
		return
	}
	s, sent := x.room, w.Document.Raw
	receipt, repeated := x.receiptFor(w.ID)
	var refused []rules.Violation
	rewritten := len(w.Correct.Patches) > 0 || w.Refused != nil // by the client's node
	conditions, changed := conditionsHold, [][]byte(nil)
	if !repeated && !w.ReadOnly {
		conditions, changed = x.checkConditions(w.Message, receipt.Tab)
	}
	switch {
	case repeated, conditions == conditionsFail, patch.AnswersResync(w.Message):
		w.Document, w.Correct = wire.List{}, wire.List{}
	case conditions == conditionsTooLarge:
		refused = refuseAll("limit", "the edit builds on too much stored text; change fewer entities at once", &w.Document, &w.Correct)
		w.Document, w.Correct = wire.List{}, wire.List{}
	case w.ReadOnly:
		refused = refuseAll("readonly", "", &w.Document, &w.Correct)
	case json.Unmarshal(w.Refused, &refused) != nil:
		refused = refuseAll("filter", "", &w.Correct)
	}
	if w.Origin, w.CorrectAll = patch.Edit, false; w.ReadOnly {
		x.applyReaderDeselections(&w.Presence)
	} else if w.check(); !w.commit() {
		if x.cause != "" {
			return
		}
		refused = refuseAll("limit", w.refusal.Reason, &w.Document)
	}
	if conditions == conditionsFail {
		x.answerStale(w.ID, changed, receipt.Tab)
		return
	}
	if w.violations != nil && !s.limits.rules.Report {
		refused = append(refused, w.violations...)
	}

	applied := []byte("[]")
	if s.doc.Timestamp() != s.before {
		if applied = w.Document.Raw; !rewritten && bytes.Equal(applied, sent) {
			applied = nil
		}
		if receipt.Number > 0 {
			s.doc.AddReceipt(receipt)
		}
	}
	x.send(extendAck(wire.Ack(w.ID, s.doc.Timestamp()), applied, rules.EncodeRefusals(refused)))
}

// survivesRefusal reports whether the session of a write that is over a limit stays open. The module can take back an
// edit, but not its presence.
func (w *write) survivesRefusal() bool {
	return w.session.isModule() && w.Kind != wire.Reconnect && len(w.Document.Patches) > 0 &&
		(len(w.Presence.Patches) == 0 || strings.HasPrefix(w.refusal.Reason, "document is full"))
}

// refuseAll returns a refusal for each key in the lists.
func refuseAll(rule, problem string, lists ...*wire.List) (refused []rules.Violation) {
	for _, l := range lists {
		for _, p := range patch.Entries(l) {
			if len(refused) == rules.MaxRefusals {
				return refused
			}
			v := rules.NewViolation(string(p.Key), "", rule, problem)
			if !slices.ContainsFunc(refused, func(old rules.Violation) bool { return old.Key == v.Key }) {
				refused = append(refused, v)
			}
		}
	}
	return refused
}

// extendAck adds the members that are not nil.
func extendAck(ack wire.Frame, applied, refused []byte) wire.Frame {
	if applied == nil && refused == nil {
		return ack
	}
	b := append(wire.Begin(ack.Len()+len(applied)+len(refused)+32), bytes.TrimSuffix(ack.Text(), []byte("}"))...)
	if applied != nil {
		b = append(append(b, `,"applied":`...), applied...)
	}
	if refused != nil {
		b = append(append(b, `,"refused":`...), refused...)
	}
	return wire.Seal(append(b, '}'))
}
