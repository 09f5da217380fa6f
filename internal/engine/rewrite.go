package engine

import (
	"math"
	"slices"
	"strconv"

	"github.com/weftsync/weft/internal/pieces"
	"github.com/weftsync/weft/room/protocol"
)

// KeysOnly returns the text of l without any field but _exists, or nil if l has no patches. That is
// all that the room needs of a reader's presence.
func KeysOnly(l *protocol.List) []byte {
	if len(l.Patches) == 0 {
		return nil
	}
	for _, p := range entries(l) {
		p.Fields = slices.DeleteFunc(p.Fields, func(f protocol.Field) bool { return p.Exists == protocol.Updates || !isExists(f) })
	}
	return encodePatches(l.Patches)
}

// Rewrite returns m with its patches replaced. The new message makes the room send the sender the
// actual state of everything named in the original or the replacement patches.
func Rewrite(m *protocol.Message, patches *protocol.List) []byte {
	b := pieces.Make(len(patches.Raw) + len(m.Presence.Raw) + 256)
	if m.Kind == protocol.Reconnect {
		b = append(b, `{"type":"reconnect"`...)
		b = appendNumber(b, "lastTimestamp", m.LastTimestamp)
		b = appendNumber(b, "protocolVersion", m.ProtocolVersion)
	} else {
		b = append(b, `{"type":"patch"`...)
		if m.ID != nil {
			b = append(append(b, `,"messageId":`...), m.ID...)
		}
	}
	b = pieces.Append(append(b, `,"documentPatches":`...), patches.Raw)
	if m.Presence.Raw != nil {
		b = pieces.Append(append(b, `,"ephemeralPatches":`...), m.Presence.Raw)
	}
	if m.CorrectAll {
		b = append(b, tellAll...)
	}
	named := slices.Concat(m.Document.Patches, patches.Patches, m.Correct.Patches)
	return append(appendPatches(append(b, `,"weft:tell":`...), named, false), '}')
}

func appendNumber(b []byte, name string, n float64) []byte {
	if math.IsNaN(n) {
		return b
	}
	b = append(append(append(b, `,"`...), name...), `":`...)
	return strconv.AppendFloat(b, n, 'f', -1, 64)
}

// tellAll is the member that sets [protocol.Message.CorrectAll].
const tellAll = `,"weft:tellAll":true`
