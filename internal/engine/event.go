package engine

import (
	"cmp"

	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/wire"
)

// EventKind is the type of an event.
type EventKind uint8

const (
	// Join adds a session: Session, Client, Grant.
	Join EventKind = iota + 1
	// Leave removes a session: Session.
	Leave
	// Received is a patch or a reconnect that a session sent: Session, Message.
	Received
	// Regrant changes a session's permission, role and metadata: Session, Grant. Nil metadata leaves it
	// unchanged, and empty metadata clears it.
	Regrant
	// Asked is a request from outside the room: Request. One effect carries the Answer.
	Asked
)

// Event is something that happens to a room. A room's behavior depends only on the sequence of
// events it has applied.
type Event struct {
	Kind    EventKind
	Session string
	Client  string
	Grant   Grant
	Message *wire.Message // valid only during Apply
	Request *request.Request
	// Cause is why a session leaves. It is empty if the room itself or the client closed the
	// session.
	Cause Cause
	// Now is the event's [meta.Clock] time, assigned when the event was ordered, or 0 if unknown. The
	// room uses it to age its tombstones and, when a client is ahead of the room, to bound the
	// timestamps it may have issued.
	Now int64
	// Limits holds the limits for this event; nil means the state's own. Where events are stored
	// and replayed, as in a cluster's log, the limits are stored with them, because every replay
	// must give the same result.
	Limits *Limits
}

// author returns who is behind an event. x is the event's session, if it has one.
func (e *Event) author(x *session) meta.Author {
	switch {
	case e.Kind == Asked:
		return meta.Author{Subject: e.Request.Subject, User: e.Request.User, Client: cmp.Or(e.Request.Client, "server")}
	case e.Kind == Received && x != nil:
		return meta.Author{Subject: x.subject, Client: x.client.id}
	}
	return meta.Author{}
}
