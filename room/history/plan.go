package history

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"sort"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/engine/undo"
	"github.com/weftsync/weft/internal/memory/cost"
)

// plan is the request that a revert sends to its room; see [undo.Planner.Plan].
type plan struct {
	text    []byte
	skipped []string
	past    request.Past
	absent  []Author
}

// planner replays a room's history for a revert. It reads no document before the author's first change,
// and after a change that cannot be replayed, none before the author's next one.
type planner struct {
	*task
	Span
	authors  meta.Scope
	absent   []Author // those of several authors who have made no change so far
	outline  Outline
	undo     *undo.Planner
	past     request.Past
	begun    bool    // the author has made a change
	deletion *Change // of the room, if that is the last change so far
	behind   bool    // undo has missed changes
	reserved int     // the size for which the task has memory
	stretch  int     // bytes of the changes that are being processed
	spare    int     // what is left of the API request's reservation; see [planner.afford]

	// The author's changes up to the timestamp blind cannot be undone, because the state before them is unknown.
	unknownUpto int64
	unknown     map[string]meta.Touch // their keys
}

// planCopies is how many documents a planner may hold: the present one, the next, and the plan.
const planCopies = 3

// plan works out a revert from the history up to a moment.
func (h *History) plan(ctx context.Context, room string, span Span, authors []Author, upto Moment) (plan, error) {
	o, err := h.outline(ctx, room, upto)
	if err == nil {
		span, err = o.resolve(span)
	}
	if err != nil {
		return plan{}, err
	}
	t, err := h.begin(ctx, room)
	if err != nil {
		return plan{}, err
	}
	defer t.end()
	p, err := t.replay(ctx, o, span, authors, upto)
	if err != nil {
		return plan{}, err
	}
	if err := p.affordPlan(ctx); err != nil {
		return plan{}, err
	}
	text, skipped := p.undo.Plan()
	unknown, past, absent := p.unknown, p.past, p.absent
	if earlier := p.repeats(); earlier != nil && string(text) != undo.EmptyPlan {
		kept := len(text) + len(earlier.Patches)
		cost.Hold(ctx, kept)
		defer cost.Hold(ctx, -kept)
		if p, err = t.replay(ctx, o, span, authors, Timestamp(earlier.Before)); err != nil {
			return plan{}, err
		}
		if err := p.afford(ctx, cost.OfPatches(earlier.Patches).Replay()); err != nil {
			return plan{}, err
		}
		if left, done := p.undo.DoneBy(earlier); done {
			text, skipped = []byte(undo.EmptyPlan), left
		}
	}
	return plan{text, slices.AppendSeq(skipped, maps.Keys(unknown)), past, absent}, nil
}

// replay returns a planner that has processed the history up to a moment.
func (t *task) replay(ctx context.Context, o Outline, span Span, authors []Author, upto Moment) (p *planner, err error) {
	p = &planner{task: t, Span: span, authors: scopeOf(authors...), outline: o, behind: true, past: request.Past{From: o.Latest.Timestamp}}
	p.undo, p.unknown = undo.NewPlanner(rules.Current(t.rooms.Rules)), map[string]meta.Touch{}
	if len(authors) > 1 {
		p.absent = slices.Clone(authors)
	}
	if t.held = 0; !o.unstored {
		err = p.scan(ctx, upto)
	}
	p.stretch = 0
	if err == nil && p.begun && p.behind {
		err = p.jump(ctx, upto, false)
	}
	if err != nil {
		return nil, err
	}
	if p.deletion != nil && !p.past.Revives {
		p.undo.EndRoom(p.deletion.Timestamp)
	}
	p.past.Upto = p.undo.Timestamp()
	return p, nil
}

// repeats returns [undo.Planner.LastRevert] if that revert was about the same changes.
func (p *planner) repeats() *Change {
	if c := p.undo.LastRevert(); c != nil {
		if s := document.SourceOf(c); s != nil && s.From == p.past.From && reflect.DeepEqual(s.Scope, p.past.Undoes) {
			return c
		}
	}
	return nil
}

// scan processes the changes from the start of the span.
func (p *planner) scan(ctx context.Context, upto Moment) error {
	first := true
	for s, err := range p.record.Stretches(cost.Reading(ctx, 0), p.room, Scan{Span: Span{From: p.From}, Forward: true}) {
		if err != nil {
			return wrapUnread(err)
		}
		p.stretch, p.spare = s.Bytes, 0 // the read has replaced the reservation
		if first {
			if err := p.checkRetained(ctx, s); err != nil {
				return err
			}
		}
		first = false
		for i := range s.Changes {
			c := &s.Changes[i]
			if at := PointAt(c.Timestamp, c.Time); upto.Before(at) || !p.begun && p.To.Before(at) {
				return nil
			}
			if err := p.applyFirst(ctx, s.Changes[i:]); err != nil {
				return err
			}
		}
		if err := p.grow(ctx); err != nil {
			return err
		}
	}
	if latest := p.outline.Latest; first && !p.outline.Whole && !p.From.After(latest) {
		return &GoneError{latest}
	}
	return nil
}

// checkRetained checks that no change of the span has been dropped, given the first stretch that is kept of it.
func (p *planner) checkRetained(ctx context.Context, s Stretch) error {
	c := &s.Changes[0]
	oldest := PointAt(c.Timestamp, c.Time)
	switch {
	case s.First == 1, !p.From.IsZero() && !p.From.Before(oldest), !p.From.isTime() && p.From.After(Point{Timestamp: c.Before}):
		return nil
	case p.From.isTime(): // the room may have been idle from then until this stretch
		if then, err := p.document(ctx, p.outline, p.From, 1); err != nil || then.Timestamp() == c.Before {
			return err
		}
	}
	return &GoneError{oldest}
}

