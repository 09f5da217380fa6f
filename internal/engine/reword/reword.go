// Package reword changes the patches of a write before they are applied. It knows no session and no role.
//
// A client does not read a patch quite as the document does:
//
//   - It takes an entry with _exists: true for a whole component. It resets the fields that the entry
//     lacks, migrates the entry from its _version, and expands no delta in it.
//   - It takes any other entry for an update, and never migrates that.
//   - It ignores the deletion of a singleton, and goes on sending updates to it.
//
// So patches are reworded until they mean the same to both. The result is stored and
// broadcast, so unlike the workarounds of package clientview, rewording cannot differ between sessions.
package reword

import (
	"slices"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/engine/value"
	"github.com/weftsync/weft/internal/wire"
)

// maxCopied limits the bytes of a stored component or value that are copied into a client's write.
const maxCopied = 64 << 10

// Quota reports whether some stored bytes may be copied into the write, and counts them if so. Everyone is sent the
// result, so it must be called for every copy.
type Quota func(size int) bool

// KeepSingletons rewords a write so that it deletes no singleton, and so that an update creates a singleton that is
// missing. The writer may then show those singletons wrongly, so it is sent them.
func KeepSingletons(d *document.Document, w *patch.Write, mayCopy Quota) {
	l, byClient := &w.Document, !w.From(patch.Backend)
	var reworded wire.ComponentPatches
	var created map[string]bool // by an earlier patch of the list
	deletes := false
	for _, p := range patch.Entries(l) {
		if !patch.IsSingleton(p.Key) {
			continue
		}
		c, was := d.Get(p.Key), p.Exists
		missing := (c == nil || !c.IsLive()) && !created[string(p.Key)]
		switch {
		case was == wire.Updates && missing && len(p.Fields) > 0:
			createSingleton(d, p, c, byClient)
		case was != wire.Deletes:
		case byClient && !missing && len(l.Patches) == 1 && c.FieldsSize() <= maxCopied:
			if !mayCopy(c.TextSize()) {
				deletes = true
				reworded = append(reworded, wire.ComponentPatch{Key: p.Key})
				continue
			}
			p.Exists, p.Fields = wire.Creates, c.AsFields() // a client's undo deletes singletons, and stores the tombstone
		default:
			deletes = true
		}
		if p.Exists == wire.Creates {
			created = patch.With(created, p.Key)
		}
		if p.Exists != was {
			reworded = append(reworded, wire.ComponentPatch{Key: p.Key})
		}
	}
	if deletes {
		patch.Omit(l, func(p wire.ComponentPatch) bool { return p.Exists == wire.Deletes && patch.IsSingleton(p.Key) })
	} else if reworded != nil {
		patch.Reencode(l)
	}
	if w.From(patch.OwnEdit) {
		w.CorrectWhole(reworded...)
	}
}

// createSingleton makes an update create its singleton. dead is the singleton's tombstone, or nil.
func createSingleton(d *document.Document, p *wire.ComponentPatch, dead *document.Component, byClient bool) {
	p.Exists, p.Fields = wire.Creates, slices.DeleteFunc(p.Fields, patch.IsExists)
	if (dead == nil || d.IsErased(dead)) && byClient {
		return // clients have the singleton from their initial state, and would migrate it again if it had _exists
	}
	p.Fields = append(p.Fields, patch.ExistsTrue)
	if v := d.Value(dead, []byte(patch.VersionName)); !v.IsZero() && !slices.ContainsFunc(p.Fields, patch.IsVersion) {
		p.Fields = append(p.Fields, wire.Field{Name: []byte(patch.VersionName), Value: v.AppendJSON(nil)})
	}
}

// PartsAsUpdates rewords a backend's write: an entry that creates only a part of an existing component becomes an
// update. Clients still need the whole component if the write sets its version, or creates it with a delta.
func PartsAsUpdates(d *document.Document, w *patch.Write) {
	l := &w.Document
	repeated := repeatedKeys(l)
	exists := map[string]bool{} // of the repeated keys, after the earlier patches of the list
	needed := map[string]bool{}
	reworded := false
	for _, p := range patch.Entries(l) {
		key, c := string(p.Key), d.Live(p.Key)
		alive, seen := exists[key]
		alive = alive || !seen && c != nil
		deltas := slices.ContainsFunc(p.Fields, patch.IsDelta)
		if p.Exists == wire.Creates && alive && (deltas || repeated[key] || !document.NamesAllFields(d, p, c)) {
			p.Exists, p.Fields, reworded = wire.Updates, slices.DeleteFunc(p.Fields, patch.IsExists), true
		}
		switch {
		case needed[key]:
		case p.Exists == wire.Creates && deltas, p.Exists == wire.Updates && slices.ContainsFunc(p.Fields, patch.IsVersion):
			needed[key], w.ResendWhole = true, append(w.ResendWhole, key)
		}
		if p.Exists != wire.Updates && repeated[key] {
			exists[key] = p.Exists == wire.Creates
		}
	}
	if reworded {
		patch.Reencode(l)
	}
}

