package wsconn

import (
	"net/url"
	"strings"
	"time"
	"unicode/utf8"
)

// refusalKind is what was refused. Its value is the message in the log.
type refusalKind string

const (
	refusedConnections refusalKind = "connections were refused" // also a page's requests for files
	refusedTokens      refusalKind = "new tokens were not accepted"
	// closedConnections are those whose room cannot be loaded. They are upgraded, closed immediately, and
	// reconnect every half second.
	closedConnections refusalKind = "connections were closed immediately after opening"
)

const (
	// maxLogged and maxCause limit the bytes logged for a room id and an error, respectively.
	maxLogged = 100
	maxCause  = 300
	// minSecret is the minimum length of a token that is redacted from error text. A shorter one is
	// no secret and could match part of any word.
	minSecret = 4
)

// refusalRecord is all that is kept of one refusal. It has no token, and no part of the request's memory.
type refusalRecord struct {
	kind   refusalKind
	reason refusalReason // unused for closedConnections
	label  string        // the reason's name, or the close's reason
	text   string        // what the client was told
	cause  string        // for the operator
	at     time.Time

	room, client  string // truncated unless validIDs is set
	validIDs      bool
	subject, from string
}

// recordOf returns the record of a refused connection, request for a file, or new token.
func recordOf(no *refusal, t admission) refusalRecord {
	r := newRecord(refusedConnections, t)
	if t.refresh {
		r.kind = refusedTokens
	}
	r.reason, r.label = no.reason, refusalTable[no.reason].label
	r.text = truncate(withoutToken(no.text, t.token), maxCause)
	r.cause = r.text
	if no.cause != nil {
		r.cause = causeOf(no.cause, t.token)
	}
	return r
}

// recordOfClose returns the record of a client that was upgraded and closed immediately.
func recordOfClose(reason string, cause error, t admission) refusalRecord {
	r := newRecord(closedConnections, t)
	r.label, r.cause = reason, causeOf(cause, t.token)
	return r
}

func newRecord(kind refusalKind, t admission) refusalRecord {
	validIDs := t.room != "" && t.fits() == nil
	room, client := t.room, t.client
	if !validIDs {
		room, client = truncate(room, maxLogged), truncate(client, maxLogged)
	}
	return refusalRecord{
		kind: kind, at: time.Now(), validIDs: validIDs, subject: t.subject, from: t.from,
		room: strings.Clone(room), client: strings.Clone(client), // or they would keep the whole query in memory
	}
}

// causeOf returns an error's text for the log, truncated and with the token redacted.
func causeOf(err error, token string) string {
	return truncate(withoutToken(err.Error(), token), maxCause)
}

// withoutToken redacts a token from text, including its URL-escaped forms.
func withoutToken(text, token string) string {
	if len(token) < minSecret {
		return text
	}
	return strings.NewReplacer(token, "…", url.QueryEscape(token), "…", url.PathEscape(token), "…").Replace(text)
}

// truncate truncates s to n bytes at a rune boundary.
func truncate(s string, n int) string {
	if len(s) <= n {
		return s
	}
	for n > 0 && !utf8.RuneStart(s[n]) {
		n--
	}
	return s[:n] + "…"
}
