package webhook

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"strconv"
	"time"

	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/engine/meta"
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
	Count   int    `json:"count"`
	Reason  string `json:"reason"`            // of the last refusal
	Client  string `json:"clientId"`          // the last client refused
	Subject string `json:"subject,omitempty"` // of that client, if it was authorized
}

// ID uniquely identifies the event. It is the same on every delivery attempt.
func (e *Event) ID() string {
	sum := sha256.Sum256([]byte(string(e.Kind) + "\n" + e.Room))
	return "evt_" + base64.RawURLEncoding.EncodeToString(sum[:12]) + "_" + strconv.FormatInt(e.Sequence, 36)
}

// Payload is the body of a request to an endpoint.
type Payload struct {
	Type      room.NoticeKind `json:"type" doc:"The kind of event. More may be added."`
	Timestamp time.Time       `json:"timestamp" doc:"When it happened."`
	Data      PayloadData     `json:"data"`
}

// PayloadData has the details of an event. Its type decides which members are present.
type PayloadData struct {
	Room        string          `json:"room"`
	Sequence    int64           `json:"sequence" doc:"Increases with each event of the room, with gaps."`
	Sessions    *int            `json:"sessions,omitempty" doc:"The number of sessions in the room after the event."`
	Unreported  int             `json:"untold,omitempty" doc:"The number of earlier joins that got no event because there were too many."`
	Session     string          `json:"sessionId,omitempty"`
	Client      *string         `json:"clientId,omitempty" doc:"The session's client, or the last one that was refused."`
	Subject     string          `json:"subject,omitempty" doc:"The subject of the session or of the last refused client, as in the history. Absent if it has none, or its token was refused."`
	Permission  room.Permission `json:"permissions,omitempty" enum:"readonly,readwrite"`
	Role        string          `json:"role,omitempty" doc:"The session's role. Absent if none was named for the session."`
	Metadata    json.RawMessage `json:"metadata,omitempty" doc:"What the authorizer granted the session, if anything."`
	Cause       engine.Cause    `json:"cause,omitempty" doc:"Why the session left: closed, kicked, refused, timeout, limit, drained or node_died."`
	From        *int64          `json:"from,omitempty" doc:"The document's timestamp before the changes."`
	To          *int64          `json:"to,omitempty" doc:"The document's timestamp after the changes."`
	Authors     []Author        `json:"authors,omitzero" nullable:"false" doc:"Who made the changes, each once and at most 100. The last editor is first."`
	MoreAuthors *bool           `json:"moreAuthors,omitempty" doc:"True if there may have been other authors. The room's history has them."`
	Count       int             `json:"count,omitempty" doc:"The number of refusals."`
	Reason      string          `json:"reason,omitempty" doc:"The reason for the last refusal."`
}

// Author is someone who has changed a document.
type Author struct {
	Subject    *string `json:"subject" doc:"The subject of the client's token, or the id of the API key; null if there was none."`
	OnBehalfOf *string `json:"onBehalfOf" doc:"The subject for which a backend has acted; null if it named none."`
	Client     string  `json:"clientId" doc:"The client that this author used last."`
}

func authorsOf(as *meta.Authors) (list []Author, more *bool) {
	if as == nil { // an earlier release has queued the event, and may have sent it without
		return nil, nil
	}
	list = []Author{}
	for _, a := range as.List {
		list = append(list, Author{unlessEmpty(a.Subject), unlessEmpty(a.User), a.Client})
	}
	return list, new(as.More)
}

func unlessEmpty(s string) *string {
	if s == "" {
		return nil
	}
	return &s
}

// Payload returns the request body for the event. It is the same every time.
func (e *Event) Payload() ([]byte, error) {
	p := Payload{Type: e.Kind, Timestamp: meta.FromClock(e.At), Data: PayloadData{Room: e.Room, Sequence: e.Sequence, Unreported: e.Unreported, Cause: e.Cause}}
	switch e.Kind {
	case room.DocumentChanged:
		p.Data.From, p.Data.To = &e.From, &e.To
		p.Data.Authors, p.Data.MoreAuthors = authorsOf(e.Authors)
	case SessionRefused:
		if e.Refused != nil {
			p.Data.Client, p.Data.Count, p.Data.Reason = &e.Refused.Client, e.Refused.Count, e.Refused.Reason
			p.Data.Subject = e.Refused.Subject
		}
	default:
		p.Data.Sessions = &e.Sessions
	}
	if s := e.Session; s != nil {
		p.Data.Session, p.Data.Client, p.Data.Permission, p.Data.Metadata = s.ID, &s.Client, s.Permission, s.Metadata
		p.Data.Subject, p.Data.Role = s.Subject, s.Role
	}
	return json.Marshal(p)
}
