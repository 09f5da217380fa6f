package driver

import (
	"bytes"

	"github.com/weftsync/weft/internal/text/usertext"
	"github.com/weftsync/weft/internal/wire"
)

// internalPrefix begins the quoted name of every member that a node adds to a message for the room's owner.
var internalPrefix = []byte(`"weft:`)

// withoutInternal returns a session's message with the names of internal members blanked, so that they are
// ignored like any unknown member. The text itself must lose them, because a cluster's log carries it to an
// owner that cannot tell who wrote them. The argument is not modified.
func (in *Inbound) withoutInternal(s InboundSession, text []byte) []byte {
	if !bytes.Contains(text, internalPrefix[1:]) && !bytes.Contains(text, []byte(`\u00`)) { // a name may be escaped
		return text
	}
	if len(text) >= longMessage {
		defer in.acquireCPU(s, len(text))()
	}
	dec := usertext.NewJSONDecoder(text)
	if first, err := dec.ReadToken(); err != nil || first.Kind() != '{' {
		return text
	}
	for copied := false; dec.PeekKind() == '"'; {
		name, err := dec.ReadValue()
		if err == nil && bytes.HasPrefix(wire.Canonical(name), internalPrefix) {
			if !copied {
				text, copied = bytes.Clone(text), true
			}
			end := int(dec.InputOffset())
			for i := end - len(name) + 1; i < end-1; i++ {
				text[i] = ' '
			}
		}
		if err != nil || dec.SkipValue() != nil {
			break // the parser takes nothing from text that is not JSON
		}
	}
	return text
}
