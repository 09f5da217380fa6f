package room

import (
	"bytes"
	"maps"
	"slices"

	"github.com/weftsync/weft/room/protocol"
)

// The published client ignores updates to the fields that it changed offline until it has applied
// its first update, and then forgets that it had changed them. So it usually ignores the correction
// that comes with the answer to its reconnect. Its next patch, a cursor move for example, shows
// that this phase is over, and is answered with the correction again. The answer to a resync shows
// nothing of the kind.

// maxOwed limits the keys that are kept for that, in bytes. Beyond it, the whole document is sent.
const maxOwed = 16 << 10

// owed is a correction that must be repeated.
type owed struct {
	keys map[string]bool // as JSON strings
	all  bool            // there are more keys than these
}

// noteOwed keeps the keys that the answer to a reconnect corrects.
func (x *Intake) noteOwed(s InboundSession, m *protocol.Message) {
	patches := m.Correct.Patches
	if len(m.Document.Patches) > 0 {
		if info, err := s.Info(); err == nil && info.Permission != ReadWrite {
			patches = slices.Concat(patches, m.Document.Patches)
		}
	}
	if len(patches) == 0 {
		return
	}
	const perKey = 32 // overhead in the map
	x.owed = &owed{keys: map[string]bool{}, all: m.CorrectAll}
	size := 0
	for _, patch := range patches {
		for i := range patch {
			if size += len(patch[i].Key) + perKey; size > maxOwed {
				x.owed.all = true
				return
			}
			x.owed.keys[string(patch[i].Key)] = true
		}
	}
}

// askOwed returns the text of a patch message with a request for the correction that is owed, or nil
// if the patch calls for that correction anyway.
func (x *Intake) askOwed(text []byte, m *protocol.Message) []byte {
	o := x.owed
	x.owed = nil
	known := len(o.keys)
	for _, patch := range slices.Concat(m.Document.Patches, m.Correct.Patches) {
		for i := range patch {
			delete(o.keys, string(patch[i].Key))
		}
	}
	// A client sends all its offline changes again, or none of them.
	if m.CorrectAll || len(o.keys) == 0 && (known > 0 || !o.all) {
		return nil
	}
	b := slices.Clone(text[:bytes.LastIndexByte(text, '}')])
	if o.all || len(m.Correct.Patches) > 0 { // a second list would replace the first
		return append(b, tellAll+"}"...)
	}
	b = append(b, `,"weft:tell":[{`...)
	for i, key := range slices.Sorted(maps.Keys(o.keys)) {
		b = append(append(comma(b, i == 0), key...), ":{}"...)
	}
	return append(b, "}]}"...)
}

// tellAll is the member that sets [protocol.Message.CorrectAll].
const tellAll = `,"weft:tellAll":true`

// recorrect returns the message to handle in place of m, for a session that is owed a correction.
func (in *Inbound) recorrect(x *Intake, parser *protocol.Parser, text []byte, m *protocol.Message) ([]byte, *protocol.Message, error) {
	if m.Kind == protocol.Patch && !answersResync(m) && (m.HasPatches() || len(m.Correct.Patches) > 0) {
		if longer := x.askOwed(text, m); longer != nil {
			m, err := in.parse(parser, longer)
			return longer, m, err
		}
	}
	return text, m, nil
}
