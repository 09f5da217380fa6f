package history

import (
	"context"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/memory/cost"
)

// afford reserves the memory for the planner's next step, if the revert is an API request. A history has many small
// changes, so one reservation serves several steps.
func (p *planner) afford(ctx context.Context, bytes int) error {
	const least = 4 * cost.Small
	if p.spare -= bytes; p.spare >= 0 {
		return nil
	}
	p.spare = max(0, least-bytes)
	return cost.Reserve(ctx, p.undo.Memory()+p.stretch, bytes+p.spare+p.undo.Scratch())
}

// document is [task.document] beside what the planner holds.
func (p *planner) document(ctx context.Context, o Outline, at Moment, copies int) (*Snapshot, error) {
	p.held, p.spare = p.undo.Memory()+p.stretch, 0
	return p.task.document(ctx, o, at, copies)
}

// affordFollow is [planner.afford] for [undo.Planner.Follow].
func (p *planner) affordFollow(ctx context.Context, c *Change) error {
	if !cost.Applies(ctx) {
		return nil
	}
	keys, _ := p.undo.Len()
	bytes, _ := p.undo.Size()
	return p.afford(ctx, cost.OfPatches(c.Patches).Follow(keys, bytes))
}

// affordJump is [planner.afford] for [undo.Planner.Jump], which compares every key of both documents.
func (p *planner) affordJump(ctx context.Context, to *Snapshot, selected bool) error {
	const perCompared, perHistory = 480, 300
	keys, _ := p.undo.Len()
	keys = max(keys, to.Len())
	copies, _ := p.undo.Size() // of the components that have changed
	more := perCompared*keys + copies
	if selected {
		more += perHistory * keys
	}
	p.spare = 0
	return cost.Reserve(ctx, p.undo.Memory()+p.stretch+document.ResidentMemoryOf(to), more)
}

// affordPlan is [planner.afford] for [undo.Planner.Plan].
func (p *planner) affordPlan(ctx context.Context) error {
	const perComponent = 100
	_, components := p.undo.Len()
	return p.afford(ctx, p.undo.PlanSize()*9/8+perComponent*components)
}

// affordTouched reserves the memory to list the keys of some changes, if the call is an API request.
func affordTouched(ctx context.Context, s Stretch) error {
	if !cost.Applies(ctx) {
		return nil
	}
	more := 0
	for i := range s.Changes {
		more = max(more, cost.OfPatches(s.Changes[i].Patches).Touch())
	}
	return cost.Reserve(ctx, s.Bytes, more)
}
