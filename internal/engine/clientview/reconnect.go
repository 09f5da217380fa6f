package clientview

import (
	"maps"
	"slices"
	"strings"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/value"
	"github.com/weftsync/weft/internal/wire"
)

// pending is the corrections that wait for a client's first patch after a reconnect. Until that patch, the client
// ignores all values for the fields that it changed offline, and the patch may have the same edits once more.
type pending struct {
	keys []string // of the components to send whole, sorted; never changed in place, because a checkpoint may share it
	all  bool     // there were too many keys, so the client is sent the whole document

	// No checkpoint has these.
	offline  map[string]bool // the keys of the offline edits
	ignored  map[uint64]bool // the hashes of the fields that those edits update
	replaced map[string]bool // the keys that no update can correct, as when the client created or deleted them
	relinked map[string]bool // the entities to which the client may have lost its links
	flushed  map[string]bool // relinked as it was before the first patch, which may overtake the answer to a resync
}

// maxPending limits [pending.keys], in bytes.
const maxPending = 16 << 10

// maxIgnored bounds [pending.ignored].
const maxIgnored = 1 << 14

func (p *pending) isEmpty() bool { return len(p.keys) == 0 && !p.all }

// updatesSingleton reports whether a key is a singleton that the client has updated offline. Sent whole, the singleton would
// lose the ignored fields in the client's stored copy, and lose nothing on its screen.
func (p *pending) updatesSingleton(key string) bool {
	return patch.IsSingleton(key) && p.offline[key] && !p.replaced[key]
}

// add adds the components that the entries name, or all components.
func (p *pending) add(entries wire.ComponentPatches, all bool) {
	keys, size := slices.Clone(p.keys), 0
	for _, entry := range entries {
		keys = append(keys, string(entry.Key))
	}
	slices.Sort(keys)
	p.keys = slices.DeleteFunc(slices.Compact(keys), func(key string) bool {
		size += len(key)
		return size > maxPending
	})
	p.all = p.all || all || size > maxPending
}

// flushInto adds the pending corrections to those of a patch. A patch shows that the client has stopped ignoring its
// offline edits. An answer to a resync does not show that.
func (p *pending) flushInto(d *document.Document, w *patch.Write) {
	if p.isEmpty() && p.offline == nil || patch.AnswersResync(w.Message) {
		return
	}
	w.CorrectFields = append(w.CorrectFields, d.LinksTo(p.relinked, d.Timestamp())...)
	corrected := patch.Keys(&w.Correct)
	if w.From(patch.Reader) {
		corrected = patch.Keys(&wire.List{Patches: slices.Concat(w.Correct.Patches, w.Document.Patches)})
	}
	var whole wire.ComponentPatches
	for _, key := range p.keys {
		if !corrected[key] {
			whole = append(whole, wire.ComponentPatch{Key: []byte(key)})
		}
	}
	if whole != nil || len(p.keys) == 0 { // otherwise the patch repeats all offline edits, and its own corrections cover them
		w.CorrectWhole(whole...)
		w.CorrectAll = w.CorrectAll || p.all
	}
	*p = pending{flushed: p.relinked}
}

// noteOffline notes the edits of a reconnect, including those that its node has left out already.
// A creation may be the undo of a deletion that the client never sent.
func (p *pending) noteOffline(l *wire.List) {
	if p.offline, p.ignored, p.replaced, p.relinked = patch.Keys(l), nil, nil, nil; p.offline != nil {
		p.ignored = map[uint64]bool{}
	}
	for _, entry := range patch.Entries(l) {
		if len(entry.Fields) == 0 || slices.ContainsFunc(entry.Fields, patch.IsExists) || len(p.ignored)+len(entry.Fields) > maxIgnored {
			p.replaced = patch.With(p.replaced, entry.Key)
		} else {
			for _, f := range entry.Fields {
				p.ignored[patch.Hash(entry.Key, f.Name)] = true
			}
		}
		if entry.Exists == wire.Creates {
			p.relinked = patch.WithEntity(p.relinked, string(entry.Key))
		}
	}
}

// relink has the links to some entities sent again later, if the client may still ignore them.
func (p *pending) relink(entities map[string]bool) {
	if p.offline != nil && len(p.relinked) < maxTracked {
		for entity := range entities {
			p.relinked = patch.With(p.relinked, []byte(entity))
		}
	}
}

// deferCorrections has the corrections of a reconnect or of an answer sent again after the client's next patch.
func (v *View) deferCorrections(w *patch.Write) {
	d, entries := v.room.doc, append(slices.Concat(w.Correct.Patches...), w.CorrectFields...)
	if w.ReadOnly {
		entries = append(entries, slices.Concat(w.Document.Patches...)...)
	}
	if w.From(patch.Answer) {
		entries = slices.DeleteFunc(entries, func(p wire.ComponentPatch) bool { return !v.pending.offline[string(p.Key)] })
	}
	v.pending.add(entries, w.CorrectAll)
	for _, p := range entries {
		c := d.Live(p.Key)
		unset := func(f wire.Field) bool { return !patch.IsVersion(f) && d.Value(c, f.Name).IsZero() }
		if v.pending.offline[string(p.Key)] && (c == nil || slices.ContainsFunc(p.Fields, unset)) {
			v.pending.replaced = patch.With(v.pending.replaced, p.Key)
		}
	}
}

