package engine

import (
	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/policy"
	"github.com/weftsync/weft/internal/engine/reword"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/wire"
)

// check decides how much of a write is applied, and notes the corrections that the writer needs for the rest. Each
// step sees the patches as the earlier steps have left them.
func (w *write) check() {
	d, l, x := w.room.doc, w.room.limits, w.session
	if w.From(patch.OwnEdit) {
		if !l.old.LacksHistory() {
			x.erasure.Filter(d, &w.Write)
		}
		if !l.old.LacksRules() && len(w.Correct.Patches) > 0 {
			reword.AdoptRefusedFields(d, &w.Write, w.mayCopy)
		}
		if !l.old.TakesAnswersAsEdits() {
			x.resync = x.resync.WithEdits(d, &w.Document, l.old)
		}
	}
	if !l.old.LacksRewording() && !w.ReadOnly {
		if !w.repairs {
			reword.KeepSingletons(d, &w.Write, w.mayCopy)
		}
		if w.From(patch.Backend) {
			reword.PartsAsUpdates(d, &w.Write)
		}
	}
	if !x.viewOrNil().Prepare(&w.Write) {
		w.refusal = &closeOverAllowance
	}
	if l.rules != nil && !l.old.LacksRules() && !w.ReadOnly {
		w.enforceRules()
	}
	if l.rules != nil && !l.rules.Report && !l.old.LacksPlainWrites() && !w.ReadOnly {
		reword.ExpandDeltasOnObjects(d, &w.Document, w.mayCopy)
		if w.From(patch.OwnEdit) {
			reword.ClientPartsAsUpdates(d, &w.Write, w.mayCopy)
		}
	}
}

// mayCopy is the write's [reword.Quota].
func (w *write) mayCopy(size int) bool {
	return w.room.limits.old.CopiesFreely() || w.room.out.Quota.Copy(size)
}

// enforceRules asks package policy for a verdict, and applies it. A backend's new write fails as a whole, because the
// backend can be told why. Any other write only loses the parts that break a rule.
func (w *write) enforceRules() {
	s, set := w.room, w.room.limits.rules
	input := policy.Write{
		Kind:     w.kind,
		Document: &w.Document,
		Presence: &w.Presence,
		Role:     w.role,
		Subject:  w.author,
		ByPage:   w.session != nil && !IsBackend(w.session.id),
		Sanitize: !set.Report && (!w.From(patch.Backend) || w.restores),
		Old:      s.limits.old,
	}
	if w.session != nil {
		input.Subject, input.Claimed, input.Present = w.session.subject, w.authors, presenceKeys{w.session}
	}
	if s.checker == nil {
		s.checker = new(policy.Checker)
	}
	verdict := s.checker.Check(s.doc, set, &input)
	w.Document, w.Presence = *verdict.Document, *verdict.Presence
	w.excessEntities, w.clearedLinks = verdict.ExcessEntities, verdict.ClearedLinks
	for i := range verdict.Refusals {
		w.noteRefusal(&verdict.Refusals[i], input.Sanitize)
	}
	if w.violations == nil {
		return
	}
	if !w.DryRun {
		s.violations = append(s.violations, w.violations...)
	}
	if !input.Sanitize && !set.Report {
		w.refusal = new(wire.PolicyViolation(rules.ErrBroken.Error()))
	}
}

// noteRefusal reports a refusal. If its part was left out of the write, the writer will be corrected.
func (w *write) noteRefusal(r *policy.Refusal, leftOut bool) {
	if r.ReadOnly && w.session.view.Loops(r.Forbidden) {
		return
	}
	if r.Violation != nil {
		w.violations = append(w.violations, *r.Violation)
	}
	if !leftOut {
		return
	}
	switch {
	case r.Whole:
		w.CorrectWhole(wire.ComponentPatch{Key: r.Key})
	case r.Key == nil && r.Forbidden != nil && !w.room.limits.old.MixesOwnEdits():
		w.voidDeletions = append(w.voidDeletions, document.Missing(string(r.Forbidden.Key)))
	default:
		w.CorrectFields = patch.AppendUpdate(w.CorrectFields, r.Key, r.Fields)
	}
	if r.Forbidden != nil {
		w.session.resync = w.session.resync.WithForbidden(r.Forbidden)
	} else if r.Whole && w.From(patch.OwnEdit) && !w.room.limits.old.MixesOwnEdits() { // an entity beyond the limit
		w.session.resync = w.session.resync.WithForbidden(&wire.ComponentPatch{Key: r.Key, Exists: wire.Creates})
	}
}
