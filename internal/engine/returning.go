package engine

import (
	"slices"

	"github.com/weftsync/weft/room/protocol"
)

// returning is what a room knows of a page since it has reconnected. Until its next patch, the page
// ignores what it is sent about the fields that it changed offline, and that patch may have the same
// edits once more. Members are replaced, never changed in place, because a checkpoint may share them.
type returning struct {
	resync   *Resync  // set while it owes the answer to a resync
	owed     []string // the keys that it is sent whole after its next patch, in order
	owedAll  bool     // there were more keys than these, so it is sent the whole document
	void     []uint64 // hashes of the keys that are dropped from its next patch, in order
	predates bool     // it was last here before the room was erased
	stale    bool     // it came back with stale deltas
	// replaced has the keys that it has created or deleted offline, while it is owed any; see
	// [State.remind]. No checkpoint has it.
	replaced map[string]bool
}

// maxOwed limits [returning.owed], in bytes.
const maxOwed = 16 << 10

// owe has the components that a patch names, or all, sent whole after the page's next patch.
func (r *returning) owe(patch protocol.ComponentPatches, all bool) {
	keys, size := slices.Clone(r.owed), 0
	for _, p := range patch {
		keys = append(keys, string(p.Key))
	}
	slices.Sort(keys)
	r.owed = slices.DeleteFunc(slices.Compact(keys), func(key string) bool {
		size += len(key)
		return size > maxOwed
	})
	r.owedAll = r.owedAll || all || size > maxOwed
}

// replacedKeys returns the keys that a list creates or deletes.
func replacedKeys(l *protocol.List) (keys map[string]bool) {
	for _, p := range entries(l) {
		if p.Exists != protocol.Updates {
			keys = with(keys, p.Key)
		}
	}
	return keys
}

// askOwed has the page sent what it is owed. Its patch shows that it is done with its offline edits; the
// answer to a resync shows nothing of the kind.
func (s *State) askOwed(w *write) {
	back := &w.by.back
	if len(back.owed) == 0 && !back.owedAll || answersResync(w.Message) {
		return
	}
	corrected := keySet(&w.Correct)
	if w.origin == fromReader {
		corrected = keySet(&protocol.List{Patches: slices.Concat(w.Correct.Patches, w.Document.Patches)})
	}
	var whole protocol.ComponentPatches
	for _, key := range back.owed {
		if !corrected[key] {
			whole = append(whole, protocol.ComponentPatch{Key: []byte(key)})
		}
	}
	if whole != nil || len(back.owed) == 0 { // a page sends all its offline edits again, or none of them
		w.askWhole(whole)
		w.CorrectAll = w.CorrectAll || back.owedAll
	}
	back.owed, back.owedAll, back.replaced = nil, false, nil
}

// askWhole has components sent whole to the writer, after the answer to its message.
func (w *write) askWhole(keys protocol.ComponentPatches) {
	if keys != nil {
		w.Correct.Patches = append(w.Correct.Patches, keys)
	}
}

// noteUpdated finds the components that the page has updated offline, and that have been created again
// meanwhile. The page must get them as updates. It takes its own fields out of what it receives, and
// would reset them if the rest were a whole component. Those that may need migrating follow whole.
func (s *State) noteUpdated(w *write) {
	var versioned protocol.ComponentPatches
	for _, p := range entries(&w.Document) {
		c := s.doc.liveComponent(p.Key)
		if c == nil || p.Exists != protocol.Updates || !(float64(s.doc.writtenAt(c, existsTrue.Name)) > w.since) {
			continue
		}
		if w.updated = with(w.updated, p.Key); !s.doc.valueIn(c, []byte(versionName)).isZero() {
			versioned = append(versioned, *p)
		}
	}
	w.by.back.owe(versioned, false)
}

// dropErased leaves out what may be from before an erasure. That is everything if the page was last here
// before it. Another page may have no timestamp yet, or may have lost its socket while it was being
// corrected: if it writes erased components, it loses those and the erased singletons.
func (s *State) dropErased(w *write) {
	back := &w.by.back
	back.void = nil
	if !back.predates && !s.doc.writesErased(&w.Document) {
		return
	}
	dropped := takeOut(&w.Document, func(key []byte) bool { return back.predates || s.doc.erased(s.doc.known(key)) })
	if dropped == nil {
		return
	}
	for _, p := range dropped[:min(len(dropped), maxOwn)] {
		back.void = append(back.void, hashOf(p.Key, nil))
	}
	slices.Sort(back.void)
	w.askWhole(dropped)
}

// dropVoid leaves out of a patch what [State.dropErased] left out of the reconnect before it. A page from
// before the erasure also has edits that it had yet to send, and can undo. So a patch of its that writes
// an erased component is dropped whole.
func (s *State) dropVoid(w *write) {
	back, void := &w.by.back, w.by.back.void
	if void == nil && !back.predates {
		return
	}
	all := len(void) == maxOwn || back.predates && s.doc.writesErased(&w.Document)
	back.void = nil
	w.askWhole(takeOut(&w.Document, func(key []byte) bool {
		_, found := slices.BinarySearch(void, hashOf(key, nil))
		return found || all
	}))
}

// dropStale leaves out the deltas whose list has been cut so short that they would exceed maxUnnamed, as
// when a backend empties a buffer that a page is editing. Such a delta closes its session. But the page
// sends a refused patch again on every reconnect, merged with its later edits, so it would never get back
// in. A session that reconnects with stale deltas therefore has them dropped from then on.
func (s *State) dropStale(w *write) {
	back, l := &w.by.back, &w.Document
	switch {
	case w.origin == fromOffline:
		back.stale = false
	case !back.stale:
		return
	case w.by.excessBytes > mostAnswers:
		w.refusal = &closeAsksMuch
		return
	}
	if l.Deltas == 0 || len(l.Patches) != 1 { // a page merges its patches; of several, one could change the list for the next
		return
	}
	before := len(w.dropped)
	for _, p := range entries(l) {
		c := s.doc.liveComponent(p.Key)
		if c == nil || p.Exists != protocol.Updates {
			continue
		}
		var fields []protocol.Field
		p.Fields = slices.DeleteFunc(p.Fields, func(f protocol.Field) bool {
			stale := f.IsDelta && !s.doc.valueIn(c, f.Name).takes(&f.Delta, maxUnnamed)
			if stale {
				fields = append(fields, f)
			}
			return stale
		})
		w.dropped = appendUpdate(w.dropped, p.Key, fields)
	}
	if len(w.dropped) > before {
		back.stale, l.Raw = true, encodePatches(l.Patches)
	}
}
