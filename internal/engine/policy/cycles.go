package policy

import (
	"cmp"
	"encoding/json"
	"slices"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/wire"
)

// breakCycles keeps the trees free of cycles. A write that closes a cycle is accepted, and an earlier link of the cycle
// is cleared in the same change. Refusing the write would leave the cycle in a client that reconnects with it: that
// client ignores corrections of its offline edits at first, and a cycle freezes its editor. If the write
// brings back older work, the earlier link is the write's own.
func (c *Checker) breakCycles() {
	for i := range c.rules.Trees {
		rule := &c.rules.Trees[i]
		if setsParent(rule, c.verdict.Document) { // most writes do not, and cost no more than this
			c.breakCyclesOf(treeAfter(c.doc, rule, c.verdict.Document))
		}
	}
}

func (c *Checker) breakCyclesOf(t *tree) {
	if len(t.relinked) == 0 {
		return
	}
	var cleared wire.ComponentPatches
	for _, cycle := range t.cycles() {
		child := c.breakPoint(t, c.candidates(t, cycle))
		untouched := !t.isNew(child) && !t.moved[child]
		p := t.clearing(child, untouched || c.write.breaksOwnLink())
		cleared = append(cleared, p)
		key := string(p.Key)
		if !c.write.Sanitize { // the writer wants to know which of its own links is wrong
			key = cycle[slices.IndexFunc(cycle, t.isNew)] + t.names.Suffix
		}
		v := rules.NewViolation(key, string(t.names.Parent), rules.Cycle, "would make its entity an ancestor of itself")
		v.Example = json.RawMessage("null")
		c.refuse(Refusal{Violation: &v, Key: p.Key, Fields: p.Fields})
	}
	if l := c.verdict.Document; cleared != nil && c.write.Sanitize {
		c.verdict.Document = withPatches(l, append(slices.Clip(l.Patches), cleared))
		c.verdict.ClearedLinks = append(c.verdict.ClearedLinks, cleared...)
	}
}

// mayClearLink reports whether the writer may take a stored component out of its parent.
func (c *Checker) mayClearLink(child *document.Component) bool {
	if c.write.Role == nil {
		return true
	}
	key := []byte(child.Key)
	return c.may.forbidsChange(key, child) == "" && !c.may.mayOnlyMove(key, child.Author())
}

// candidates returns the entities of a cycle whose link may be cleared. A returning client ignores the correction of a
// link that it has written too, even with the same value, so other links come first.
func (c *Checker) candidates(t *tree, cycle []string) []string {
	if c.write.breaksOwnLink() {
		return slices.DeleteFunc(slices.Clone(cycle), func(entity string) bool { return !t.isNew(entity) })
	}
	unwritten := slices.DeleteFunc(slices.Clone(cycle), func(entity string) bool {
		return t.written[entity] != "" || !c.mayClearLink(t.component(entity))
	})
	if len(unwritten) > 0 && !c.write.Old.BreaksLaterLinks() {
		return unwritten
	}
	return cycle
}

// breakPoint returns the candidate at which to break a cycle. It has the most recent stored link that the writer may
// change, because the writer most likely had not seen that link. If there is none, it has the last link of the write itself.
func (c *Checker) breakPoint(t *tree, candidates []string) string {
	var (
		withNewLink    string
		withStoredLink string
		storedAt       int64 // when the link of withStoredLink was written
	)
	for _, entity := range candidates {
		if t.isNew(entity) {
			withNewLink = entity
			continue
		}
		component := t.component(entity)
		writtenAt := t.doc.WrittenAt(component, t.names.Parent)
		isLatest := withStoredLink == "" || writtenAt > storedAt
		if isLatest && c.mayClearLink(component) {
			withStoredLink = entity
			storedAt = writtenAt
		}
	}
	return cmp.Or(withStoredLink, withNewLink)
}
