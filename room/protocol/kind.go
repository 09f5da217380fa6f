package protocol

import (
	"bytes"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
)

// FrameKind classifies a message from the point of view of a client that has just connected.
type FrameKind uint8

const (
	FrameOther  FrameKind = iota
	FrameChange           // another client changed the document
	FrameAnswer           // the answer to a reconnect: what the client missed, if anything
	FrameAck              // the room accepted the client's own message
)

var (
	patchHead    = []byte(`{"type":"patch","clientId":"`)
	documentHead = []byte(`","documentPatches":`)
	ackHead      = []byte(`{"type":"ack"`)
	answerHeads  = [][]byte{[]byte(`{"type":"synced"`), []byte(`{"type":"resync"`), []byte(`{"type":"version-mismatch"`)}
)

// Kind classifies a message built by this package.
func (f Frame) Kind() FrameKind {
	text := f.Text()
	if from, ok := bytes.CutPrefix(text, patchHead); ok {
		end := 0
		for end < len(from) && from[end] != '"' {
			if from[end] == '\\' {
				end++
			}
			end++
		}
		switch {
		case !bytes.HasPrefix(from[min(end, len(from)):], documentHead):
			return FrameOther
		case end == 0: // no client id: the catch-up diff
			return FrameAnswer
		}
		return FrameChange
	}
	if bytes.HasPrefix(text, ackHead) {
		return FrameAck
	}
	for _, head := range answerHeads {
		if bytes.HasPrefix(text, head) {
			return FrameAnswer
		}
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
