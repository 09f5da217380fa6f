package wsconn

import (
	"encoding/base64"
	"iter"
	"net/http"
	"strings"
	"time"

	"github.com/gobwas/ws"
)

// Subprotocol is the WebSocket subprotocol that a server must select if a client offers it. The browser module offers it
// together with a second one that holds its token, because proxies log URLs, and a page can set no other header.
// A browser fails the socket if the server selects neither, and a response must never repeat the second.
const Subprotocol = "weft"

const (
	subprotocolHeader = "Sec-Websocket-Protocol"
	// A subprotocol's name allows few characters, so a token with others is encoded.
	plainTokenPrefix   = Subprotocol + ".token."
	encodedTokenPrefix = Subprotocol + ".base64url."
)

var errEncodedToken = &ConnectError{codeMissingToken, "the token in Sec-WebSocket-Protocol is not base64url without padding"}

// subprotocols lists the subprotocols that a request offers. r may be nil.
func subprotocols(r *http.Request) iter.Seq[string] {
	return func(yield func(string) bool) {
		if r == nil {
			return
		}
		for _, line := range r.Header[subprotocolHeader] {
			for name := range strings.SplitSeq(line, ",") {
				if !yield(strings.TrimSpace(name)) {
					return
				}
			}
		}
	}
}

// offeredToken returns the token among a request's subprotocols, or "". r may be nil.
func offeredToken(r *http.Request) (string, error) {
	for name := range subprotocols(r) {
		if token, ok := strings.CutPrefix(name, plainTokenPrefix); ok {
			return strings.ToValidUTF8(token, "\uFFFD"), nil
		}
		if encoded, ok := strings.CutPrefix(name, encodedTokenPrefix); ok {
			token, err := base64.RawURLEncoding.DecodeString(encoded)
			if err != nil {
				return "", errEncodedToken
			}
			return strings.ToValidUTF8(string(token), "\uFFFD"), nil
		}
	}
	return "", nil
}

// upgraderFor returns an upgrader whose response selects [Subprotocol] if the request offers it.
func upgraderFor(r *http.Request, timeout time.Duration) ws.HTTPUpgrader {
	upgrader := ws.HTTPUpgrader{Timeout: timeout, Header: http.Header{}}
	for name := range subprotocols(r) {
		if name == Subprotocol {
			upgrader.Header.Set(subprotocolHeader, Subprotocol)
		}
	}
	return upgrader
}
