// Package envelope reads the leading members of a message that a room has built. It relies on the order in which package
// protocol writes them, so it parses no patch.
package envelope

import (
	"bytes"
	"strconv"
)

// Room is the sender of the patches that come from the room itself.
const Room = `""`

// Patch returns the sender's client id as JSON, or nil if text is no patch.
func Patch(text []byte) (sender []byte, hasEdits bool) {
	rest, isPatch := bytes.CutPrefix(text, []byte(`{"type":"patch","clientId":`))
	for end := 1; isPatch && end < len(rest); end++ {
		switch rest[end] {
		case '\\':
			end++
		case '"':
			return rest[:end+1], bytes.HasPrefix(rest[end+1:], []byte(`,"documentPatches":`))
		}
	}
	return nil, false
}

// PresenceAck returns the message id as JSON, and the timestamp, of an ack that has no other members. Otherwise id is nil.
func PresenceAck(text []byte) (id []byte, timestamp int64) {
	const member = `,"timestamp":`
	rest, isAck := bytes.CutPrefix(text, []byte(`{"type":"ack","messageId":`))
	if !isAck {
		return nil, 0
	}
	end := bytes.LastIndex(rest, []byte(member)) // an id may be any JSON, and every ack has a timestamp
	timestamp, err := strconv.ParseInt(string(rest[end+len(member):len(rest)-1]), 10, 64)
	if err != nil {
		return nil, 0
	}
	return rest[:end], timestamp
}
