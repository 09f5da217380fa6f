package server

import (
	"net"
	"net/http"
	"net/netip"
	"os"
	"strings"
)

// knownHosts are the host names accepted by the admin address, and by the API when it has no keys.
// Without this check, a web page could point its own name here, even a name known only on a local
// network, and read the responses as same-origin.
type knownHosts []string

// hostsOf returns the machine's names, the listen host and the configured names.
func hostsOf(listen string, also []string) knownHosts {
	own, _, _ := net.SplitHostPort(listen)
	machine, _ := os.Hostname() // the host may have no name
	return append(knownHosts{own, machine, "localhost"}, also...)
}

// only rejects requests for unknown host names. An empty Host is allowed, since browsers never send
// one. Load balancers may use any name for health checks, but get only the status.
func (k knownHosts) only(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Host == "" || k.has(r.Host):
			next.ServeHTTP(w, r)
		case (r.URL.Path == "/livez" || r.URL.Path == "/readyz") && !r.URL.Query().Has("verbose"):
			next.ServeHTTP(statusOnly{w}, r)
		default:
			plain(w, http.StatusMisdirectedRequest, unknownHost)
		}
	})
}

const unknownHost = "unknown host name: use the IP address, or set --admin-known-hosts"

// statusOnly replaces the body of a health check, which may name rooms and quote errors.
type statusOnly struct{ http.ResponseWriter }

func (statusOnly) Write(b []byte) (int, error) { return len(b), nil }

func (w statusOnly) WriteHeader(status int) {
	text := "ok"
	if status != http.StatusOK {
		text = "the reason is not shown to an " + unknownHost
	}
	plain(w.ResponseWriter, status, text)
}

// has reports whether a request's Host is a known name or an IP address.
func (k knownHosts) has(host string) bool {
	name := host
	if h, _, err := net.SplitHostPort(host); err == nil {
		name = h
	}
	name = strings.TrimSuffix(strings.Trim(name, "[]"), ".")
	if _, err := netip.ParseAddr(name); err == nil {
		return true
	}
	for _, known := range k {
		if known = strings.TrimSuffix(known, "."); known != "" && strings.EqualFold(name, known) {
			return true
		}
	}
	return strings.HasSuffix(strings.ToLower(name), ".localhost") // browsers never look these up
}
