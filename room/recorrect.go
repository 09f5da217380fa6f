package room

import (
	"bytes"
	"maps"
	"slices"

	"github.com/weftsync/weft/room/protocol"
)

// The published client ignores updates to the fields that it changed offline until it has applied
// its first update, and then forgets that it had changed them. So a reader usually ignores the
// correction that comes with the answer to its reconnect. Its next patch, a cursor move for example,
// shows that this phase is over, and is answered with the correction again.

// maxOwed limits the keys that are kept for that, in bytes.
const maxOwed = 16 << 10

// noteOwed keeps the keys that a reader's reconnect tries to change.
func (x *Intake) noteOwed(s InboundSession, m *protocol.Message) {
	if info, err := s.Info(); err != nil || info.Permission == ReadWrite {
		return
	}
	const perKey = 32 // overhead in the map
	x.owed = map[string]bool{}
	size := 0
	for _, patch := range m.Document.Patches {
		for i := range patch {
			if size += len(patch[i].Key) + perKey; size > maxOwed {
				return
			}
			x.owed[string(patch[i].Key)] = true
		}
	}
}

// askOwed returns the text of a patch message with a request for the correction that is owed, or nil
// if the patch calls for that correction anyway.
func (x *Intake) askOwed(text []byte, m *protocol.Message) []byte {
	owed := x.owed
	x.owed = nil
	for _, patch := range m.Document.Patches {
		for i := range patch {
			delete(owed, string(patch[i].Key))
		}
	}
	if len(owed) == 0 {
		return nil
	}
	b := slices.Concat(text[:bytes.LastIndexByte(text, '}')], []byte(`,"weft:tell":[{`))
	for i, key := range slices.Sorted(maps.Keys(owed)) {
		b = append(append(comma(b, i == 0), key...), ":{}"...)
	}
	return append(b, "}]}"...)
}

// recorrect returns the message to handle in place of m.
func (in *Inbound) recorrect(s InboundSession, x *Intake, parser *protocol.Parser, text []byte, m *protocol.Message) ([]byte, *protocol.Message, error) {
	switch {
	case m.Kind == protocol.Reconnect && len(m.Document.Patches) > 0:
		x.noteOwed(s, m)
	case m.Kind == protocol.Patch && x.owed != nil && m.HasPatches():
		if longer := x.askOwed(text, m); longer != nil {
			m, err := in.parse(parser, longer)
			return longer, m, err
		}
	}
	return text, m, nil
}
