package server

import (
	"net/http"
	"regexp"

	"github.com/weftsync/weft/internal/assembly"
)

// onlyKnown rejects requests for unknown host names. An empty Host is allowed, since browsers never send
// one. Load balancers may use any name for health checks, but get only the status.
func onlyKnown(k assembly.KnownHosts, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Host == "" || k.Has(r.Host):
			next.ServeHTTP(w, r)
		case (r.URL.Path == "/livez" || r.URL.Path == "/readyz") && !r.URL.Query().Has("verbose"):
			next.ServeHTTP(statusOnly{w, "the reason is not shown to an " + unknownHost(r.Host)}, r)
		default:
			assembly.Plain(w, http.StatusMisdirectedRequest, unknownHost(r.Host))
		}
	})
}

// plainName matches the names that are safe to repeat in an answer, and to paste into a shell.
var plainName = regexp.MustCompile(`^\w[\w.-]{0,252}$`)

// unknownHost says how to allow a request's Host.
func unknownHost(host string) string {
	name := assembly.NameIn(host)
	if !plainName.MatchString(name) {
		name = "NAME"
	}
	return "unknown host name: use the IP address, or allow the name with --admin-known-hosts " + name +
		" or WEFT_ADMIN_KNOWN_HOSTS=" + name + " (separate several names with commas)"
}

// statusOnly replaces the body of a health check, which may name rooms and quote errors.
type statusOnly struct {
	http.ResponseWriter
	failure string // the body unless the status is 200
}

func (statusOnly) Write(b []byte) (int, error) { return len(b), nil }

func (w statusOnly) WriteHeader(status int) {
	text := "ok"
	if status != http.StatusOK {
		text = w.failure
	}
	assembly.Plain(w.ResponseWriter, status, text)
}