// ClientPartsAsUpdates is PartsAsUpdates for a client's write. The writer treats a reworded entry as the whole
// component, so it is sent the component. A short message must not send much to everyone, so other clients get an
// existing component whole only if it is small and its version changes.
func ClientPartsAsUpdates(d *document.Document, w *patch.Write, mayCopy Quota) {
	l := &w.Document
	repeated := repeatedKeys(l)
	var exists map[string]bool // of the repeated keys, after the earlier patches of the list
	var reworded wire.ComponentPatches
	filled := 0 // the bytes of the lists that deltas fill with zeros
	for _, p := range patch.Entries(l) {
		if p.Exists == wire.Updates {
			continue
		}
		c := d.Live(p.Key)
		alive, seen := exists[string(p.Key)]
		if alive = alive || !seen && c != nil; repeated[string(p.Key)] {
			exists = patch.With(exists, p.Key)
			exists[string(p.Key)] = p.Exists == wire.Creates
		}
		partial := alive && (repeated[string(p.Key)] || !document.NamesAllFields(d, p, c))
		if p.Exists == wire.Deletes || !partial && !slices.ContainsFunc(p.Fields, patch.IsDelta) {
			continue
		}
		size := 0 // of the whole component, besides the entry's own values
		for i := range p.Fields {
			if f := &p.Fields[i]; f.Delta != nil && !d.Value(c, f.Name).Accepts(f.Delta, value.FewUnwritten) {
				size += f.Delta.Len * len("0,")
			}
		}
		filled += size
		if c != nil {
			size += c.TextSize()
		}
		needsWhole := !alive || document.Migrates(d, c, p.Fields) && (c == nil || c.FieldsSize() <= maxCopied)
		if needsWhole && filled <= maxCopied && mayCopy(size) {
			w.ResendWhole = append(w.ResendWhole, string(p.Key))
		}
		if reworded = append(reworded, wire.ComponentPatch{Key: p.Key}); alive {
			p.Exists, p.Fields = wire.Updates, slices.DeleteFunc(p.Fields, patch.IsExists)
		}
	}
	if reworded != nil {
		slices.Sort(w.ResendWhole)
		w.ResendWhole = slices.Compact(w.ResendWhole)
		w.CorrectWhole(reworded...)
		patch.Reencode(l)
	}
}

// ExpandDeltasOnObjects replaces a delta by its result if the delta's list is stored as an object of indices. A client
// applies such a delta to the object's values, and the document to an empty list. The same goes for a missing list, for
// which a client has a default or a refused value.
//
// The list replaces the object, so the first expansion is not counted against the quota: the message that stored the
// object was as large. Without that, values would be lost.
func ExpandDeltasOnObjects(d *document.Document, l *wire.List, mayCopy Quota) {
	if l.Deltas == 0 {
		return
	}
	repeated, written, expanded := repeatedKeys(l), map[string]map[string][]byte{}, false
	var paid map[string]bool // the stored values of the repeated keys that have had that expansion
	for _, p := range patch.Entries(l) {
		earlier := written[string(p.Key)] // the values from the earlier patches of the list
		if repeated[string(p.Key)] && (earlier == nil || p.Exists == wire.Deletes) {
			earlier = map[string][]byte{}
			written[string(p.Key)] = earlier
		}
		for i := range p.Fields {
			f := &p.Fields[i]
			if f.Delta != nil {
				base := d.Value(d.Live(p.Key), f.Name)
				if text, ok := earlier[string(f.Name)]; ok {
					base = value.Of(string(text))
				} else if earlier != nil {
					field := slices.Concat(p.Key, f.Name)
					if paid[string(field)] && !mayCopy(base.Len()) { // an earlier patch has deleted the value
						base = value.Value{}
					}
					paid = patch.With(paid, field)
				}
				if base.IsZero() && p.Exists != wire.Deletes && d.Live(p.Key) != nil {
					base = value.Of("{}")
				}
				if list, ok := base.ApplyToObject(f.Delta); ok {
					*f, expanded = wire.Field{Name: f.Name, Value: list}, true
				}
			}
			if earlier != nil {
				earlier[string(f.Name)] = f.Value
			}
		}
	}
	if expanded {
		patch.Reencode(l)
	}
}

// repeatedKeys maps each key in l to whether several patches name it.
func repeatedKeys(l *wire.List) map[string]bool {
	if len(l.Patches) < 2 {
		return nil
	}
	repeated := map[string]bool{}
	for _, p := range patch.Entries(l) {
		_, seen := repeated[string(p.Key)]
		repeated[string(p.Key)] = seen
	}
	return repeated
}

// AdoptRefusedFields handles the fields that the client's own node has left out because their values break the
// rules. It moves them from the message's list of corrections to w.CorrectFields. Other clients would reset such a
// field if a whole component lacked it, so a whole component gets the document's value instead.
func AdoptRefusedFields(d *document.Document, w *patch.Write, mayCopy Quota) {
	refused := map[string][]wire.Field{}
	for _, p := range patch.Entries(&w.Correct) {
		if len(p.Fields) > 1 && string(p.Fields[0].Name) == string(rules.OnlyFields.Name) {
			w.CorrectFields = append(w.CorrectFields, wire.ComponentPatch{Key: p.Key, Fields: p.Fields[1:]})
			refused[string(p.Key)], p.Key = p.Fields[1:], nil
		}
	}
	if len(refused) == 0 {
		return
	}
	patch.Omit(&w.Correct, func(p wire.ComponentPatch) bool { return p.Key == nil })
	for _, p := range patch.Entries(&w.Document) {
		c, fields := d.Live(p.Key), refused[string(p.Key)]
		if c == nil || p.Exists != wire.Creates || fields == nil {
			continue
		}
		has := map[string]bool{}
		for _, f := range p.Fields {
			has[string(f.Name)] = true
		}
		for _, f := range fields {
			if v := d.Value(c, f.Name); !has[string(f.Name)] && !v.IsZero() && v.Len() <= maxCopied && mayCopy(len(f.Name)+v.Len()) {
				p.Fields = append(slices.Clip(p.Fields), wire.Field{Name: f.Name, Value: v.AppendJSON(nil)})
			}
		}
		delete(refused, string(p.Key))
	}
	patch.Reencode(&w.Document)
}
