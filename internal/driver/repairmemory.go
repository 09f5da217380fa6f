package driver

import (
	"context"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/policy"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/memory/cost"
)

// NewRepair is [policy.NewRepair] within the memory of an API request, which holds the given bytes besides s. The
// reservation also covers the repaired document and its text.
func NewRepair(ctx context.Context, held int, s *document.Snapshot, set *rules.Set, whole bool) (*policy.Repair, error) {
	if !cost.Applies(ctx) {
		return policy.NewRepair(s, set, whole), nil
	}
	var all cost.Shape
	for c := range document.ComponentsOf(s).Live() {
		all.Add(c)
	}
	held += document.ResidentMemoryOf(s)
	err := cost.Reserve(ctx, held, cost.Repair(all, all, all.Keys+all.Fields))
	if cost.IsRefusal(err) { // few documents break the rules everywhere, but counting takes as long as the check
		broken, violations := countViolations(s, set)
		err = cost.Reserve(ctx, held, cost.Repair(all, broken, violations))
	}
	if err != nil {
		return nil, err
	}
	return policy.NewRepair(s, set, whole), nil
}

// countViolations returns the components whose values break the rules, and how often they do.
func countViolations(s *document.Snapshot, set *rules.Set) (broken cost.Shape, violations int) {
	d := document.New()
	for c := range document.ComponentsOf(s).Live() {
		if n := len(set.InspectStored(new(document.AsEntry(d, c)))); n > 0 {
			broken.Add(c)
			violations += n
		}
	}
	return broken, violations
}
