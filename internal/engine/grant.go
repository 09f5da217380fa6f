package engine

import (
	"encoding/json"
	"time"

	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/text/jsonvalue"
)

// Permission says what a session may do to its room.
type Permission = meta.Permission

// The permissions.
const (
	ReadOnly  = meta.ReadOnly
	ReadWrite = meta.ReadWrite
)

// Grant is what an authorizer lets a session do, and for how long.
type Grant struct {
	Permission Permission
	// Metadata is whatever the application wants to know about the session,
	// as JSON: a user id, a display name. Nil means none; on a refresh it
	// means that the session keeps its metadata.
	Metadata json.RawMessage
	// Expires is when the grant ends; zero means never. The socket handler closes the socket some
	// time after that, unless the client has sent a newer token.
	Expires time.Time
	// Subject and TokenID identify the token's holder and the token, for revocation. They are empty
	// if unknown. Subject is also the author of the session's edits in the history.
	Subject, TokenID string
	// Role is the name of one of the rules' roles. If it is empty, their default role applies.
	Role string
	// Roles counts if Role is empty. The session gets the first role in the rules file that is among them. If the rules
	// have none of them, the session can only read.
	Roles []string
	// Claims is a JSON object with what the token says of its holder, for the rules' identity. It is
	// not stored, and may be nil.
	Claims json.RawMessage
}

// SameRole, as the role of a [Regrant], leaves the session's role as it is.
const SameRole = "\x00"

// granted is the part of a [Grant] that a room keeps. The rest is for the socket handler.
type granted struct {
	rights
	Metadata json.RawMessage
}

// AuthorOf returns the author of the edits that are made under a grant: its subject, or else the user that
// its metadata names.
func AuthorOf(g Grant) string {
	if g.Subject == "" && g.Metadata != nil {
		g.Subject, _ = SubjectIn(g.Metadata)
	}
	return g.Subject
}

// SubjectIn returns the user that a session's metadata names, if it names one.
func SubjectIn(metadata []byte) (subject string, ok bool) {
	var has struct{ Subject, Sub json.RawMessage }
	_ = json.Unmarshal(metadata, &has) // metadata may have any shape
	if subject, ok = jsonvalue.IDText(has.Subject); ok {
		return subject, true
	}
	return jsonvalue.IDText(has.Sub)
}
