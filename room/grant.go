package room

import (
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine"
)

// Permission is a string that says what a session may do to its room.
//
//	Valid() bool // it is one of the two permissions
type Permission = engine.Permission

const (
	// ReadOnly sessions see everything. Their changes are acknowledged but not applied, and they
	// are sent the actual state of what they tried to change.
	ReadOnly Permission = engine.ReadOnly
	// ReadWrite sessions may change the document and announce presence.
	ReadWrite Permission = engine.ReadWrite
)

// Grant is what an authorizer lets a session do, and for how long. Its fields are:
//
//	Permission Permission
//	// Metadata is whatever the application wants to know about the session, as JSON.
//	// Nil means none; on a refresh it means that the session keeps what it has.
//	Metadata json.RawMessage
//	// Expires is when the grant ends; zero means never. The socket handler closes the
//	// socket some time after that, unless the client has sent a newer token.
//	Expires time.Time
//	// Subject and TokenID identify the token's holder and the token, for revocation. Subject is also
//	// the author of the session's edits in the history.
//	Subject, TokenID string
//	// Role is the name of one of the rules' roles. If it is empty, also on a refresh, their
//	// default role applies. A role that they lack only reads.
//	Role string
//	// Roles counts if Role is empty. The session gets the first role in the rules file that is
//	// among them. If the rules have none of them, the session only reads.
//	Roles []string
//	// Claims is a JSON object with what the token says of its holder, for the rules' identity.
//	// It is neither stored nor logged, and may be nil.
//	Claims json.RawMessage
type Grant = engine.Grant

// TokenRefresh is a client's request to be reauthorized. Its fields are:
//
//	// Context ends when the manager or node closes or the authorization times out.
//	// After that, the result is ignored.
//	Context context.Context
//	Room, Session, Client string
//	Token string // what the client sent, perhaps empty; it must not be logged
type TokenRefresh = driver.TokenRefresh

// ErrUndecided is wrapped by an authorizer's error when it could not reach a decision, for example
// because it is down. This is not a refusal: the session keeps its grant until it expires, and the
// token is retried.
var ErrUndecided = driver.ErrUndecided

// PatchFilter vets a session's change to its room's document before anyone else sees it:
//
//	func(ctx context.Context, s SessionInfo, patches json.RawMessage) (json.RawMessage, error)
//
// patches is the list as the client sent it and is valid only during the call. The returned list is
// applied in its place; it may be the same list, a different one, or empty. If the filter returns an
// error, no patches are applied. The client gets an ack, followed by the actual state of every
// component it tried to change, so that it displays that state.
//
// The filter blocks only that session's messages. The context ends after Config.AuthorizeTimeout.
// The filter is not called for backend writes through [Host.Write]. Nor is it called for read-only
// sessions, except during an outage in which a cluster cannot confirm the permission.
type PatchFilter = driver.PatchFilter
