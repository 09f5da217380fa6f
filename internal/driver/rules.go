package driver

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/policy"
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/memory/cost"
	"github.com/weftsync/weft/internal/wire"
)

// applyRules returns a page's message without the values that break the rules. A reader's is checked too, since the
// session may be a writer by the time it reaches the room.
func (in *Inbound) applyRules(s InboundSession, x *Intake, set *rules.Set, parser *wire.Parser, text []byte, m *wire.Message) ([]byte, *wire.Message, error) {
	document, presence := in.inspect(s, set, m, len(text))
	if document != nil && !set.Report {
		if x.module {
			m.Refused = rules.EncodeRefusals(document)
		}
		m.Correct.Patches = append(m.Correct.Patches, set.LeaveOut(&m.Document, document)...)
	}
	if presence != nil && !set.Report {
		set.LeaveOut(&m.Presence, presence) // only the sender's own page shows the invalid values
	}
	forged, changed := x.identify(s, set, &m.Presence)
	if found := slices.Concat(document, presence, forged); len(found) > 0 {
		room, _, client := s.Describe()
		NoteViolations(in.config.Rules, in.config.Journal, room, cmp.Or(cmp.Or(x.bearer.Load(), &nobody).subject, client), found)
		changed = !set.Report
	}
	if !changed {
		return text, m, nil
	}
	text = patch.EncodeMessage(m)
	m, err := in.parse(s, parser, text)
	return text, m, err
}

func (in *Inbound) inspect(s InboundSession, set *rules.Set, m *wire.Message, size int) (document, presence []rules.Violation) {
	if size >= longMessage {
		defer in.acquireCPU(s, size)()
	}
	return set.Inspect(&m.Document, false), set.Inspect(&m.Presence, true)
}

type repairsKey struct{}

// WithRepairs returns a context whose requests list what was repaired on their way. Under it, a new room's
// document is repaired too, instead of being refused.
func WithRepairs(ctx context.Context) (context.Context, *rules.List) {
	list := new(rules.List)
	return context.WithValue(ctx, repairsKey{}, list), list
}

// applyRules checks the values in a request, and repairs them unless they are to be refused. It returns what it has
// repaired.
func (h Host) applyRules(ctx context.Context, room string, r *request.Request, set *rules.Set) (repaired []rules.Violation, err error) {
	text, refuses := r.Text, false
	var found []rules.Violation
	switch kind := r.Kind.Unguarded(); {
	case len(text) == 0 || r.Cures:
	case kind == request.AskWrite:
		found, err = h.inspectWrite(ctx, room, text, set)
		refuses = true
	case kind == request.AskRevert:
		if err := cost.Reserve(ctx, cap(text), cost.OfPatches(text).Parsed()+2*len(text)); err != nil {
			return nil, err
		}
		text, found = policy.SanitizePlan(text, set)
	case kind == request.AskCreate || kind == request.AskRestore:
		if err := cost.ReserveParse(ctx, text); err != nil {
			return nil, err
		}
		s, bad := document.ParseSnapshot(text)
		if bad != nil {
			break // the room refuses it
		}
		repair, noMemory := NewRepair(ctx, cap(text), s, set, r.Keys == nil && !r.OnlyDeleted)
		if noMemory != nil {
			return nil, noMemory
		}
		found, refuses = repair.Found, kind == request.AskCreate && ctx.Value(repairsKey{}) == nil
		if refuses {
			found = append(found, policy.MissingVersions(s, set)...)
		} else if found != nil {
			text, err = repair.Snapshot().MarshalJSON()
		}
	}
	if !r.DryRun {
		NoteViolations(h.Rules, h.Env.Journal, room, cmp.Or(r.User, r.Subject, r.Client, "server"), found)
	}
	switch {
	case found == nil || set.Report || err != nil:
		return nil, err
	case refuses:
		refusal := new(rules.Error)
		refusal.Add(found, 0)
		return nil, refusal
	}
	r.Text = text
	return found, nil
}

// listRepairs adds what was repaired before a request, and by its room, to the context's list.
func listRepairs(ctx context.Context, before []rules.Violation, a *request.Answer) {
	if list, ok := ctx.Value(repairsKey{}).(*rules.List); ok {
		list.Add(before, 0)
		list.Add(a.Violations.Items, a.Violations.More)
	}
}

// ErrNoRules means that there is nothing to check a room against.
var ErrNoRules = errors.New("this server has no rules")

// Checked is the outcome of [Host.Check].
type Checked struct {
	rules.List
	Timestamp int64 // of the document that was checked, or of the repair
	Repaired  bool
}

// Check finds what a stored room has that breaks the rules, and may repair that as one change. Both work
// in report mode too. It may return [ErrNoRules] and the errors of a write.
func (h Host) Check(ctx context.Context, room string, repair bool) (c Checked, err error) {
	set := rules.Current(h.Rules)
	if set == nil {
		return c, ErrNoRules
	}
	const tries = 5 // someone may be editing what is repaired
	for range tries {
		var s *document.Snapshot
		if s, err = h.Document(ctx, room, nil); err != nil {
			return c, err
		}
		var r *policy.Repair
		if r, err = NewRepair(ctx, 0, s, set, true); err != nil {
			return c, err
		}
		c = Checked{Timestamp: s.Timestamp()}
		if c.Add(r.Found, 0); !repair || r.Found == nil {
			return c, nil
		}
		var a *request.Answer
		if a, err = h.send(ctx, room, request.NewRepair(r)); err == nil {
			c.Timestamp, c.Repaired = a.Info.Timestamp, true
		}
		if !errors.Is(err, request.ErrChanged) {
			break
		}
	}
	return c, err
}
