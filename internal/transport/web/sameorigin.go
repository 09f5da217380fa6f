package web

import (
	"net/http"
	"strings"
)

// This file compares the origin of a page with the address that it has called.

// IsSameOrigin reports whether a request's Origin names the host and port that the browser has called, directly or through a proxy.
// It cannot compare the schemes, since TLS ends at the proxy.
func IsSameOrigin(r *http.Request) bool {
	scheme, origin, _ := strings.Cut(r.Header.Get("Origin"), "://")
	defaultPort := ":80"
	if scheme == "https" {
		defaultPort = ":443"
	}
	matches := func(host string) bool {
		return strings.EqualFold(origin, strings.TrimSuffix(strings.TrimSpace(host), defaultPort))
	}
	forwarded, _, _ := strings.Cut(r.Header.Get("X-Forwarded-Host"), ",")
	return origin != "" && (matches(r.Host) || matches(forwarded))
}