// selects reports whether a change is to be undone.
func (p *planner) selects(c *Change) bool {
	switch c.Kind {
	case document.ChangeErase, KindGap:
		return false
	}
	return p.Has(c) && p.authors.Names(authorOf(c))
}

func authorOf(c *Change) meta.Author {
	return meta.Author{Subject: c.Subject, User: c.User, Client: c.Client}
}

// applyFirst processes the first of a list of changes.
func (p *planner) applyFirst(ctx context.Context, changes []Change) error {
	c := &changes[0]
	authors := p.selects(c) && !recovered(c)
	p.behind = p.behind || c.Before != p.undo.Timestamp() || c.Patches == nil && !authors
	if p.behind && authors && c.Timestamp > p.unknownUpto {
		if err := p.catchUp(ctx, changes); err != nil {
			return err
		}
	}
	p.note(c, authors)
	if !p.behind || p.selects(c) {
		if err := p.affordFollow(ctx, c); err != nil {
			return err
		}
	}
	var err error
	if p.behind && authors || p.selects(c) && !authors {
		var touched map[string]meta.Touch
		touched, err = c.Touched()
		maps.Copy(p.unknown, touched)
	}
	switch {
	case p.behind, err != nil:
	case c.Patches == nil:
		return p.jump(ctx, Timestamp(c.Timestamp), true)
	default:
		err = p.undo.Follow(c, authors)
	}
	if err != nil { // it may quote the document
		return &UnreadError{fmt.Errorf("the change to timestamp %d is damaged", c.Timestamp)}
	}
	return nil
}

// note keeps track of what the room must know of a plan, and of where one room ends and the next begins.
func (p *planner) note(c *Change, authors bool) {
	undoes := c.Kind == document.ChangeRestore || c.Kind == document.ChangeRevert
	if p.deletion != nil && !undoes {
		p.undo.EndRoom(p.deletion.Timestamp)
	}
	if p.deletion, p.past.Revives = nil, false; c.Kind == document.ChangeDelete {
		p.deletion, p.past.Revives = c, authors && !p.behind
	}
	if authors && !p.begun {
		p.begun, p.past.From, p.past.Undoes = true, c.Timestamp, p.authors
	}
	if authors {
		p.absent = slices.DeleteFunc(p.absent, func(a Author) bool { return scopeOf(a).Names(authorOf(c)) })
		p.past.Undoes.Last, p.past.Undoes.Redoes = c.Timestamp, undoes || p.past.Undoes.Redoes
	}
}

// recovered reports whether a change may be the server's own, which gave a room back what it had lost.
// It holds everybody's work.
func recovered(c *Change) bool {
	return c.Kind == document.ChangeResent && c.Client == "server" && c.Subject == ""
}

// catchUp goes to the state before the first of a list of changes. Between a gap and the next snapshot,
// the archive has no states. Then catchUp finds out how many of the changes that is true of.
func (p *planner) catchUp(ctx context.Context, changes []Change) error {
	c := &changes[0]
	if c.Before == 0 && (p.outline.Whole || c.Kind == document.ChangeImport) {
		p.undo.Jump(new(Snapshot), false)
		p.behind = false
		return nil
	}
	s, err := p.document(ctx, p.outline, Timestamp(c.Before), planCopies)
	if err != nil {
		return err
	}
	if s.Timestamp() == c.Before {
		return p.resumeFrom(ctx, s, false)
	}
	if gap := slices.IndexFunc(changes[1:], func(c Change) bool { return c.Patches == nil }); gap >= 0 {
		changes = changes[:gap+1]
	}
	n := sort.Search(len(changes)-1, func(i int) bool {
		if err == nil {
			s, err = p.document(ctx, p.outline, Timestamp(changes[i].Timestamp), planCopies)
		}
		return err != nil || s.Timestamp() == changes[i].Timestamp
	})
	p.unknownUpto, p.reserved = changes[n].Timestamp, 0
	return err
}

func (p *planner) jump(ctx context.Context, to Moment, authors bool) error {
	s, err := p.document(ctx, p.outline, to, planCopies)
	if err != nil {
		return err
	}
	return p.resumeFrom(ctx, s, authors)
}

// resumeFrom continues from a document that the task has just read.
func (p *planner) resumeFrom(ctx context.Context, s *Snapshot, authors bool) error {
	if err := p.affordJump(ctx, s, authors); err != nil {
		return err
	}
	p.undo.Jump(s, authors)
	p.behind, p.reserved = false, 0
	return p.grow(ctx)
}

// grow keeps the task's memory claim larger than what the planner holds.
func (p *planner) grow(ctx context.Context) error {
	document, earlier := p.undo.Size()
	if earlier > p.maxDocumentBytes {
		p.undo.Shrink()
		_, earlier = p.undo.Size()
	}
	if earlier/2 > p.maxDocumentBytes { // enough for a full room that was emptied, and then filled with deletions
		return request.ErrTooLarge
	}
	if size := document + earlier; size > p.reserved {
		p.reserved, p.spare = size+size/4, 0
		return p.reserve(ctx, planCopies)(p.reserved)
	}
	return ctx.Err()
}
