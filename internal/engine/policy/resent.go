package policy

import (
	"slices"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/rules"
	"github.com/weftsync/weft/room/protocol"
)

// OmitLockedEdits changes the lost components that a client supplies, which include the client's own edits of them. It
// removes the fields by which those edits move an entity under a lock, so that only the edit is refused, and not the entity.
func OmitLockedEdits(d *document.Document, r *rules.Logged, role *rules.Role, lost, edits protocol.ComponentPatches) {
	var may permissions
	may.reset(d, r, &Write{Role: role})
	locked := map[uint64]bool{}
	for i := range edits {
		for _, f := range may.lockedFields(&edits[i], nil) {
			locked[patch.Hash(edits[i].Key, f.Name)] = true
		}
	}
	for i, p := range lost {
		if len(locked) > 0 && p.Exists == protocol.Creates {
			lost[i].Fields = slices.DeleteFunc(slices.Clone(p.Fields), func(f protocol.Field) bool { return locked[patch.Hash(p.Key, f.Name)] })
		}
	}
}
