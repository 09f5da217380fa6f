package wsconn

import (
	"net/http"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
)

// anySubdomain, at the start of an origin's host, matches one or more labels.
const anySubdomain = "*."

// isOrigin reports whether text is an Origin header that a browser could send, or a wildcard
// pattern for one.
func isOrigin(text string) bool {
	u, err := url.Parse(strings.Replace(text, "://"+anySubdomain, "://", 1))
	if err != nil || u.Scheme == "" || u.Scheme == "ws" || u.Scheme == "wss" || !isHost(u.Scheme, u.Hostname()) || !isPort(u.Port()) || strings.ContainsAny(text, "*") && !strings.Contains(text, "://"+anySubdomain) {
		return false
	}
	host := u.Host
	for _, c := range host {
		if c == '*' || c > '~' { // browsers send the name in ASCII
			return false
		}
	}
	usual := map[string]string{"http": "80", "https": "443"}[u.Scheme] // browsers omit the default port
	return strings.Replace(text, anySubdomain, "", 1) == strings.ToLower(u.Scheme+"://"+host) && (u.Port() == "" || u.Port() != usual) && !strings.HasSuffix(host, ":")
}

// isHost reports whether host is written as a browser would write it. An IP address must be in its
// shortest form.
func isHost(scheme, host string) bool {
	if host == "." { // the usual host of a desktop app's own scheme
		return scheme != "http" && scheme != "https"
	}
	if addr, err := netip.ParseAddr(host); err == nil {
		return addr.String() == host
	}
	last := host[strings.LastIndexByte(host, '.')+1:]
	return host != "" && !strings.Contains(host, ":") && strings.Trim(last, "0123456789") != ""
}

func isPort(port string) bool {
	n, err := strconv.ParseUint(port, 10, 16)
	return port == "" || err == nil && strconv.FormatUint(n, 10) == port
}

// originProblem says why an entry of AllowedOrigins is invalid, or returns "".
func originProblem(text string) string {
	switch {
	case text == "null" || strings.HasPrefix(text, "file:"):
		return "has null or file://, which any local file or sandboxed frame can send: a desktop app, as in Electron, must load its page from a scheme of its own, such as app://."
	case !isOrigin(text):
		return "has an entry that is not an origin as browsers send it, such as https://app.example.com: lower case, without a path or a default port; https://*.example.com matches all subdomains of example.com"
	}
	return ""
}

const originRefused = "this origin is not allowed to connect"

// allows reports whether a request's origin may connect. A request without one is not from another site's page.
func (s *Server) allows(r *http.Request) bool {
	origin := r.Header.Get("Origin")
	switch {
	case origin == "":
		return true
	case s.config.AllowedOrigins == nil:
		return s.config.CheckOrigin == nil || s.config.CheckOrigin(r)
	}
	for _, allowed := range s.config.AllowedOrigins {
		if origin == allowed {
			return true
		}
		scheme, host, ok := strings.Cut(allowed, "://"+anySubdomain)
		if rest, same := strings.CutPrefix(origin, scheme+"://"); ok && same && strings.HasSuffix(rest, "."+host) && rest != "."+host {
			return true
		}
	}
	return false
}
