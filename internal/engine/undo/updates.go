package undo

import (
	"slices"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/value"
	"github.com/weftsync/weft/internal/wire"
)

// AsUpdates rewords a revert's patches, which write components whole so that clients migrate them. A whole component
// is later than every edit that the room has lost, so no client could supply those edits any more. In a component
// from before a loss, updates are therefore undone by an update.
func AsUpdates(d *document.Document, patches []byte) []byte {
	m, err := patch.Parse(patches, patch.NoLimits)
	if err != nil {
		return patches // the room refuses them
	}
	fills := d.Record().Fills
	for _, p := range patch.Entries(&m.Document) {
		c := d.Live(p.Key)
		if c == nil || p.Exists != wire.Creates || !document.NamesAllFields(d, p, c) {
			continue
		}
		whole := d.WrittenAt(c, patch.ExistsTrue.Name)
		resent := slices.ContainsFunc(fills, func(f meta.Fill) bool { return f.At == whole })
		if !resent && (len(d.Gaps) == 0 || whole > d.Gaps[len(d.Gaps)-1].After) {
			continue
		}
		changed := slices.DeleteFunc(slices.Clone(p.Fields), func(f wire.Field) bool {
			return patch.IsExists(f) || d.Value(c, f.Name).Equal(value.Of(string(f.Value)))
		})
		if !slices.ContainsFunc(changed, func(f wire.Field) bool { return patch.IsVersion(f) || d.WrittenAt(c, f.Name) <= whole }) {
			p.Exists, p.Fields = wire.Updates, changed
		}
	}
	return patch.Encode(m.Document.Patches)
}
