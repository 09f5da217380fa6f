package clientview

import (
	"iter"
	"slices"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/value"
	"github.com/weftsync/weft/internal/rules"
	"github.com/weftsync/weft/room/protocol"
)

// A client that is sent the deletion of a shape goes on resolving links to the shape, while the deleter and new clients
// get null. So they compute an arrow that is bound to the shape differently, and overwrite each other for ever. Under
// roles, a single client does that against its own corrections. So clients are sent null for the links that follow
// a deleted entity. The document keeps the links, and they are sent again if the entity comes back.

// findDangling finds the entities that a write may delete, and the entities that it makes other entities follow.
func (r *Room) findDangling(w *patch.Write) {
	follows := r.follows()
	if follows == nil {
		return
	}
	for _, p := range patch.Entries(&w.Document) {
		if p.Exists == protocol.Deletes {
			r.dangling = patch.WithEntity(r.dangling, string(p.Key))
		}
		for i := range follows {
			if f := patch.FieldIn(p.Fields, follows[i].Quoted); f != nil && f.Value[0] == '"' && follows[i].In(p.Key) {
				r.dangling = patch.With(r.dangling, []byte(patch.EntityIn(string(f.Value))))
			}
		}
	}
}

// clearDangling returns null for the links that the event has left dangling.
func (r *Room) clearDangling() FollowUp {
	if len(r.visible) == 0 {
		return FollowUp{}
	}
	return FollowUp{Parts: r.nullLinks(r.dangling)}
}

// danglingAfter returns null for the links that would dangle in a client that is sent the given components.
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
	return r.nullLinks(targets)
}

// nullLinks returns null for each link that follows a deleted entity among the given entities. It modifies the set.
func (r *Room) nullLinks(entities map[string]bool) (list document.Parts) {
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
		if !slices.ContainsFunc(follows, func(s rules.Spot) bool { return s.In(p.Key) && string(s.Quoted) == string(name) }) {
			continue
		}
		if list == nil || list[len(list)-1].Key != string(p.Key) {
			list = append(list, document.NewPart(string(p.Key)))
		}
		list[len(list)-1].AddToPart(document.Field{Name: string(name), Value: value.Of("null")})
	}
	return list
}
