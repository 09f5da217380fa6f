package engine

import (
	"iter"
	"slices"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/output"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/wire"
)

// presence is the cursors, selections and other ephemeral state of a room's clients.
//
// Presence belongs to a client, not a session, and is removed when the client's last session
// leaves. A key announced by only one of several sessions is removed with that session. A key
// belongs to the client that created it until that client deletes it or leaves; patches to it from
// other clients are ignored, and their senders are told its actual state.
type presence struct {
	clients        []*client              // the clients that have presence, in order of first announcement
	owners         map[string]*client     // by key; singletons have no owner
	ownersByEntity map[string][]ownedKeys // the owners, by entity
	size           int                    // in bytes
	all            *output.Diff           // the presence of all clients, cached at the last join; nil if stale
}

// ownedKeys counts the keys that a client owns on an entity.
type ownedKeys struct {
	client *client
	keys   int
}

func (p *presence) own(key string, c *client) {
	p.disown(key)
	p.owners[key] = c
	p.count(patch.GroupOf(key), c, 1)
}

func (p *presence) disown(key string) {
	if c := p.owners[key]; c != nil {
		delete(p.owners, key)
		p.count(patch.GroupOf(key), c, -1)
	}
}

func (p *presence) count(entity string, c *client, keys int) {
	list := p.ownersByEntity[entity]
	if i := slices.IndexFunc(list, func(h ownedKeys) bool { return h.client == c }); i < 0 {
		list = append(list, ownedKeys{c, keys})
	} else if list[i].keys += keys; list[i].keys == 0 {
		list = slices.Delete(list, i, i+1)
	}
	if p.ownersByEntity[entity] = list; len(list) == 0 {
		delete(p.ownersByEntity, entity)
	}
}

// components returns the client's presence, including tombstones.
func (c *client) components() document.Components {
	if c.presence == nil {
		return nil
	}
	return c.presence.Components()
}

// addSession adds a session. From the second session on, the client tracks which session has announced which key.
func (c *client) addSession(x *session) {
	if len(c.sessions) > 0 {
		x.presenceKeys = map[string]bool{}
		if first := c.sessions[0]; first.presenceKeys == nil {
			first.presenceKeys = map[string]bool{}
			for component := range c.components().Live() {
				first.presenceKeys[component.Key] = true
			}
		}
	}
	c.sessions = append(c.sessions, x)
}

// open gives a client an empty presence, unless it has a presence already.
func (p *presence) open(c *client) {
	if c.presence == nil {
		c.presence, p.clients = document.NewPresence(), append(p.clients, c)
	}
}

// apply applies patches to a client's open presence. It returns false if a delta is rejected.
func (p *presence) apply(c *client, l *wire.List) bool {
	before := c.presence.Memory()
	ok := c.presence.Apply(l, 0)
	p.size += c.presence.Memory() - before
	return ok
}

// guaranteed returns a size that a client's open presence is certain to be allowed to reach.
func (p *presence) guaranteed(c *client, l *Limits) int {
	return min(l.MaxPresenceBytes, l.roomPresence()-p.size+c.presence.Memory())
}

// noteOwners records which client and session have announced the keys in a list that has been applied.
func (p *presence) noteOwners(x *session, l *wire.List) {
	p.all = nil
	for _, entry := range patch.Entries(l) {
		switch c := x.client.presence.Lookup(entry.Key); {
		case c == nil:
		case c.IsLive():
			if p.owners[c.Key] == nil && !patch.IsSingleton(c.Key) {
				p.own(c.Key, x.client)
			}
			if x.presenceKeys != nil {
				x.presenceKeys[c.Key] = true
			}
		default:
			if p.owners[c.Key] == x.client {
				p.disown(c.Key)
			}
			for _, other := range x.client.sessions {
				delete(other.presenceKeys, c.Key)
			}
		}
	}
}

// remove removes the presence of a session that has left its client. It returns the deletions to broadcast.
func (p *presence) remove(x *session) (gone wire.ComponentPatches) {
	c := x.client
	if c.presence == nil {
		return nil
	}
	if p.all = nil; len(c.sessions) == 0 {
		p.clients = slices.DeleteFunc(p.clients, func(other *client) bool { return other == c })
		p.size -= c.presence.Memory()
		for component := range c.components().All() {
			if owner := p.owners[component.Key]; owner == nil || owner == c {
				p.disown(component.Key)
				gone = append(gone, patch.Deletion(component.Key))
			}
		}
		return gone
	}
	gone = p.withdraw(x, slices.Collect(x.PresenceKeys()))
	if len(c.sessions) == 1 {
		c.sessions[0].presenceKeys = nil
	}
	return gone
}

