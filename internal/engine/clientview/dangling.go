package clientview

import (
	"bytes"
	"iter"
	"slices"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/engine/value"
	"github.com/weftsync/weft/internal/wire"
)

// A client that is sent the deletion of a shape goes on resolving links to the shape, while the deleter and new clients
// get null. So they compute an arrow that is bound to the shape differently, and overwrite each other for ever. Under
// roles, a single client does that against its own corrections. So the links that follow a deleted entity are
// sent with a mark before the id, which a client resolves to null. Null itself would replace the link in the client's
// copy, and come back in an answer to a resync. The document keeps the links, and they are sent again if the entity comes back.

// danglingMark begins the JSON of a marked link.
const danglingMark = `"weft:deleted:`

// unmarkDangling takes the marks off the links that a client sends back, as by an undo. The client is sent those
// links again, because their entities may have come back.
func (r *Room) unmarkDangling(w *patch.Write) {
	l := &w.Document
	if r.Rules == nil || r.Old.MixesWorkarounds() || !bytes.Contains(l.Raw, []byte(danglingMark)) {
		return
	}
	for _, p := range patch.Entries(l) {
		for _, link := range r.Rules.Follows {
			if f := patch.FieldIn(p.Fields, link.Quoted); f != nil && link.In(p.Key) && bytes.HasPrefix(f.Value, []byte(danglingMark)) {
				f.Value = append([]byte{'"'}, f.Value[len(danglingMark):]...)
				w.CorrectFields = patch.AppendUpdate(w.CorrectFields, p.Key, []wire.Field{{Name: link.Quoted}})
			}
		}
	}
	patch.Reencode(l)
}

// findDangling finds the entities that a write may delete, and the entities that it makes other entities follow.
func (r *Room) findDangling(w *patch.Write) {
	follows := r.follows()
	if follows == nil {
		return
	}
	for _, p := range patch.Entries(&w.Document) {
		if p.Exists == wire.Deletes {
			r.dangling = patch.WithEntity(r.dangling, string(p.Key))
		}
		for i := range follows {
			if f := patch.FieldIn(p.Fields, follows[i].Quoted); f != nil && f.Value[0] == '"' && follows[i].In(p.Key) {
				r.dangling = patch.With(r.dangling, []byte(patch.EntityIn(string(f.Value))))
			}
		}
	}
}

// clearDangling returns, marked, the links that the event has left dangling.
func (r *Room) clearDangling() FollowUp {
	if len(r.visible) == 0 {
		return FollowUp{}
	}
	return FollowUp{Parts: r.markedLinks(r.dangling)}
}

// danglingAfter returns, marked, the links that would dangle in a client that is sent the given components.
func (r *Room) danglingAfter(sent iter.Seq[*document.Component]) document.Parts {
	d, follows := r.doc, r.follows()
	if follows == nil {
		return nil
	}
	var targets map[string]bool
	for c := range sent {
		if !c.IsLive() {
			targets = patch.WithEntity(targets, c.Key)
		}
		for i := range follows {
			if key := []byte(c.Key); follows[i].In(key) {
				targets = patch.With(targets, []byte(patch.EntityIn(d.Value(d.Live(key), follows[i].Quoted).Raw())))
			}
		}
	}
	return r.markedLinks(targets)
}

// markedLinks returns, marked, each link that follows a deleted entity among the given entities. It modifies the set.
func (r *Room) markedLinks(entities map[string]bool) (list document.Parts) {
	d, follows := r.doc, r.follows()
	if entities == nil {
		return nil
	}
	alive, known := d.Entities(), d.Authors()
	for entity := range entities {
		if _, was := known[entity]; !was || alive.Components(entity) > 0 {
			delete(entities, entity)
		}
	}
	for _, p := range d.LinksTo(entities, d.Timestamp()) {
		name := p.Fields[0].Name
		if !slices.ContainsFunc(follows, func(s rules.FieldRef) bool { return s.In(p.Key) && string(s.Quoted) == string(name) }) {
			continue
		}
		if list == nil || list[len(list)-1].Key != string(p.Key) {
			list = append(list, document.NewPart(string(p.Key)))
		}
		marked := "null"
		if !r.Old.MixesWorkarounds() {
			marked = danglingMark + d.Value(d.Live(p.Key), name).Raw()[1:]
		}
		list[len(list)-1].AddToPart(document.Field{Name: string(name), Value: value.Of(marked)})
	}
	return list
}
