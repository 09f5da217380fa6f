package patch

import (
	"math"
	"slices"
	"strconv"

	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/memory/pieces"
	"github.com/weftsync/weft/internal/wire"
)

// KeysOnly returns the text of l without any field but _exists, or nil if l has no patches. That is
// all that the room needs of a reader's presence.
func KeysOnly(l *wire.List) []byte {
	if len(l.Patches) == 0 {
		return nil
	}
	for _, p := range Entries(l) {
		p.Fields = slices.DeleteFunc(p.Fields, func(f wire.Field) bool { return p.Exists == wire.Updates || !IsExists(f) })
	}
	return Encode(l.Patches)
}

// Rewrite returns m with its patches replaced. The new message makes the room send the sender the
// actual state of everything named in the original or the replacement patches. It may change the
// parsed patches of both.
func Rewrite(m *wire.Message, patches *wire.List) []byte {
	named := slices.Concat(m.Document.Patches, patches.Patches, m.Correct.Patches)
	isMark := func(f wire.Field) bool { return string(f.Name) == string(rules.OnlyFields.Name) }
	for _, p := range Entries(&wire.List{Patches: named}) {
		p.Fields = slices.DeleteFunc(p.Fields, isMark) // a client's field of this name would mean "correct only these fields"
	}
	return encodeMessage(m, patches.Raw, m.Presence.Raw, appendPatches(nil, named, false))
}

// EncodeMessage returns the text of a message whose lists were changed after parsing. Document patches that have no
// entries left are no change.
func EncodeMessage(m *wire.Message) []byte {
	doc := NonEmpty(slices.Clone(m.Document.Patches)...)
	return encodeMessage(m, Encode(doc), Encode(m.Presence.Patches), Encode(m.Correct.Patches))
}

func encodeMessage(m *wire.Message, doc, presence, correct []byte) []byte {
	b := pieces.Make(len(doc) + len(presence) + len(correct) + len(m.Expect.Raw) + 256)
	if m.Kind == wire.Reconnect {
		b = append(b, `{"type":"reconnect"`...)
		b = appendNumber(b, "lastTimestamp", m.LastTimestamp)
		b = appendNumber(b, "protocolVersion", m.ProtocolVersion)
	} else {
		b = append(b, `{"type":"patch"`...)
		if m.ID != nil {
			b = append(append(b, `,"messageId":`...), m.ID...)
		}
	}
	b = pieces.Append(append(b, `,"documentPatches":`...), doc)
	if presence != nil {
		b = pieces.Append(append(b, `,"ephemeralPatches":`...), presence)
	}
	if m.Module {
		b = append(b, `,"weft":1`...)
	}
	if m.Expect.Raw != nil {
		b = pieces.Append(append(b, `,"expect":`...), m.Expect.Raw)
	}
	if m.After != nil {
		b = append(append(b, `,"after":`...), m.After...)
	}
	if m.First > 0 {
		b = strconv.AppendInt(append(b, `,"first":`...), m.First, 10)
	}
	if m.Refused != nil {
		b = append(append(b, `,"weft:refused":`...), m.Refused...)
	}
	if m.CorrectAll {
		b = append(b, correctAll...)
	}
	return append(pieces.Append(append(b, `,"weft:tell":`...), correct), '}')
}

func appendNumber(b []byte, name string, n float64) []byte {
	if math.IsNaN(n) {
		return b
	}
	b = append(append(append(b, `,"`...), name...), `":`...)
	return strconv.AppendFloat(b, n, 'f', -1, 64)
}

// correctAll is the member that sets [wire.Message.CorrectAll].
const correctAll = `,"weft:tellAll":true`
