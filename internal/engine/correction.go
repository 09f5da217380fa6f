package engine

import (
	"maps"
	"slices"
	"strings"

	"github.com/weftsync/weft/room/protocol"
)

// A correction is the actual state of what a page has changed in vain. The package's documentation says
// when it is sent. Deletions may have to wait; see withhold.go. A write to another client's presence is
// corrected too, whatever the session's permission.

const (
	// plainAnswer is the allowance for a correction, as a multiple of the size of the patches that
	// prompted it.
	plainAnswer = 64
	// A session that exceeds its allowance by longAnswers bytes gets only the fields it names, not
	// whole components. Beyond mostAnswers it must reconnect to get further corrections.
	longAnswers, mostAnswers = 1 << 20, 4 << 20
)

// closeAsksMuch is sent before the ack, so the client retransmits its message and gets the
// correction then.
var closeAsksMuch = protocol.Close{Code: protocol.CodeTryLater, Reason: "too much of the document was requested"}

// mayAsk reports whether a session may still be sent the corrections that its write calls for, and closes
// the session if not.
func (s *State) mayAsk(w *write) bool {
	asks := len(w.Correct.Patches) > 0 || w.dropped != nil || w.reads && len(w.Document.Patches) > 0
	if asks && w.by.excessBytes > mostAnswers {
		s.close(w.id, closeAsksMuch)
		return false
	}
	return true
}

// correct sends the corrections that a write calls for.
func (s *State) correct(w *write) {
	if w.reads && len(w.Document.Patches) > 0 {
		s.sendNamed(w, &w.Document, nil, w.size)
	}
	if len(w.Correct.Patches) > 0 || w.dropped != nil {
		s.sendNamed(w, &w.Correct, w.dropped, max(len(w.Correct.Raw), w.size))
	}
}

// sendNamed corrects the components that l names, and some fields of others. size is that of the patches that
// have prompted it. A whole component would reset another of its fields that the page has in flight.
func (s *State) sendNamed(w *write, l *protocol.List, fields protocol.ComponentPatches, size int) {
	var deleted map[string]bool // the entities that the page may have lost
	for _, p := range entries(l) {
		if (len(p.Fields) == 0 || slices.ContainsFunc(p.Fields, isExists)) && p.Exists != protocol.Creates && s.doc.liveComponent(p.Key) != nil {
			deleted = withEntity(deleted, string(p.Key))
		}
	}
	x := w.by
	list := s.doc.named(l, x.excessBytes <= longAnswers)
	if fields != nil {
		whole := keySet(l)
		list = append(list, s.doc.fieldsOf(slices.DeleteFunc(slices.Clone(fields), func(p protocol.ComponentPatch) bool { return whole[string(p.Key)] }))...)
	}
	for i, part := range list {
		if c := s.doc.liveComponent([]byte(part.key)); s.doc.outdated(c, w.limits) {
			list[i] = c
		}
	}
	list = slices.DeleteFunc(list, func(c *component) bool { return c.kind != live && s.withhold(x, c.key) })
	if len(list) > 0 {
		x.excessBytes = max(0, x.excessBytes+s.sendCorrection(w, list, deleted)-plainAnswer*size)
	}
}

// outdated reports whether the rules know that c, which may be nil, is of an older version. A page migrates
// only a whole component, and would show the old values of an update as they are.
func (d *Document) outdated(c *component, l *Limits) bool {
	if c == nil || l.rules == nil || len(l.rules.Latest) == 0 {
		return false
	}
	latest, migrates := l.rules.Latest[c.key[strings.IndexByte(c.key, '/')+1:]]
	return migrates && d.valueIn(c, []byte(versionName)).raw != latest
}

// fieldsOf returns only the fields that a patch names. Where the document has no value, that of the patch
// stands in. If that is nil too, only the whole component makes a page forget the field.
func (d *Document) fieldsOf(patch protocol.ComponentPatches) []*component {
	list := d.named(listOf(patch), false)
	parts := make(map[string]*component, len(list))
	for _, c := range list {
		parts[c.key] = c
	}
	for _, p := range patch {
		c, part := d.liveComponent(p.Key), parts[string(p.Key)]
		for _, f := range p.Fields {
			switch {
			case c == nil || part.epoch != 0 || !d.valueIn(c, f.Name).isZero():
			case f.Value == nil || f.IsDelta:
				*part = *c
			default:
				stand := field{name: string(f.Name), value: value{raw: string(f.Value)}}
				part.fields, part.size = append(part.fields, stand), part.size+uint32(stand.size())
			}
		}
	}
	return list
}