// deferAnswered has the whole components that correct an answer sent again later, if they have offline edits. Until then, a
// component that the client has only updated is sent as an update, or the client would reset the fields that it ignores.
func (p *pending) deferAnswered(parts document.Parts) {
	var later wire.ComponentPatches
	for i, c := range parts {
		if !p.offline[c.Key] || !c.IsWhole() {
			continue
		}
		if later = append(later, wire.ComponentPatch{Key: []byte(c.Key)}); !p.replaced[c.Key] {
			parts[i], p.replaced = c.AsUpdate(), patch.With(p.replaced, []byte(c.Key))
		}
	}
	p.add(later, false)
}

// reminder returns the pending corrections for an idle client, and the entities whose links it needs. The client has
// most likely stopped ignoring its offline edits by now, but a hidden tab has not. So the corrections stay pending. Of a
// component that a writer has only updated, it is sent the updated fields: in a whole component, it would reset the fields
// that it ignores, and could store that.
func (v *View) reminder() (parts document.Parts, whole map[string]bool) {
	whole = maps.Clone(v.pending.relinked)
	add := func(c *document.Component) {
		if !v.session.MayWrite() || !v.pending.offline[c.Key] || v.pending.replaced[c.Key] || v.room.needsMigration(c) {
			parts, whole = append(parts, c), patch.WithEntity(whole, c.Key)
			return
		}
		part := document.NewPart(c.Key)
		for f := range c.Values() {
			if v.pending.ignored[patch.Hash([]byte(c.Key), []byte(f.Name))] {
				part.AddToPart(f)
			}
		}
		parts = append(parts, part)
	}
	for _, key := range v.pending.keys {
		switch c := v.room.doc.Live([]byte(key)); {
		case c == nil && !v.withhold(key):
			parts = append(parts, document.Missing(key))
		case c != nil && !v.pending.all:
			add(c)
		}
	}
	if v.pending.all {
		for c := range v.room.doc.Components().Live() {
			add(c)
		}
	}
	return parts, whole
}

// findRecreated finds the components that the client has updated offline, and that were created again meanwhile. The
// client must get them as updates: it removes its own fields from an incoming entry, and would reset those fields if
// the rest were a whole component. A component that may need migrating follows whole after the next patch, and so does
// a singleton, whose edit a client that has stored its deletion forgets.
func (v *View) findRecreated(w *patch.Write) {
	var recreated wire.ComponentPatches
	for _, p := range patch.Entries(&w.Document) {
		c := v.room.doc.Live(p.Key)
		if c == nil && patch.IsSingleton(p.Key) && !v.pending.replaced[string(p.Key)] { // the client's own update creates it again
			v.room.asUpdates = patch.With(v.room.asUpdates, p.Key)
			if dead := v.room.doc.Get(p.Key); dead != nil && !dead.WrittenAfter(int64(w.Since)) { // the client has stored the deletion
				v.pending.replaced = patch.With(v.pending.replaced, p.Key)
			}
		}
		if c == nil || p.Exists != wire.Updates || !(float64(v.room.doc.WrittenAt(c, patch.ExistsTrue.Name)) > w.Since) {
			continue
		}
		if v.room.asUpdates = patch.With(v.room.asUpdates, p.Key); v.room.isForPages(c) || patch.IsSingleton(p.Key) {
			recreated = append(recreated, *p)
		}
	}
	v.pending.add(recreated, false)
}

// MissingParents returns null for each parent that a component lacks, if the diff sends that component as an update. An update
// removes no field, and the client's old parent could close a cycle.
func (v *View) MissingParents() document.Parts {
	if v == nil || v.room.Rules == nil || v.room.Old.MixesWorkarounds() {
		return nil
	}
	var entries wire.ComponentPatches
	for _, key := range patch.SortedKeys(v.room.asUpdates) {
		c := v.room.doc.Live([]byte(key))
		for i := range v.room.Rules.Trees {
			if names := v.room.Rules.Trees[i].Quoted(); c != nil && strings.HasSuffix(key, names.Suffix) && v.room.doc.Value(c, names.Parent).IsZero() {
				entries = patch.AppendUpdate(entries, []byte(key), []wire.Field{{Name: names.Parent, Value: []byte("null")}})
			}
		}
	}
	return document.NamedFields(v.room.doc, entries)
}

// dropStaleDeltas leaves out the deltas whose list has been cut so short that they would exceed [value.MaxUnwritten],
// as when a backend empties a buffer that a client is editing. It reports whether there were any. Such a delta normally
// closes its session. But the client sends a refused patch again on every reconnect, merged with its later edits, so
// it would never get back in. A session that reconnects with stale deltas therefore has them dropped from then on.
func dropStaleDeltas(d *document.Document, w *patch.Write) (dropped bool) {
	l := &w.Document
	if l.Deltas == 0 || len(l.Patches) != 1 { // the client merges its patches; with several, each could change the list for the next
		return false
	}
	before := len(w.CorrectFields)
	for _, p := range patch.Entries(l) {
		c := d.Live(p.Key)
		if c == nil || p.Exists != wire.Updates {
			continue
		}
		var fields []wire.Field
		p.Fields = slices.DeleteFunc(p.Fields, func(f wire.Field) bool {
			stale := f.Delta != nil && !d.Value(c, f.Name).Accepts(f.Delta, value.MaxUnwritten)
			if stale {
				fields = append(fields, f)
			}
			return stale
		})
		w.CorrectFields = patch.AppendUpdate(w.CorrectFields, p.Key, fields)
	}
	if dropped = len(w.CorrectFields) > before; dropped {
		patch.Reencode(l)
	}
	return dropped
}
