package wire

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"slices"

	"github.com/weftsync/weft/internal/wire/envelope"
)

// FrameKind classifies a message from the point of view of a client that has just connected.
type FrameKind uint8

const (
	FrameOther  FrameKind = iota
	FrameChange           // another client changed the document
	FrameAnswer           // the answer to a reconnect: what the client missed, if anything
	FrameAck              // the room accepted the client's own message
)

var answerHeads = [][]byte{[]byte(`{"type":"synced"`), []byte(`{"type":"resync"`), []byte(`{"type":"version-mismatch"`)}

// Kind classifies a message built by this package.
func (f Frame) Kind() FrameKind {
	switch sender, hasEdits := envelope.Patch(Head(f)); {
	case hasEdits && string(sender) == envelope.Room: // the catch-up diff
		return FrameAnswer
	case hasEdits:
		return FrameChange
	case IsAck(f):
		return FrameAck
	case slices.ContainsFunc(answerHeads, func(head []byte) bool { return bytes.HasPrefix(Head(f), head) }):
		return FrameAnswer
	}
	return FrameOther
}

// Presence returns the presence part of a document change as its own frame, or the zero Frame if
// there is none.
func (f Frame) Presence() Frame {
	var m struct {
		Client   jsontext.Value `json:"clientId"`
		Presence jsontext.Value `json:"ephemeralPatches"`
	}
	if json.Unmarshal(f.Text(), &m) != nil || m.Presence == nil {
		return Frame{}
	}
	return Broadcast(m.Client, nil, m.Presence, 0)
}

// HasPresence reports in constant time whether a frame from [Broadcast] carries presence.
func (f Frame) HasPresence() bool {
	return bytes.HasSuffix(f.Text(), []byte("]}")) // otherwise it ends with the timestamp
}
