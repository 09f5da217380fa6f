package policy

import (
	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/rules"
)

// A page's patches are parsed when they arrive. The writes here arrive as text, which is parsed for package rules.

// SanitizePlan repairs the values that the plan of a revert would put back. It returns the plan's new text. A plan
// is a list of patches, of which the first has the components to restore.
func SanitizePlan(plan []byte, set *rules.Set) (text []byte, found []rules.Violation) {
	m, err := patch.Parse(plan, patch.NoLimits)
	if err != nil || len(m.Document.Patches) == 0 {
		return plan, nil // the room refuses it
	}
	for i := range m.Document.Patches[0] {
		found = append(found, set.InspectStored(&m.Document.Patches[0][i])...)
	}
	rules.Repair(found)
	return patch.Encode(m.Document.Patches), found
}

// InspectPatches returns the violations in the values of a backend's write. Those in ifMissing count only if the room
// lacks their singletons.
func InspectPatches(patches []byte, set *rules.Set) (found, ifMissing []rules.Violation) {
	m, err := patch.Parse(patches, patch.NoLimits)
	if err != nil {
		return nil, nil // the room refuses it
	}
	return set.RequireVersions(&m.Document, set.Inspect(&m.Document, false)), set.RequireSingletonVersions(&m.Document)
}

// MissingVersions returns a violation for each component of a new room that a backend has written without a version that it
// needs. A component with timestamps is a copy from a room, where a missing version has always meant the oldest.
func MissingVersions(s *document.Snapshot, set *rules.Set) (found []rules.Violation) {
	if len(set.Latest) == 0 {
		return nil
	}
	d := document.Open(s)
	for c := range document.ComponentsOf(s).Live() {
		if !c.WrittenAfter(document.NoTimestamp) {
			found = set.RequireVersion(new(document.AsEntry(d, c)), found)
		}
	}
	return found
}
