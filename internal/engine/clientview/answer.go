package clientview

import (
	"slices"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/wire"
)

// A client answers a resync with every field that it has been sent, or has got an ack for, since the loss. It does
// not know which of its edits were refused. Until the answer's ack, it ignores all values for the answer's fields.

// ForgetRefused returns a correction that also keeps the refused fields that the room lacks out of later answers.
// Only a deletion does that. The whole component follows in the same message, so the client never shows the deletion.
func (v *View) ForgetRefused(w *patch.Write, patches []document.Parts) []document.Parts {
	if v == nil || v.room.Old.MixesWorkarounds() || v.room.Rules == nil || w.Kind != wire.Patch {
		return patches
	}
	d, refused := v.room.doc, w.CorrectFields
	if w.ReadOnly {
		refused = slices.Concat(w.Document.Patches...)
	}
	var missing map[string]bool
	for _, p := range refused {
		unset := func(f wire.Field) bool { return !patch.IsVersion(f) && d.Value(d.Live(p.Key), f.Name).IsZero() }
		if !unset(patch.ExistsTrue) && slices.ContainsFunc(p.Fields, unset) {
			missing = patch.With(missing, p.Key)
		}
	}
	var deletions document.Parts
	for _, c := range patches[0] {
		if missing[c.Key] && c.IsLive() && c.IsWhole() {
			deletions = append(deletions, document.Missing(c.Key))
		}
	}
	if deletions == nil {
		return patches
	}
	return append([]document.Parts{deletions}, patches...)
}

// findIgnored finds the fields of an entry in an answer to a resync that were corrected recently. The client has
// ignored those corrections if its answer was not yet acknowledged, so they are echoed.
func (v *View) findIgnored(p *wire.ComponentPatch) {
	sent, c := v.inFlight.sent, v.room.doc.Live(p.Key)
	if sent == nil || c == nil {
		return
	}
	var fields []wire.Field
	for _, f := range p.Fields {
		if patch.IsVersion(f) && !v.room.doc.Value(c, f.Name).EqualInJS(f.Value) {
			return // the client has migrated the component, so the room's values do not fit
		}
		if !patch.IsExists(f) && max(sent[patch.Hash(p.Key, nil)], sent[patch.Hash(p.Key, f.Name)]) > 0 {
			fields = append(fields, wire.Field{Name: f.Name})
		}
	}
	v.room.echoes = patch.AppendUpdate(v.room.echoes, p.Key, fields)
}

// TookLost notes the lost state that an answer has supplied. If that state has migrated a component, the room's values fit
// the client now, so the ignored fields can be echoed after all.
func (v *View) TookLost(lost wire.ComponentPatches) {
	if v == nil || v.room.Old.MixesWorkarounds() {
		return
	}
	for _, p := range lost {
		if p.Exists == wire.Updates && slices.ContainsFunc(p.Fields, patch.IsVersion) {
			v.findIgnored(&p)
		}
	}
}

// findIgnoredLinks finds the links in an answer whose entities came back in the client's diff. The client has ignored
// those links in the diff, so they are echoed.
func (v *View) findIgnoredLinks(answer *wire.List) {
	if v.room.Old.MixesWorkarounds() || !(v.agreed > 0) || v.session.InlineDiffsLeft() <= 0 {
		return
	}
	regained := createdAfter(v.room.doc.Components(), v.agreed)
	for _, p := range patch.Entries(answer) {
		if entity, _ := patch.EntityOf(string(p.Key)); p.Exists == wire.Creates {
			delete(regained, entity)
		}
	}
	if len(regained) == 0 {
		return
	}
	other := func(f wire.Field) bool { return !linksToAny(f, regained) }
	for _, p := range patch.Entries(answer) {
		v.room.echoes = patch.AppendUpdate(v.room.echoes, p.Key, slices.DeleteFunc(slices.Clone(p.Fields), other))
	}
}
