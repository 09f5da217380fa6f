package wsconn

import (
	"cmp"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/weftsync/weft/internal/wire"
)

// ConnectError is the error for an invalid or incomplete connect URL.
type ConnectError struct {
	// Code is machine-readable: invalid-url, missing-room-id, missing-client-id, missing-token,
	// invalid-room-id, invalid-client-id or request-too-large.
	Code    string
	message string
}

func (e *ConnectError) Error() string { return e.message }

const codeMissingToken = "missing-token"

// target identifies a client, the room it wants to join, and its address.
type target struct {
	room, client string
	build        int64  // of the page's application; see [client.outdated]
	from         string // address and port, for the log
	address      netip.Addr
}

// admission is a client's request for access. It is kept only until the request is decided.
type admission struct {
	target
	token   string
	subject string       // empty until the token is accepted
	refresh bool         // a connected client has sent a new token
	module  bool         // the client is the browser module
	inParts bool         // it takes long messages in parts
	request *pageRequest // nil unless the authorizer may read it
}

// ParseURL returns the query parameters of a connect URL, or of its path and
// query: none of them is empty, and no id is longer than 512 bytes. The error is a [*ConnectError]; it never
// quotes the URL, which may hold a token. The browser module has its token in the URL only with its option tokenInUrl.
func ParseURL(raw string) (roomID, clientID, token string, err error) {
	u, err := url.Parse(raw)
	if err != nil {
		return "", "", "", &ConnectError{"invalid-url", "Could not parse connect URL"}
	}
	t, err := parseAdmission(u.RawQuery, nil)
	return t.room, t.client, t.token, err
}

// parseAdmission parses a query the way browsers write it and the published server reads it: parts that
// cannot be decoded are taken literally. A token among the subprotocols of r, which may be nil, replaces the query's.
func parseAdmission(query string, r *http.Request) (admission, error) {
	// Clone the ids so that they do not keep the query alive, most of which is the token.
	has := values(query, "roomId", "clientId", "token", "build", "weft", "parts")
	t := admission{target: target{room: strings.Clone(has[0]), client: strings.Clone(has[1]), build: parseBuild(has[3])}, token: has[2], module: has[4] == "1"}
	t.inParts = t.module && has[5] == "1"
	offered, err := offeredToken(r)
	t.token = cmp.Or(offered, t.token)
	switch {
	case t.room == "":
		return t, &ConnectError{"missing-room-id", "Missing roomId query parameter"}
	case t.client == "":
		return t, &ConnectError{"missing-client-id", "Missing clientId query parameter"}
	case err != nil:
		return t, err
	case t.token == "" && r != nil:
		return t, &ConnectError{codeMissingToken, "Missing token query parameter, and no token in the header Sec-WebSocket-Protocol, which every proxy must pass on"}
	case t.token == "":
		return t, &ConnectError{codeMissingToken, "Missing token query parameter"}
	}
	return t, t.fits()
}

// fits returns an error if an id is too long.
func (t target) fits() error {
	switch {
	case wire.IsLongID(t.room):
		return &ConnectError{"invalid-room-id", "roomId is longer than 512 bytes, or than 1024 as JSON"}
	case wire.IsLongID(t.client):
		return &ConnectError{"invalid-client-id", "clientId is longer than 512 bytes, or than 1024 as JSON"}
	}
	return nil
}

// values returns the first value of each named parameter, or "" if it is absent. An untrusted query
// may be long, so it is scanned only once.
func values(query string, names ...string) []string {
	list, found := make([]string, len(names)), make([]bool, len(names))
	for part := range strings.SplitSeq(query, "&") {
		key, value, _ := strings.Cut(part, "=")
		n := slices.IndexFunc(names, func(name string) bool { return equalsEscaped(key, name) })
		if n < 0 || found[n] {
			continue
		}
		list[n], found[n] = unescape(value), true
		if !slices.Contains(found, false) {
			break
		}
	}
	return list
}

// equalsEscaped reports whether part equals name, allowing any character to be percent-encoded. name
// consists of letters.
func equalsEscaped(part, name string) bool {
	const digits = "0123456789abcdef"
	for i := range len(name) {
		c := name[i]
		switch {
		case part != "" && part[0] == c:
			part = part[1:]
		case len(part) > 2 && part[0] == '%' && part[1]|' ' == digits[c>>4] && part[2]|' ' == digits[c&15]:
			part = part[3:]
		default:
			return false
		}
	}
	return part == ""
}

func unescape(s string) string {
	if decoded, err := url.QueryUnescape(s); err == nil {
		return strings.ToValidUTF8(decoded, "\uFFFD")
	}
	return strings.ToValidUTF8(strings.ReplaceAll(s, "+", " "), "\uFFFD")
}
