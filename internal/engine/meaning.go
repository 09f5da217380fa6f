package engine

import (
	"bytes"
	"slices"

	"github.com/weftsync/weft/room/protocol"
)

// A page does not read a patch quite as a room does:
//
//   - It takes an entry with _exists: true for a whole component. It resets the fields that the entry
//     lacks, migrates the entry from its _version, and expands no delta in it.
//   - It takes any other entry for an update, and never migrates that.
//   - It ignores the deletion of a singleton, and goes on sending updates to it.
//   - It merges all that arrives between two frames, and an update then undoes a deletion.
//
// So patches are reworded, before they are applied, until they mean the same to both.

const versionName = `"_version"`

var existsTrue = protocol.Field{Name: []byte(existsName), Value: []byte("true")}

// singletonPrefix is how a singleton's key begins, as a canonical JSON string.
const singletonPrefix = `"SINGLETON/`

func isSingleton(key []byte) bool { return bytes.HasPrefix(key, []byte(singletonPrefix)) }

func isVersion(f protocol.Field) bool { return string(f.Name) == versionName }

func isDelta(f protocol.Field) bool { return f.IsDelta }

// keepSingletons rewords a write so that it deletes no singleton, and so that an update creates a
// singleton that is missing. A page may then be wrong about those singletons, and is sent them.
func (s *State) keepSingletons(w *write) {
	if w.cures {
		return // only a deletion removes a field
	}
	d, l, byPage := s.doc, &w.Document, w.origin != fromBackend
	var reworded protocol.ComponentPatches
	var created map[string]bool // by an earlier patch of the list
	deletes := false
	for _, p := range entries(l) {
		if !isSingleton(p.Key) {
			continue
		}
		c, was := d.known(p.Key), p.Exists
		missing := (c == nil || c.kind != live) && !created[string(p.Key)]
		switch {
		case was == protocol.Updates && missing && len(p.Fields) > 0:
			d.revive(p, c, byPage)
		case was != protocol.Deletes:
		case byPage && !missing && len(l.Patches) == 1 && c.size <= maxEcho:
			p.Exists, p.Fields = protocol.Creates, c.asFields() // undo does this, and the page has stored the tombstone
		default:
			deletes = true
		}
		if p.Exists == protocol.Creates {
			created = with(created, p.Key)
		}
		if p.Exists != was {
			reworded = append(reworded, protocol.ComponentPatch{Key: p.Key})
		}
	}
	if deletes {
		omit(l, func(p protocol.ComponentPatch) bool { return p.Exists == protocol.Deletes && isSingleton(p.Key) })
	} else if reworded != nil {
		l.Raw = encodePatches(l.Patches)
	}
	if w.origin&(fromEdit|fromOffline) != 0 {
		w.askWhole(reworded)
	}
}

func with(set map[string]bool, key []byte) map[string]bool {
	if set == nil {
		set = map[string]bool{}
	}
	set[string(key)] = true
	return set
}

// revive makes an update create its singleton. dead is its tombstone, or nil.
func (d *Document) revive(p *protocol.ComponentPatch, dead *component, byPage bool) {
	p.Exists, p.Fields = protocol.Creates, slices.DeleteFunc(p.Fields, isExists)
	if (dead == nil || d.erased(dead)) && byPage {
		return // the page has it from its initial state; with _exists, other pages would migrate it again
	}
	p.Fields = append(p.Fields, existsTrue)
	if v := d.valueIn(dead, []byte(versionName)); !v.isZero() && !slices.ContainsFunc(p.Fields, isVersion) {
		p.Fields = append(p.Fields, protocol.Field{Name: []byte(versionName), Value: v.appendJSON(nil)})
	}
}

// keepVersion leaves the version of was in a singleton's tombstone, for [Document.revive].
func (c *component) keepVersion(d *Document, was *component) {
	if v := d.valueIn(was, []byte(versionName)); isSingleton([]byte(c.key)) && !v.isZero() && v.raw != "null" {
		c.set(d, &protocol.Field{Name: []byte(versionName), Value: v.appendJSON(nil)}, noTimestamp)
	}
}

