package engine

import (
	"slices"

	"github.com/weftsync/weft/internal/rules"
	"github.com/weftsync/weft/room/protocol"
)

// A page that is sent the deletion of a shape goes on resolving links to it, while the deleter and newcomers
// get null. So they compute an arrow that is bound to it differently, and write it in turn for ever. Under
// roles, a page does that all by itself, against its corrections. So pages are sent null for the links that
// follow a deleted entity. The room keeps them, and sends them again if the entity comes back.

// follows returns the links that are unbound.
func (l *Limits) follows() []rules.Spot {
	if !l.hasRoles() || l.rules.Report {
		return nil
	}
	return l.rules.Follows
}

// noteLoose finds the entities that a write may delete, or that it lets others follow.
func (s *State) noteLoose(w *write) {
	follows := w.limits.follows()
	if follows == nil || w.dryRun {
		return
	}
	for _, p := range entries(&w.Document) {
		if p.Exists == protocol.Deletes {
			s.loose = withEntity(s.loose, string(p.Key))
		}
		for i := range follows {
			if f := fieldIn(p.Fields, follows[i].Quoted); f != nil && f.Value[0] == '"' && follows[i].In(p.Key) {
				s.loose = with(s.loose, []byte(entityIn(string(f.Value))))
			}
		}
	}
}

// unbind ends an event. It sends all pages null for the links that it has left loose.
func (s *State) unbind(limits *Limits, now int64) {
	loose := s.loose
	if s.loose = nil; loose != nil && s.visible() > 0 {
		if list := s.doc.unbound(loose, limits.follows()); list != nil {
			s.tellPages("", list, now)
		}
	}
}

// unboundIn returns the same for a page that is being sent components and tombstones.
func (d *Document) unboundIn(list []*component, follows []rules.Spot) []*component {
	if follows == nil {
		return nil
	}
	var loose map[string]bool
	for _, c := range list {
		if c == nil {
			continue
		}
		if c.kind != live {
			loose = withEntity(loose, c.key)
		}
		for i := range follows {
			if key := []byte(c.key); follows[i].In(key) {
				loose = with(loose, []byte(entityIn(d.valueIn(d.liveComponent(key), follows[i].Quoted).raw)))
			}
		}
	}
	return d.unbound(loose, follows)
}

// unbindMissed does it for a page that has been sent what it has missed.
func (s *State) unbindMissed(w *write) {
	follows := w.limits.follows()
	if follows == nil || w.by.answered > mostAnswered {
		return
	}
	var missed []*component
	for p := range pagesAfter(s.doc.pages, w.since) {
		missed = append(missed, p.components...)
	}
	if list := s.doc.unboundIn(missed, follows); list != nil {
		s.sendDiff(w.id, newCorrection(list, s.doc.timestamp), true)
	}
}

// unbound returns, as null, the links that follow those of the entities that have been deleted.
func (d *Document) unbound(entities map[string]bool, follows []rules.Spot) (list []*component) {
	if entities == nil {
		return nil
	}
	alive, known := d.indexEntities().parts, d.indexAuthors()
	for entity := range entities {
		if _, was := known[entity]; !was || alive[entity] > 0 {
			delete(entities, entity)
		}
	}
	for _, p := range d.linksTo(entities, d.timestamp) {
		name := p.Fields[0].Name
		if !slices.ContainsFunc(follows, func(s rules.Spot) bool { return s.In(p.Key) && string(s.Quoted) == string(name) }) {
			continue
		}
		if list == nil || list[len(list)-1].key != string(p.Key) {
			list = append(list, &component{key: string(p.Key), kind: live})
		}
		c, null := list[len(list)-1], field{name: string(name), value: value{raw: "null"}}
		c.fields, c.size = append(c.fields, null), c.size+uint32(null.size())
	}
	return list
}