// withdraw takes keys from a session, and deletes the keys that no other session of its client has announced. It
// returns the deletions to broadcast.
func (p *presence) withdraw(x *session, keys []string) (gone wire.ComponentPatches) {
	for _, key := range keys {
		delete(x.presenceKeys, key)
		if !slices.ContainsFunc(x.client.sessions, func(other *session) bool { return other.presenceKeys[key] }) {
			p.disown(key)
			gone = append(gone, patch.Deletion(key))
		}
	}
	if gone != nil {
		p.all = nil
		p.apply(x.client, patch.ListOf(gone))
	}
	return gone
}

// broadcastPresence sends the room's own changes of a session's presence, if there are any. Unlike other presence, they must not be
// delayed or dropped, so the frame is not built by wire.Broadcast.
func (s *State) broadcastPresence(x *session, changes wire.ComponentPatches, except string) {
	if changes != nil {
		text := patch.Encode(patch.ListOf(changes).Patches)
		b := append(wire.BeginPatch(x.client.quoted, len(text)), `,"ephemeralPatches":`...)
		s.out.Broadcast(except, wire.Seal(append(append(b, text...), '}')))
	}
}

// foreign returns the other clients' components that l tries to change, without duplicates.
func (p *presence) foreign(c *client, l *wire.List) (list document.Parts) {
	var seen map[*document.Component]bool
	for _, entry := range patch.Entries(l) {
		owner := p.owners[string(entry.Key)]
		if owner == nil || owner == c {
			continue
		}
		if actual := owner.presence.Live(entry.Key); actual != nil && !seen[actual] {
			if seen == nil {
				seen = map[*document.Component]bool{}
			}
			seen[actual] = true
			list = append(list, actual)
		}
	}
	return list
}

// dropForeign removes the changes to other clients' keys from l.
func (p *presence) dropForeign(c *client, l *wire.List) {
	foreign := func(entry wire.ComponentPatch) bool {
		owner := p.owners[string(entry.Key)]
		return owner != nil && owner != c
	}
	if slices.ContainsFunc(l.Patches, func(entries wire.ComponentPatches) bool { return slices.ContainsFunc(entries, foreign) }) {
		patch.Omit(l, foreign)
	}
}

// ofOthers returns the message that gives a client the presence of all other clients, or
// nil if there is none. It is built once and shared by all clients with no presence of their own.
// If two clients announced the same singleton, the later client wins.
func (p *presence) ofOthers(to *client) *output.Diff {
	if to.presence == nil && p.all != nil {
		return p.all
	}
	var shown document.Parts
	seen := map[string]bool{} // the keys without an owner, which several clients may have
	for _, c := range slices.Backward(p.clients) {
		if c == to {
			continue
		}
		for component := range c.components().All() {
			switch owner := p.owners[component.Key]; {
			case owner == c:
				shown = append(shown, component)
			case owner == nil && !seen[component.Key]:
				shown, seen[component.Key] = append(shown, component), true
			}
		}
	}
	if shown == nil {
		return nil
	}
	d := p.diff(shown)
	if to.presence == nil {
		p.all = d
	}
	return d
}

// diff returns a message with the given components of the clients' presence.
func (p *presence) diff(components document.Parts) *output.Diff {
	d := output.Presence(components)
	if !output.IsSmall(d) {
		for _, c := range p.clients {
			c.presence.Freeze()
		}
	}
	return d
}

// presenceKeys is the room's presence as [policy.PresenceKeys], for a session's write.
type presenceKeys struct{ writer *session }

func (k presenceKeys) Len() int            { return len(k.writer.room.presence.owners) }
func (k presenceKeys) Has(key []byte) bool { return k.writer.room.presence.owners[string(key)] != nil }

func (k presenceKeys) All() iter.Seq2[string, bool] {
	return func(yield func(string, bool) bool) {
		for key, owner := range k.writer.room.presence.owners {
			if !yield(key, owner == k.writer.client) {
				return
			}
		}
	}
}
