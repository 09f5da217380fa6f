package policy

import (
	"slices"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/rules"
	"github.com/weftsync/weft/room/protocol"
)

// OmitForbiddenEdits changes the lost components that a client supplies, which include the client's own edits of them. It
// removes the edited fields that the client's role may forbid, so that they are judged only as edits. If an entity's author
// is lost too, the client may be that author, so the edits that an author may make stay.
func OmitForbiddenEdits(d *document.Document, r *rules.Logged, role *rules.Role, lost, edits protocol.ComponentPatches) {
	var may permissions
	may.reset(d, r, &Write{Role: role})
	omitted := map[uint64]bool{}
	for i, p := range edits {
		fields := may.lockedFields(&edits[i], nil)
		entity, _ := may.entity(p.Key, nil)
		if _, known := d.Authors()[entity]; known || !role.Writes(p.Key) || role.Change == "" || entity == "" && role.Change != rules.All {
			fields = p.Fields
		}
		for _, f := range fields {
			omitted[patch.Hash(p.Key, f.Name)] = !patch.IsExists(f) && !patch.IsVersion(f) && d.Value(d.Live(p.Key), f.Name).IsZero()
		}
	}
	for i, p := range lost {
		if len(omitted) > 0 {
			lost[i].Fields = slices.DeleteFunc(slices.Clone(p.Fields), func(f protocol.Field) bool { return omitted[patch.Hash(p.Key, f.Name)] })
		}
	}
}
