package wsconn

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"strconv"

	"github.com/weftsync/weft/authz"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/transport/web"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
)

// refusalReason is why a request was not upgraded.
type refusalReason int

const (
	badRequest     refusalReason = iota // not a WebSocket handshake, or a parameter is missing
	badToken                            // the token is missing or invalid
	expiredToken                        // the token has expired
	wrongRoom                           // the token is for another room
	refused                             // by the authorizer, or for the page's origin
	banned                              // the client is banned from the room
	roomDeleted                         // the room was deleted and cannot be joined for a while
	roomFull                            // the room is at its session limit
	limited                             // over a limit, or the authorizer may grant access later
	draining                            // the server is shutting down, or the room is moving
	overloaded                          // too many connections, they arrive too fast, or the server is far behind
	authorizerDown                      // the authorizer failed, or took too long
	refusalReasons
)

// isServersFault reports whether refusals for this reason need an operator.
func (r refusalReason) isServersFault() bool { return r == overloaded || r == authorizerDown }

// refusalTable gives each reason's name (used as a metric label and in the Weft-Reason header), its
// HTTP status, and the seconds after which a retry may succeed. 0 means waiting will not help.
var refusalTable = [refusalReasons]struct {
	label  string
	status int
	retry  int
}{
	badRequest:     {"bad_request", http.StatusBadRequest, 0},
	badToken:       {"bad_token", http.StatusUnauthorized, 0},
	expiredToken:   {"expired_token", http.StatusUnauthorized, 0},
	wrongRoom:      {"wrong_room", http.StatusForbidden, 0},
	refused:        {"refused", http.StatusForbidden, 0},
	banned:         {"banned", http.StatusForbidden, 0},
	roomDeleted:    {"room_deleted", http.StatusGone, 0},
	roomFull:       {"room_full", http.StatusTooManyRequests, 10},
	limited:        {"limited", http.StatusTooManyRequests, 10},
	draining:       {"draining", http.StatusServiceUnavailable, 1},
	overloaded:     {"overloaded", http.StatusServiceUnavailable, 2},
	authorizerDown: {"authorizer_down", http.StatusServiceUnavailable, 5},
}

// refusal is an HTTP response sent instead of an upgrade.
type refusal struct {
	reason refusalReason
	status int    // 0: the reason's default
	text   string // a sentence, for the client
	cause  error  // for the operator; nil if text is enough
}

func refusedDraining() *refusal {
	return &refusal{reason: draining, text: protocol.CloseRestart.Reason}
}

var kindReasons = map[authz.Kind]refusalReason{
	authz.BadToken: badToken, authz.ExpiredToken: expiredToken, authz.WrongRoom: wrongRoom, authz.Limited: limited,
}

const notInTime = "the session was not ready in time"

// refusalFor returns the response to a request whose join failed with err. Nil means upgrade and
// then close.
func refusalFor(err error) *refusal {
	var query *ConnectError
	var unauthorized *errAuthorization
	var closer interface{ CloseSocket() protocol.Close }
	var much *errLimited
	switch {
	case err == nil, errors.Is(err, ErrConnectionClosed):
		return nil
	case errors.As(err, &much):
		return &refusal{reason: limited, text: much.text}
	case errors.As(err, &query):
		reason := badRequest
		if query.Code == codeMissingToken {
			reason = badToken
		}
		return &refusal{reason: reason, text: query.Error()}
	case errors.As(err, &unauthorized):
		return unauthorizedFor(unauthorized.err)
	case errors.Is(err, context.DeadlineExceeded):
		return &refusal{reason: overloaded, text: notInTime, cause: err}
	case errors.Is(err, room.ErrFull):
		return &refusal{reason: roomFull, text: wire.CloseRoomFull.Reason}
	case errors.Is(err, room.ErrClosed):
		return refusedDraining()
	case errors.Is(err, room.ErrDeleted):
		return &refusal{reason: roomDeleted, text: wire.CloseRoomDeleted.Reason}
	case errors.Is(err, room.ErrBanned):
		return &refusal{reason: banned, text: closeFor(err).Reason}
	case errors.As(err, &closer):
		return refusalForCloser(closer.CloseSocket(), err)
	}
	return nil
}

// unauthorizedFor is refusalFor for an authorizer's error. The client sees only text intended for
// it; see [driver.ClientReason].
func unauthorizedFor(err error) *refusal {
	text := driver.ClientReason(err)
	var denied *authz.Denied
	var reasoner interface{ ClientReason() string }
	switch {
	case errors.As(err, &denied):
		reason, ok := kindReasons[denied.Kind]
		if !ok {
			reason = refused
		}
		no := &refusal{reason: reason, text: text}
		if err != error(denied) { //nolint:errorlint // a wrapper may say more
			no.cause = err
		}
		return no
	case errors.As(err, &reasoner):
		return &refusal{reason: refused, text: text}
	case errors.Is(err, context.DeadlineExceeded):
		return &refusal{reason: authorizerDown, text: notInTime, cause: err}
	}
	return &refusal{reason: authorizerDown, text: text, cause: err}
}

// refusalForCloser is refusalFor for an error with a CloseSocket method.
func refusalForCloser(why protocol.Close, err error) *refusal {
	no := &refusal{text: why.Reason, cause: err}
	switch {
	case why == wire.CloseRoomFull:
		no.reason = roomFull
	case why.Code == wire.CodeRestart:
		no.reason = draining
	case why.Code == wire.CodeTryLater:
		no.reason = overloaded
	case why.Code == wire.CodePolicy:
		no.reason = refused
	default:
		return nil
	}
	return no
}

// refuse answers a request that is not upgraded.
func (s *Server) refuse(w http.ResponseWriter, no *refusal, t admission) {
	s.admitter.refusals.add(recordOf(no, t))
	w.Header().Set("Connection", "close") // frames sent with the request must not be read as another request
	writeRefusal(w, no.shown())
	// Flush before the request counts as answered, since shutdown waits no longer than that.
	_ = http.NewResponseController(w).Flush()
}

// shown returns what the client is told.
func (no *refusal) shown() web.Refusal {
	row := refusalTable[no.reason]
	return web.Refusal{Reason: row.label, Status: cmp.Or(no.status, row.status), Retry: row.retry, Text: no.text}
}

func writeRefusal(w http.ResponseWriter, no web.Refusal) {
	h := w.Header()
	body := no.Text + "\n"
	h.Set("Content-Type", "text/plain; charset=utf-8")
	h.Set("Content-Length", strconv.Itoa(len(body)))
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Cache-Control", "no-store")
	h.Set("Weft-Reason", no.Reason)
	if no.Retry > 0 {
		h.Set("Retry-After", strconv.Itoa(no.Retry))
	}
	if no.Status == http.StatusUnauthorized {
		h.Set("WWW-Authenticate", "Bearer") // a 401 must name a scheme
	}
	w.WriteHeader(no.Status)
	_, _ = io.WriteString(w, body)
}
