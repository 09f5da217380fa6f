package engine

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

// Owed is a correction that must be repeated.
type Owed struct {
	keys map[string]bool // as JSON strings
	all  bool            // there are more keys than these
}

// NewOwed returns what the answer to a reconnect corrects, or nil if it corrects nothing.
func NewOwed(m *protocol.Message, reader bool) *Owed {
	patches := m.Correct.Patches
	if reader {
		patches = slices.Concat(patches, m.Document.Patches)
	}
	if len(patches) == 0 {
		return nil
	}
	const perKey = 32 // overhead in the map
	o := &Owed{keys: map[string]bool{}, all: m.CorrectAll}
	size := 0
	for _, patch := range patches {
		for i := range patch {
			if size += len(patch[i].Key) + perKey; size > maxOwed {
				o.all = true
				return o
			}
			o.keys[string(patch[i].Key)] = true
		}
	}
	return o
}

// DueWith reports whether m shows that the client is ready for the correction.
func (o *Owed) DueWith(m *protocol.Message) bool {
	return m.Kind == protocol.Patch && !answersResync(m) && (m.HasPatches() || len(m.Correct.Patches) > 0)
}

// Ask returns the text of a patch message with a request for the correction that is owed, or nil
// if the patch calls for that correction anyway. It may be called only once.
func (o *Owed) Ask(text []byte, m *protocol.Message) []byte {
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
