package engine

import (
	"slices"

	"github.com/weftsync/weft/room/protocol"
)

// A read-only session is sent a correction: the actual state of the components it tried to change.
// Its client has already applied the changes locally and would otherwise show them forever. The
// client ignores updates to a field until its own change is acknowledged, so the correction follows
// the ack.
//
// A client sends its offline changes twice: on reconnect, and then in an ordinary patch, unless it
// has received a document update first. So on reconnect, a correction is only sent together with
// other updates, and is repeated later; see recorrect.go.
//
// Deletions may have to wait; see withhold.go. A write to another client's presence is corrected
// too, whatever the session's permission.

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
	asks := len(w.Correct.Patches) > 0 || w.by.grant.Permission != ReadWrite && len(w.Document.Patches) > 0
	if asks && w.by.excessBytes > mostAnswers {
		s.close(w.id, closeAsksMuch)
		return false
	}
	return true
}

// sendCorrection sends a session the actual state of the components that l names, marking missing ones
// as deleted.
func (s *State) sendCorrection(id string, x *session, l *protocol.List) {
	if len(l.Patches) == 0 {
		return
	}
	named := s.doc.named(l, x.excessBytes <= longAnswers)
	named = slices.DeleteFunc(named, func(c *component) bool { return c.kind != live && s.withhold(x, c.key) })
	if len(named) == 0 {
		return
	}
	d := newCorrection(named, s.doc.timestamp)
	x.excessBytes = max(0, x.excessBytes+d.Size()-plainAnswer*len(l.Raw))
	atOnce := d.Size() <= smallDocument
	if !atOnce {
		s.doc.epoch++ // the diff's data must not be changed in place
	}
	s.sendDiff(id, d, atOnce)
}

// sequel is the corrections that follow the answer to a message because of its presence patches, or
// because it asks for everything.
type sequel struct {
	ignored   []*component // other clients' presence that it tried to change
	allowance int          // for those, in bytes
	due       protocol.ComponentPatches
	all       bool
}

// sequelOf returns a message's sequel, or nil if it has none. It must be called once, before the
// message is applied.
func (s *State) sequelOf(x *session, m *protocol.Message) *sequel {
	ignored, due := s.foreignPresence(x.client, &m.Presence), s.trackHolds(x, &m.Presence)
	all := m.CorrectAll && m.Kind == protocol.Patch // a client ignores it after a reconnect
	if ignored == nil && due == nil && !all {
		return nil
	}
	return &sequel{ignored, plainAnswer * len(m.Presence.Raw), due, all}
}

func (s *State) sendSequel(id string, x *session, q *sequel) {
	if x.cause != "" { // the message has closed the session
		return
	}
	if q.all {
		s.catchUp(id, x, missed{})
	}
	if q.due != nil {
		s.sendCorrection(id, x, &protocol.List{Patches: []protocol.ComponentPatches{q.due}})
	}
	if q.ignored == nil {
		return
	}
	if x.excessBytes > mostAnswers {
		s.close(id, closeAsksMuch) // it gets all presence when it joins again
		return
	}
	d := s.presenceDiff(q.ignored)
	x.excessBytes = max(0, x.excessBytes+d.Size()-q.allowance)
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
	for _, patch := range l.Patches {
		for i := range patch {
			p := &patch[i]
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
	}
	return list
}

func isExists(f protocol.Field) bool { return string(f.Name) == existsName }
