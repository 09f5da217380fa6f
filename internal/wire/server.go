package wire

import (
	"bytes"
	"strconv"

	"github.com/weftsync/weft/internal/memory/pieces"
)

// Ack confirms to the sender that a patch was applied. id is the patch's messageId as raw JSON, or
// nil if it had none.
func Ack(id []byte, timestamp int64) Frame {
	b := Begin(len(id) + 64)
	b = append(b, `{"type":"ack"`...)
	if id != nil {
		b = append(b, `,"messageId":`...)
		b = append(b, id...)
	}
	b = append(b, `,"timestamp":`...)
	b = strconv.AppendInt(b, timestamp, 10)
	return Seal(append(b, '}'))
}

// IsAck reports whether a frame is an [Ack].
func IsAck(f Frame) bool { return !f.IsZero() && bytes.HasPrefix(Head(f), []byte(`{"type":"ack"`)) }

// Synced ends the answer to a reconnect.
func Synced(timestamp int64) Frame {
	return number(`{"type":"synced","timestamp":`, timestamp)
}

// Resync tells a client that the room has lost the changes after since.
func Resync(since int64) Frame {
	return number(`{"type":"resync","since":`, since)
}

// ClientCount reports the number of sessions in the room.
func ClientCount(n int) Frame {
	return number(countHead, int64(n))
}

const countHead = `{"type":"clientCount","count":`

// IsClientCount reports whether f is a [ClientCount] message.
func (f Frame) IsClientCount() bool {
	return f.Len() > len(countHead) && string(Head(f)[:len(countHead)]) == countHead
}

// Event carries an application event, which may be any JSON, to all clients in a room.
func Event(event []byte) Frame {
	b := append(Begin(len(event)+32), `{"type":"event","event":`...)
	return Seal(append(append(b, event...), '}'))
}

// VersionMismatch answers a reconnect that uses a different protocol version.
func VersionMismatch() Frame {
	return number(`{"type":"version-mismatch","serverProtocolVersion":`, Version)
}

func number(head string, n int64) Frame {
	b := append(Begin(len(head)+21), head...)
	b = strconv.AppendInt(b, n, 10)
	return Seal(append(b, '}'))
}

// Broadcast relays one client's patches to the other clients in the room. clientID is JSON (see
// [AppendQuoted]). document and presence are the lists as received, or nil if absent. timestamp is
// sent only with a document list.
func Broadcast(clientID, document, presence []byte, timestamp int64) Frame {
	b := BeginPatch(clientID, len(document)+len(presence))
	if document != nil {
		b = append(b, `,"documentPatches":`...)
		b = pieces.Append(b, document)
		b = AppendTimestamp(b, timestamp)
	}
	if presence != nil {
		b = append(b, `,"ephemeralPatches":`...)
		b = pieces.Append(b, presence)
	}
	f := Seal(append(b, '}'))
	f.soft = document == nil
	return f
}

// BeginPatch starts a patch message. The caller appends the members, each preceded by a comma, then
// the closing brace, and calls [Seal]. size is a hint for the length of the members.
func BeginPatch(clientID []byte, size int) []byte {
	return AppendPatchHead(Begin(size+len(clientID)+96), clientID)
}

// AppendPatchHead appends the first members of a patch message.
func AppendPatchHead(b, clientID []byte) []byte {
	return append(append(b, `{"type":"patch","clientId":`...), clientID...)
}

// AppendTimestamp appends the timestamp member of a patch message.
func AppendTimestamp(b []byte, timestamp int64) []byte {
	b = append(b, `,"timestamp":`...)
	return strconv.AppendInt(b, timestamp, 10)
}
