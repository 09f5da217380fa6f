package engine

import (
	"fmt"

	"github.com/weftsync/weft/internal/rules"
	"github.com/weftsync/weft/room/protocol"
)

// entityIndex counts the live components of each entity. Like [linkIndex], it is made on first use and
// catches up on each further one. It must not be used while the document may be rolled back.
type entityIndex struct {
	parts   map[string]int32 // by [groupOf]; singletons are left out
	alive   int              // how many entities have any
	counted []bool           // by position
	upto    int64
}

func (d *Document) indexEntities() *entityIndex {
	if d.entities == nil {
		d.entities = &entityIndex{parts: map[string]int32{}, upto: noTimestamp - 1}
	}
	x := d.entities
	x.counted = append(x.counted, make([]bool, d.Len()-len(x.counted))...)
	for i, p := range d.pages {
		if p.latest <= x.upto {
			continue
		}
		for j, c := range p.components {
			counted, lives := &x.counted[i*pageLen+j], c.kind == live && !shared(c.key)
			if *counted != lives {
				x.add(groupOf(c.key), sign(lives))
			}
			*counted = lives
		}
	}
	x.upto = d.timestamp
	return x
}

func (x *entityIndex) add(entity string, n int32) {
	was := x.parts[entity]
	if x.parts[entity] = was + n; was == 0 || was+n == 0 {
		x.alive += int(n)
	}
}

func sign(up bool) int32 {
	if up {
		return 1
	}
	return -1
}

// growth returns by how many components a list changes each entity, and those entities in the list's order.
func (d *Document) growth(l *protocol.List) (by map[string]int32, order []string) {
	by, lives := map[string]int32{}, map[string]bool{}
	for _, p := range entries(l) {
		if p.Exists == protocol.Updates || isSingleton(p.Key) {
			continue
		}
		key, creates := string(p.Key), p.Exists == protocol.Creates
		was, seen := lives[key]
		if !seen {
			was = d.liveComponent(p.Key) != nil
		}
		if lives[key] = creates; was == creates {
			continue
		}
		if _, listed := by[groupOf(key)]; !listed {
			order = append(order, groupOf(key))
		}
		by[groupOf(key)] += sign(creates)
	}
	return by, order
}

func creations(l *protocol.List) (n int) {
	for _, p := range entries(l) {
		if p.Exists == protocol.Creates {
			n++
		}
	}
	return n
}

func tooMany(key []byte, most int) rules.Violation {
	return rules.NewViolation(string(key), "", rules.MaxEntities, fmt.Sprintf("would be one entity too many: a room may have %d", most))
}

// limitEntities leaves out the last new entities of a write if there is no room for them.
func (s *State) limitEntities(w *write) {
	most, n := w.limits.rules.MaxEntities, creations(&w.Document)
	if most == 0 || n == 0 || s.doc.Len()+n <= most {
		return
	}
	index := s.doc.indexEntities()
	growth, order := s.doc.growth(&w.Document)
	free := most - index.alive
	for _, entity := range order {
		if had := index.parts[entity]; had > 0 && had+growth[entity] == 0 {
			free++
		}
	}
	excess := map[string]bool{}
	for _, entity := range order {
		if index.parts[entity] == 0 && growth[entity] > 0 {
			if free--; free < 0 {
				excess[entity] = false
			}
		}
	}
	if len(excess) == 0 {
		return
	}
	for _, p := range entries(&w.Document) {
		if noted, is := excess[groupOf(string(p.Key))]; is && !noted {
			w.found, excess[groupOf(string(p.Key))] = append(w.found, tooMany(p.Key, most)), true
		}
	}
	if w.mends() {
		w.unborn = len(excess)
		w.askWhole(takeOut(&w.Document, func(key []byte) bool { return excess[groupOf(string(key))] }))
	}
}

// ownPresence is how many entities of its own a client may have in presence, however full the room is.
const ownPresence = 4

// limitPresence does the same for entities that exist only in presence, since a page needs room for them too.
func (s *State) limitPresence(w *write) {
	most, n := w.limits.rules.MaxEntities, creations(&w.Presence)
	if most == 0 || n == 0 || s.doc.Len()+len(s.makers)+n <= most {
		return
	}
	index := s.doc.indexEntities()
	var others, own map[string]bool // made when they are first needed
	excess := func(p protocol.ComponentPatch) bool {
		entity := groupOf(string(p.Key))
		if p.Exists != protocol.Creates || isSingleton(p.Key) || index.parts[entity] > 0 || s.makers[string(p.Key)] != nil {
			return false
		}
		if own == nil {
			others, own = map[string]bool{}, map[string]bool{}
			for key, maker := range s.makers {
				if e := groupOf(key); index.parts[e] == 0 && maker == w.by.client {
					own[e] = true
				} else if index.parts[e] == 0 {
					others[e] = true
				}
			}
		}
		if own[entity] || len(own) < ownPresence || index.alive+len(others)+len(own) < most {
			own[entity] = true
			return false
		}
		w.found = append(w.found, tooMany(p.Key, most))
		return w.mends()
	}
	omit(&w.Presence, excess)
}
