package clientview

import (
	"slices"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/value"
	"github.com/weftsync/weft/internal/wire"
)

// A client resolves a link only when the link arrives. While the linked entity is missing, the client holds null, and
// writes that null with its next edit of the component. So whenever a client gets an entity back, it is sent the
// links to that entity again.

// linksTo returns the links to the given entities that were written up to a timestamp.
func linksTo(d *document.Document, entities map[string]bool, upto int64) document.Parts {
	return document.Named(d, patch.ListOf(d.LinksTo(entities, upto)), false)
}

// findRevived finds the entities that a write may bring back. Without rules, the new entities in a page's patch are left
// out: they are many, and nothing links to them yet.
func (r *Room) findRevived(w *patch.Write, writer *View) {
	for _, p := range patch.Entries(&w.Document) {
		if p.Exists != wire.Creates {
			continue
		}
		switch c := r.doc.Get(p.Key); {
		case c == nil && (!w.From(patch.OwnEdit) || !r.Old.LacksAuthors() && r.mayBeLinkTarget(w, writer, p.Key)), c != nil && !c.IsLive():
			r.reviving = patch.WithEntity(r.reviving, string(p.Key))
		case c != nil && writer != nil && (w.From(patch.Offline) || w.From(patch.Edit) && writer.isBuffered(w.ID)):
			r.undone = patch.WithEntity(r.undone, string(p.Key))
		}
	}
}

// mayBeLinkTarget reports whether the entity of a new key is missing, and may have links to it.
func (r *Room) mayBeLinkTarget(w *patch.Write, writer *View, key []byte) bool {
	entity, _ := patch.EntityOf(string(key))
	if _, known := r.doc.Authors()[entity]; known {
		return r.doc.Entities().Components(entity) == 0
	}
	// Rules may have refused an entity that has links to it, and a page's undo or redo then creates the entity.
	return writer == nil || !writer.isBuffered(w.ID) || !r.Old.MixesWorkarounds() && r.Rules != nil
}

// resendLinks returns the links to the entities that the event has brought back. They count towards the writer's
// allowance, because a short message can bring back an entity with many links.
func (r *Room) resendLinks(writer *View) FollowUp {
	if len(r.visible) == 0 || writer != nil && writer.session.OverAllowance() {
		return FollowUp{}
	}
	return FollowUp{Parts: linksTo(r.doc, r.revived, r.before), Prompted: len(r.revived) * value.MaxLink}
}

// refusedDeletions returns the entities that the refused entries may have deleted in the client, but that still exist.
func refusedDeletions(d *document.Document, refused *wire.List) (entities map[string]bool) {
	for _, p := range patch.Entries(refused) {
		if (len(p.Fields) == 0 || slices.ContainsFunc(p.Fields, patch.IsExists)) && d.Live(p.Key) != nil {
			entities = patch.WithEntity(entities, string(p.Key))
		}
	}
	return entities
}

// AppendLinks appends one more patch to a returning client's diff, with the older links to the entities that the diff
// brings back. It appends nothing if there are none. Large diffs are built outside the room, so it cannot use the index.
func AppendLinks(b []byte, components document.Components, since float64) []byte {
	revived := createdAfter(components, since)
	if revived == nil {
		return b
	}

	for c := range components.All() {
		if entity, _ := patch.EntityOf(c.Key); c.IsLive() && revived[entity] && !c.CreatedAfter(since) {
			delete(revived, entity) // the entity has only gained a component
		}
	}
	var entries wire.ComponentPatches
	for c := range components.All() {
		var fields []wire.Field
		for f := range c.Values() {
			if entity, _ := f.Value.Link(); revived[entity] && float64(f.Timestamp) <= since {
				fields = append(fields, wire.Field{Name: []byte(f.Name), Value: []byte(f.Value.Raw())})
			}
		}
		if fields != nil {
			entries = patch.AppendUpdate(entries, []byte(c.Key), fields)
		}
	}
	if entries == nil {
		return b
	}
	text := patch.Encode(patch.ListOf(entries).Patches)
	return append(append(b, ','), text[1:len(text)-1]...)
}

// deferOfflineLinks has a returning client's offline edits sent back later, if they link to an entity that its diff
// creates. The client ignores those fields in the diff, and may have loaded them from its own storage without the entity.
func (v *View) deferOfflineLinks(w *patch.Write) {
	if len(w.Document.Patches) == 0 || !(w.Since > 0) || v.session.InlineDiffsLeft() <= 0 {
		return
	}
	var linking wire.ComponentPatches
	created := createdAfter(v.room.doc.Components(), w.Since)
	for _, p := range patch.Entries(&w.Document) {
		if p.Exists == wire.Updates && v.room.doc.Get(p.Key) == nil {
			continue // it would be sent as a deletion, although the client's answer to a resync may bring it back
		}
		if slices.ContainsFunc(p.Fields, func(f wire.Field) bool { return linksToAny(f, created) }) {
			linking = append(linking, *p)
		}
	}
	v.pending.add(linking, false)
}

// linksToAny reports whether a field is a link to any of the entities.
func linksToAny(f wire.Field, entities map[string]bool) bool {
	return len(f.Value) <= value.MaxLink && entities[patch.EntityIn(string(f.Value))]
}

// createdAfter returns the entities of which a component was created after since.
func createdAfter(components document.Components, since float64) (entities map[string]bool) {
	for c := range components.OnSlabsAfter(since) {
		if c.IsLive() && c.CreatedAfter(since) {
			entities = patch.WithEntity(entities, c.Key)
		}
	}
	return entities
}
