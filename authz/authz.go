// Package authz decides who may open a room and what they may do in it.
//
// An [Authorizer] is called when a session connects and again each time the session sends a new
// token. It returns a [room.Grant], a [*Denied] whose reason is sent to the client, or any other
// error, in which case the client learns only that authorization failed.
//
// The following authorizers are provided.
//
//   - package jwtauth verifies tokens against a shared secret, a public key, or keys from a JWKS
//     URL. It can also mint tokens.
//   - package webhook calls an HTTP endpoint of the application.
//   - [Insecure] lets everyone write: for development only.
//   - [AuthorizerFunc] turns a function into an Authorizer.
//
// [RememberRefusals] caches refusals, so that a refused client that keeps retrying does not reach
// the authorizer each time.
//
// Errors and log lines from these packages never contain a token, a claim's value, or the user
// information, path or query of a URL.
package authz

import (
	"context"
	"log/slog"
	"net/http"
	"net/netip"
	"strings"
	"unicode"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
)

// MaxReason is the maximum length in bytes of the reason in a WebSocket close frame.
const MaxReason = wire.MaxCloseReason

// Info describes a session to an Authorizer.
//
// Because it contains the token, printing or logging it shows only the room and the client. The
// request's URL or headers also contain the token: do not log them.
type Info struct {
	// RoomID, ClientID and Token are as the client sent them. The calling server has only checked
	// that they are not empty.
	RoomID, ClientID, Token string
	// SessionID is the session's id, even if the session does not exist yet.
	SessionID string
	// Refresh is true if an existing session has sent a new token.
	Refresh bool
	// Request is the HTTP request that opened the connection. It has no body to read. It is nil on
	// a refresh, or if the socket was accepted without a request.
	Request *http.Request
	// Handshake is a copy of that request, without its body and the socket's token. It is also set on a
	// refresh, with the headers and cookies of the connect. It is nil if the socket was accepted
	// without a request.
	Handshake *http.Request
	// Address is the client's address, as reported by trusted proxies. For IPv6 it is the /64
	// shared by the client's home or machine. It is the zero value if unknown.
	Address netip.Addr
}

// LogValue leaves the token and the request out.
func (i Info) LogValue() slog.Value {
	return slog.GroupValue(slog.String("room", i.RoomID), slog.String("client", i.ClientID))
}

// String leaves the token and the request out.
func (i Info) String() string { return "room " + i.RoomID + ", client " + i.ClientID }

// GoString leaves the token and the request out.
func (i Info) GoString() string { return "authz.Info{" + i.String() + "}" }

// Authorizer decides what a session may do.
type Authorizer interface {
	// Authorize is called when a session connects and at each refresh, concurrently for many
	// sessions. It must return soon after ctx ends. A refusal is a *Denied anywhere in the error's
	// chain; any other error means that no decision could be made. Either way the grant is ignored.
	//
	// At a refresh, ctx has the values of the request that opened the socket, and [Info] has its
	// Handshake. Without a decision the token is tried again, and the session stays until its grant
	// expires. If that never expires, the session is closed after wsconn.Config.TokenGrace, unless a
	// try succeeds.
	Authorize(ctx context.Context, info Info) (room.Grant, error)
}

// AuthorizerFunc adapts a function to an Authorizer.
type AuthorizerFunc func(ctx context.Context, info Info) (room.Grant, error)

// Authorize calls f.
func (f AuthorizerFunc) Authorize(ctx context.Context, info Info) (room.Grant, error) {
	return f(ctx, info)
}

// Kind classifies a refusal. Before the WebSocket is open it determines the HTTP status, from which
// client code can tell whether a new token would help.
type Kind string

const (
	// Refused: the client is not permitted. 403. The zero Kind means the same.
	Refused Kind = "refused"
	// BadToken: the token is missing, malformed, or not genuine. 401.
	BadToken Kind = "bad_token"
	// ExpiredToken: the token has expired. 401.
	ExpiredToken Kind = "expired_token"
	// WrongRoom: the token is valid, but for another room. 403.
	WrongRoom Kind = "wrong_room"
	// Limited: a client, address or session is over a limit; a retry may succeed. 429.
	// [RememberRefusals] does not cache these refusals.
	Limited Kind = "limited"
)

// Denied is a refusal that is reported to the client.
type Denied struct {
	// Kind classifies the refusal; empty means Refused.
	Kind Kind
	// Reason is a sentence for the user. It is sent in a close frame, so it must be at most
	// MaxReason bytes of valid UTF-8. Deny ensures this.
	Reason string
}

// Error returns the reason, marked as a refusal.
func (d *Denied) Error() string { return "authorization denied: " + d.Reason }

// ClientReason returns the reason to send to the client.
func (d *Denied) ClientReason() string { return d.Reason }

// Deny returns a *Denied of kind Refused. The reason is sanitized for a close frame: valid UTF-8
// without control characters, truncated to MaxReason bytes at a rune boundary.
func Deny(reason string) error { return DenyAs(Refused, reason) }

// DenyAs is [Deny] for a refusal of another kind.
func DenyAs(kind Kind, reason string) error {
	return &Denied{Kind: kind, Reason: sanitizeReason(reason)}
}

func badToken(reason string) error { return DenyAs(BadToken, reason) }

func sanitizeReason(s string) string {
	if len(s) > 4*MaxReason { // avoid scanning a huge string below
		s = s[:4*MaxReason]
	}
	s = strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, strings.ToValidUTF8(s, "\uFFFD"))
	return strings.TrimSpace(wire.CutReason(strings.TrimSpace(s)))
}

const (
	reasonNoToken   = "token is missing; send any token that this server accepts"
	reasonLongToken = "token is too long; send one of at most 16 KiB"
)

// CheckToken refuses a token that is missing or far too long, which no authorizer needs to examine.
func CheckToken(token string) error {
	switch {
	case token == "":
		return badToken(reasonNoToken)
	case len(token) > driver.MaxToken:
		return badToken(reasonLongToken)
	}
	return nil
}