// known returns the component or tombstone with the given key, or nil.
func (d *Document) known(key []byte) *component {
	if at, known := d.index[string(key)]; known && d.at(at).kind != absent {
		return d.at(at)
	}
	return nil
}

// asFields returns the fields of an entry that creates the component.
func (c *component) asFields() []protocol.Field {
	list := []protocol.Field{existsTrue}
	for f := range c.valued() {
		list = append(list, protocol.Field{Name: []byte(f.name), Value: f.value.appendJSON(nil)})
	}
	return list
}

// asUpdates rewords a backend's write: an entry that creates only a part of an existing component
// becomes an update. Pages need a component whole nevertheless if the write sets its version, or creates
// it with a delta.
func (s *State) asUpdates(w *write) {
	l := &w.Document
	repeated := repeatedKeys(l)
	exists := map[string]bool{} // of the repeated keys, after the earlier patches of the list
	needed := map[string]bool{}
	reworded := false
	for _, p := range entries(l) {
		key, c := string(p.Key), s.doc.liveComponent(p.Key)
		alive, seen := exists[key]
		alive = alive || !seen && c != nil
		deltas := slices.ContainsFunc(p.Fields, isDelta)
		if p.Exists == protocol.Creates && alive && (deltas || repeated[key] || !s.doc.namesAll(p, c)) {
			p.Exists, p.Fields, reworded = protocol.Updates, slices.DeleteFunc(p.Fields, isExists), true
		}
		switch {
		case needed[key]:
		case p.Exists == protocol.Creates && deltas, p.Exists == protocol.Updates && slices.ContainsFunc(p.Fields, isVersion):
			needed[key], w.whole = true, append(w.whole, key)
		}
		if p.Exists != protocol.Updates && repeated[key] {
			exists[key] = p.Exists == protocol.Creates
		}
	}
	if reworded {
		l.Raw = encodePatches(l.Patches)
	}
}

// repeatedKeys says of the keys in l whether several patches name them.
func repeatedKeys(l *protocol.List) map[string]bool {
	if len(l.Patches) < 2 {
		return nil
	}
	repeated := map[string]bool{}
	for _, p := range entries(l) {
		_, seen := repeated[string(p.Key)]
		repeated[string(p.Key)] = seen
	}
	return repeated
}

// namesAll reports whether p names every field of c.
func (d *Document) namesAll(p *protocol.ComponentPatch, c *component) bool {
	n := 0
	for range c.valued() {
		n++
	}
	for _, f := range p.Fields {
		if !isExists(f) && !d.valueIn(c, f.Name).isZero() {
			n--
		}
	}
	return n == 0
}

// rewriteWhole counts all fields of the given components as written by the latest change, and returns
// the list with one more patch that has them.
func (d *Document) rewriteWhole(list []byte, keys []string) []byte {
	patch := []byte("{")
	for _, key := range keys {
		if d.liveComponent([]byte(key)) == nil {
			continue
		}
		c := d.writable(d.index[key], true, nil, d.timestamp)
		c.set(d, &existsTrue, d.timestamp)
		for i := range c.len() {
			c.change(d, i, d.timestamp).timestamp = d.timestamp
		}
		patch = c.appendWhole(comma(patch, len(patch) == 1))
	}
	if len(patch) == 1 {
		return list
	}
	return slices.Concat(list[:len(list)-1], []byte(","), patch, []byte("}]"))
}

// omitDeadUpdates takes the updates to deleted components out of a list that has been applied.
func (d *Document) omitDeadUpdates(l *protocol.List) {
	omit(l, func(p protocol.ComponentPatch) bool {
		c := d.known(p.Key)
		return p.Exists == protocol.Updates && c != nil && c.kind == tombstone
	})
}

// writtenAt returns the timestamp of a field, or noTimestamp.
func (d *Document) writtenAt(c *component, name []byte) int64 {
	if i := c.find(d, name); i >= 0 {
		return c.field(i).timestamp
	}
	return noTimestamp
}
