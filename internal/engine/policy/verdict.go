package policy

import (
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/wire"
)

// Verdict is the result of the checks.
type Verdict struct {
	// Document and Presence are the patches to apply. They may be the write's own lists.
	Document *wire.List
	Presence *wire.List
	// Refusals are the parts that break a rule, in the order of the checks.
	Refusals []Refusal
	// ExcessEntities is the number of new entities that were left out because the room is full.
	ExcessEntities int
	// ClearedLinks are the entries that were added to Document to break cycles.
	ClearedLinks wire.ComponentPatches
}

// Refusal is a part of a write that breaks a rule. If the write is not sanitized, only Violation counts.
type Refusal struct {
	// Violation is nil if another refusal reports the violation, or if the part would have changed nothing.
	Violation *rules.Violation
	// Key, if set, is a component that the writer's page now shows wrongly, and that needs a correction: all of it if
	// Whole is set, or else Fields.
	Key    []byte
	Whole  bool
	Fields []wire.Field
	// Forbidden, if set, is the entry or the part of an entry that the writer's role forbids.
	Forbidden *wire.ComponentPatch
	// ReadOnly means that the role may not change the component of Forbidden at all.
	ReadOnly bool
}
