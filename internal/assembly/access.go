package assembly

import (
	"net"
	"net/http"
	"net/netip"
	"os"
	"strings"

	"github.com/weftsync/weft/room/roomhttp"
)

// KnownHosts are the host names accepted by the admin address, and by the API when it has no keys.
// Without this check, a web page could point its own name here, even a name known only on a local
// network, and read the responses as same-origin.
type KnownHosts []string

// HostsOf returns the machine's names, the listen host and the configured names.
func HostsOf(listen string, also []string) KnownHosts {
	own, _, _ := net.SplitHostPort(listen)
	machine, _ := os.Hostname() // the host may have no name
	return append(KnownHosts{own, machine, "localhost"}, also...)
}

// NameIn returns a request's Host without its port, brackets and final dot.
func NameIn(host string) string {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	return strings.TrimSuffix(strings.Trim(host, "[]"), ".")
}

// Has reports whether a request's Host is a known name or an IP address.
func (k KnownHosts) Has(host string) bool {
	name := NameIn(host)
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

// OnThisMachine grants full access to local programs. It rejects remote callers behind a local
// proxy, and pages from other sites in a browser.
type OnThisMachine struct {
	Known KnownHosts
	// UseKeys tells a remote caller how to get access, and UnknownHost a caller who has used another name.
	UseKeys     string
	UnknownHost func(host string) string
}

// Authenticate implements [roomhttp.Access].
func (m OnThisMachine) Authenticate(r *http.Request) (roomhttp.Caller, error) {
	host, _, _ := net.SplitHostPort(r.RemoteAddr)
	// By default, nginx adds no header, but most of its releases speak HTTP/1.0.
	direct := net.ParseIP(host).IsLoopback() && r.ProtoAtLeast(1, 1)
	for _, name := range forwarding {
		direct = direct && r.Header.Values(name) == nil
	}
	if !direct {
		return nil, Forbidden("without API keys, only direct requests from the server's own machine are allowed, and none in HTTP/1.0: " + m.UseKeys)
	}
	if err := m.CheckSite(r); err != nil {
		return nil, err
	}
	return local{}, nil
}

// CheckSite refuses a request that a page of another site may have sent.
func (m OnThisMachine) CheckSite(r *http.Request) error {
	switch {
	case !m.Known.Has(r.Host):
		return Forbidden(m.UnknownHost(r.Host))
	case !fromNoOtherSite(r):
		return Forbidden("requests from another site's page are not allowed")
	}
	return nil
}

// Unavailable responds with 503. API requests get a problem document, as they would from the API.
func Unavailable(w http.ResponseWriter, r *http.Request, detail string) {
	const status = http.StatusServiceUnavailable
	if strings.HasPrefix(r.URL.Path, "/v1/") {
		(&roomhttp.Problem{Title: http.StatusText(status), Status: status, Detail: detail}).Answer(w)
		return
	}
	w.Header().Set("Retry-After", "1")
	Plain(w, status, detail)
}

// forwarding lists headers that proxies add.
var forwarding = []string{"Forwarded", "X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto", "X-Real-Ip", "Via"}

// fromNoOtherSite reports whether r comes from a non-browser client or a same-origin page.
func fromNoOtherSite(r *http.Request) bool {
	if site := r.Header.Get("Sec-Fetch-Site"); site != "" && site != "same-origin" && site != "none" {
		return false
	}
	origin := r.Header.Get("Origin")
	return origin == "" || strings.EqualFold(origin, "http://"+r.Host)
}

// Forbidden returns the API's refusal of a caller.
func Forbidden(detail string) error {
	return &roomhttp.Problem{Title: http.StatusText(http.StatusForbidden), Status: http.StatusForbidden, Detail: detail}
}

// local is any local caller.
type local struct{}

func (local) ID() string              { return "this machine" }
func (local) May(string, string) bool { return true }
