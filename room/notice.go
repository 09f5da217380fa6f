package room

import (
	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/engine/meta"
)

// Notice is a room event of interest to a backend. Hidden sessions produce none. Its fields are:
//
//	Kind       NoticeKind
//	Sequence   int64        // increases with each of a room's notices, with gaps; never reset
//	At         int64        // time of the event in 10 µs since 1970; 0 if unknown
//	Session    *SessionInfo // the session that joined or left
//	Cause      Cause        // for SessionLeft: a string such as "closed", "kicked" or "timeout"
//	From, To   int64        // the document's timestamps before and after the changes
//	Authors    *Authors     // who made the changes; nil if an earlier release has queued the notice
//	Sessions   int          // in the room after the event
//	Unreported int          // joins since the previous notice that exceeded the rate limit
type Notice = engine.Notice

// NoticeKind is a string that names the type of a notice.
type NoticeKind = engine.NoticeKind

// The kinds of notice. Joining an empty room produces RoomCreated (if the room is new),
// RoomOccupied and SessionJoined, in that order. The last session to leave produces SessionLeft,
// RoomVacated and, if the room was deleted, RoomDeleted.
const (
	RoomCreated     NoticeKind = engine.RoomCreated
	RoomOccupied    NoticeKind = engine.RoomOccupied
	RoomVacated     NoticeKind = engine.RoomVacated
	RoomDeleted     NoticeKind = engine.RoomDeleted
	SessionJoined   NoticeKind = engine.SessionJoined
	SessionLeft     NoticeKind = engine.SessionLeft
	DocumentChanged NoticeKind = engine.DocumentChanged // at most once per Config.NoticeInterval
)

// NoticeMark records a room's progress in producing notices. A [NoticeLog] stores it, as JSON for
// example. The zero value means that the room has produced none.
type NoticeMark = meta.NoticeMark