// sendCorrection sends a writer components or parts of them, missing ones as deleted, and with them the
// links to some entities. It returns their size.
func (s *State) sendCorrection(w *write, list []*component, entities map[string]bool) (size int) {
	unbound := s.doc.unboundIn(list, w.limits.follows())
	if links := s.doc.linksTo(entities, s.doc.timestamp); links != nil {
		list = append(append(list, nil), s.doc.named(listOf(links), false)...)
	}
	if unbound != nil {
		list = append(append(list, nil), unbound...)
	}
	for _, c := range list {
		if c != nil && c.kind == live && c.epoch != 0 && w.buffers() {
			s.noteWhole(c.key)
		}
	}
	d := newCorrection(list, s.doc.timestamp)
	atOnce := d.Size() <= smallDocument
	if !atOnce {
		s.doc.epoch++ // the diff's data must not be changed in place
	}
	s.sendDiff(w.id, d, atOnce)
	if w.by.grant.Permission == ReadWrite {
		w.by.sight.tell(list, w.now)
	}
	return d.Size()
}

// tellPages sends a correction to all pages but one, and returns its size. To a change stream, it would
// look like a change.
func (s *State) tellPages(except string, list []*component, now int64) (size int) {
	frame := newCorrection(list, s.doc.timestamp).Frame()
	if s.hidden == 0 {
		s.broadcast(except, frame)
	}
	for _, id := range slices.Sorted(maps.Keys(s.sessions)) {
		if id == except || IsHidden(id) {
			continue
		}
		if s.sessions[id].sight.tell(list, now); s.hidden > 0 {
			s.send(id, frame)
		}
	}
	return frame.Len()
}

// sendSequel sends what follows the answer to a message: the whole document if it asks for that, the
// deletions that are now due, and the presence of others that it has tried to change.
func (s *State) sendSequel(w *write, ignored []*component, due protocol.ComponentPatches) {
	id, x := w.id, w.by
	if w.CorrectAll && w.Kind == protocol.Patch { // a client ignores it after a reconnect
		s.sendAll(id, x, w.now)
	}
	if due != nil {
		s.sendNamed(w, listOf(due), nil, 0)
	}
	if ignored == nil {
		return
	}
	if x.excessBytes > mostAnswers {
		s.close(id, closeAsksMuch) // it gets all presence when it joins again
		return
	}
	d := s.presenceDiff(ignored)
	x.excessBytes = max(0, x.excessBytes+d.Size()-plainAnswer*len(w.Presence.Raw))
	s.sendDiff(id, d, d.Size() <= smallDocument)
}

// named returns the components that l names, without duplicates. Unless whole is set, a live
// component includes only the named fields. If _exists is among them, the client has created or
// deleted the component, so all fields are included.
func (d *Document) named(l *protocol.List, whole bool) (list []*component) {
	parts := map[string]*component{}
	type place struct { // avoids copying text: a key may be long and have many fields
		in   *component
		name string
	}
	seen := map[place]bool{}
	for _, p := range entries(l) {
		c := &component{key: string(p.Key)}
		if at, known := d.index[c.key]; known {
			c = d.at(at)
		}
		part := parts[c.key]
		if part == nil {
			part = &component{key: c.key, kind: c.kind}
			parts[c.key] = part
			list = append(list, part)
		}
		if whole || c.kind != live || slices.ContainsFunc(p.Fields, isExists) {
			*part = *c
		}
		if part.epoch != 0 { // already the whole component
			continue
		}
		for k := range p.Fields {
			at := c.find(d, p.Fields[k].Name)
			if at < 0 || seen[place{part, c.field(at).name}] {
				continue
			}
			f := c.field(at)
			seen[place{part, f.name}] = true
			part.fields = append(part.fields, *f)
			part.size += uint32(f.size())
		}
	}
	return list
}

func isExists(f protocol.Field) bool { return string(f.Name) == existsName }
