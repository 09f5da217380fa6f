package webhook

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"strconv"
	"time"

	"github.com/weftsync/weft/room"
)

// Event is what is sent to endpoints: a room's notice, or a report of refused clients.
type Event struct {
	Room string `json:"room"`
	room.Notice
	Refused *Refusals `json:"refused,omitempty"` // for SessionRefused
}

// SessionRefused is the kind of event that reports clients that were refused entry to a room.
const SessionRefused room.NoticeKind = "session.refused"

// Kinds lists all event kinds.
var Kinds = []room.NoticeKind{
	room.RoomCreated, room.RoomOccupied, room.RoomVacated, room.RoomDeleted,
	room.SessionJoined, room.SessionLeft, room.DocumentChanged, SessionRefused,
}

// Refusals summarizes the clients that were refused entry to a room.
type Refusals struct {
	Count  int    `json:"count"`
	Reason string `json:"reason"`   // of the last refusal
	Client string `json:"clientId"` // the last client refused
}

// ID uniquely identifies the event. It is the same on every delivery attempt.
func (e *Event) ID() string {
	sum := sha256.Sum256([]byte(string(e.Kind) + "\n" + e.Room))
	return "evt_" + base64.RawURLEncoding.EncodeToString(sum[:12]) + "_" + strconv.FormatInt(e.Sequence, 36)
}

// payload is what an endpoint gets.
type payload struct {
	Type      room.NoticeKind `json:"type"`
	Timestamp time.Time       `json:"timestamp"`
	Data      payloadData     `json:"data"`
}

type payloadData struct {
	Room     string `json:"room"`
	Sequence int64  `json:"sequence"`
	// Sessions is the number of sessions in the room after the event.
	Sessions *int `json:"sessions,omitempty"`
	// Unreported is the number of earlier joins that got no event because there were too many.
	Unreported int             `json:"untold,omitempty"`
	Session    string          `json:"sessionId,omitempty"`
	Client     *string         `json:"clientId,omitempty"`
	Permission room.Permission `json:"permissions,omitempty"`
	Metadata   json.RawMessage `json:"metadata,omitempty"`
	Cause      room.Cause      `json:"cause,omitempty"`
	From       *int64          `json:"from,omitempty"`
	To         *int64          `json:"to,omitempty"`
	Count      int             `json:"count,omitempty"`
	Reason     string          `json:"reason,omitempty"`
}

// Payload returns the request body for the event. It is the same every time.
func (e *Event) Payload() ([]byte, error) {
	p := payload{Type: e.Kind, Timestamp: room.FromClock(e.At), Data: payloadData{Room: e.Room, Sequence: e.Sequence, Unreported: e.Unreported, Cause: e.Cause}}
	switch e.Kind {
	case room.DocumentChanged:
		p.Data.From, p.Data.To = &e.From, &e.To
	case SessionRefused:
		if e.Refused != nil {
			p.Data.Client, p.Data.Count, p.Data.Reason = &e.Refused.Client, e.Refused.Count, e.Refused.Reason
		}
	default:
		p.Data.Sessions = &e.Sessions
	}
	if s := e.Session; s != nil {
		p.Data.Session, p.Data.Client, p.Data.Permission, p.Data.Metadata = s.ID, &s.Client, s.Permission, s.Metadata
	}
	return json.Marshal(p)
}
