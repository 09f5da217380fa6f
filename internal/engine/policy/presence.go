package policy

import (
	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/wire"
)

// keepPresenceApart leaves out presence that has a key of the document. Clients would show it as a change, which
// would bypass the roles. A schema refuses such presence earlier, but only for the components that it lists.
func (c *Checker) keepPresenceApart() {
	if c.rules.Roles == nil {
		return
	}
	inDocument := func(p wire.ComponentPatch) bool { return c.doc.Get(p.Key) != nil }
	found := false
	for _, p := range patch.Entries(c.verdict.Presence) {
		if inDocument(*p) {
			found = true
			c.report(rules.NewViolation(string(p.Key), "", rules.Place, "belongs in the document, not in presence"))
		}
	}
	if found && c.write.Sanitize {
		c.verdict.Presence = patch.Clone(c.verdict.Presence)
		patch.Omit(c.verdict.Presence, inDocument)
	}
}

// minOwnPresenceEntities is how many entities of its own a client may have in presence, however full the room is.
const minOwnPresenceEntities = 4

// limitPresence applies the limit on entities to those that exist only in presence, because they fill a client's world too.
func (c *Checker) limitPresence() {
	limit := c.rules.MaxEntities
	created := creations(c.verdict.Presence)
	if limit == 0 || created == 0 {
		return
	}
	if c.doc.Len()+c.write.Present.Len()+created <= limit { // even the components fit, so no entity need be counted
		return
	}
	index := c.doc.Entities()
	var present presenceEntities // listed when they are first needed
	isLeftOut := func(p wire.ComponentPatch) bool {
		entity := patch.GroupOf(string(p.Key))
		if p.Exists != wire.Creates || patch.IsSingleton(p.Key) {
			return false
		}
		if index.Components(entity) > 0 || c.write.Present.Has(p.Key) { // it adds no entity
			return false
		}
		if present.own == nil {
			present = listPresenceEntities(c.write.Present, index)
		}
		fits := index.Len()+len(present.others)+len(present.own) < limit
		if fits || present.own[entity] || len(present.own) < minOwnPresenceEntities {
			present.own[entity] = true
			return false
		}
		c.report(tooMany(p.Key, limit))
		return c.write.Sanitize
	}
	c.verdict.Presence = patch.Clone(c.verdict.Presence)
	patch.Omit(c.verdict.Presence, isLeftOut)
}

// presenceEntities is the entities that exist only in presence.
type presenceEntities struct {
	own    map[string]bool // those of the writer's client
	others map[string]bool // those of other clients
}

func listPresenceEntities(keys PresenceKeys, inDocument *document.EntityIndex) presenceEntities {
	present := presenceEntities{own: map[string]bool{}, others: map[string]bool{}}
	for key, isOwn := range keys.All() {
		switch entity := patch.GroupOf(key); {
		case inDocument.Components(entity) > 0:
		case isOwn:
			present.own[entity] = true
		default:
			present.others[entity] = true
		}
	}
	return present
}
