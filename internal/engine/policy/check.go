package policy

import (
	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/wire"
)

// checks lists the checks in order. Each sees the patches as the earlier checks have left them, and nothing else of their work.
var checks = [...]func(*Checker){
	(*Checker).enforceRole,
	(*Checker).setAuthors,
	(*Checker).keepPresenceApart,
	(*Checker).limitEntities,
	(*Checker).limitPresence,
	(*Checker).breakCycles,
}

// Checker runs the checks. The zero value is ready for use. A room reuses its checker, so that a write without
// violations allocates nothing.
type Checker struct {
	doc     *document.Document // as it is before the write
	rules   *rules.Logged
	write   Write
	may     permissions // of write.Role
	verdict Verdict     // so far
}

// Check judges a write against the document as it is before the write.
func (c *Checker) Check(d *document.Document, r *rules.Logged, w *Write) Verdict {
	c.doc = d
	c.rules = r
	c.write = *w
	c.verdict = Verdict{Document: w.Document, Presence: w.Presence}
	if w.Role == nil && w.ByPage && len(r.Authors) > 0 { // that rule binds every page
		c.write.Role = rules.Writer
	}
	if c.write.Role != nil {
		c.may.reset(d, r, &c.write)
	}
	for _, check := range checks {
		check(c)
	}
	verdict := c.verdict
	// The write and the verdict would retain the message.
	c.write = Write{}
	c.verdict = Verdict{}
	return verdict
}

func (c *Checker) refuse(r Refusal) { c.verdict.Refusals = append(c.verdict.Refusals, r) }

// report adds a refusal that calls for no correction.
func (c *Checker) report(v rules.Violation) { c.refuse(Refusal{Violation: &v}) }

// withPatches returns a copy of a list with other patches.
func withPatches(l *wire.List, patches []wire.ComponentPatches) *wire.List {
	return &wire.List{Patches: patches, Raw: patch.Encode(patches), Deltas: l.Deltas}
}
