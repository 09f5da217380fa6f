package server

import (
	"cmp"
	"net"
	"net/http"
	"os"
	"strings"
	"sync/atomic"

	"github.com/weftsync/weft/authz/apikeys"
	"github.com/weftsync/weft/authz/revoke"
	"github.com/weftsync/weft/cmd/weft/adminpage"
	"github.com/weftsync/weft/cmd/weft/internal/settings"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/files"
	"github.com/weftsync/weft/room/roomhttp"
)

// api serves the HTTP API, and the admin page at /. It responds even before the rooms are
// available.
type api struct {
	handler atomic.Pointer[http.Handler]
	hooks   *webhooks      // nil without webhooks; set before start
	files   *files.Service // nil while files are off; set before start
	keys    keys           // empty if the settings have none
	access  roomhttp.Access
	standby *standby // nil unless this is a single node with an archive
}

// keys are API keys that give a caller's connection the keyedIdleTimeout.
type keys struct{ apikeys.Keys }

func (k *keys) Authenticate(r *http.Request) (roomhttp.Caller, error) {
	who, err := k.Keys.Authenticate(r)
	if c, ok := r.Context().Value(callerKey{}).(*caller); ok && err == nil {
		if conn, ok := c.conn.(*headerConn); ok {
			conn.keyed.Store(true)
		}
	}
	return who, err
}

// newAPI returns an API that knows its callers, but has no rooms yet.
func (s *server) newAPI() (*api, error) {
	o := s.settings
	a := &api{access: onThisMachine{hostsOf(cmp.Or(o.APIListen, o.AdminListen), o.AdminHosts)}, standby: s.standby}
	if o.APIKeys != nil {
		if err := a.keys.Set(o.APIKeys.Content); err != nil {
			return nil, o.APIKeys.Refuse(err)
		}
		s.files.add(o.APIKeys, a.keys.Set)
		a.access = &a.keys
	}
	return a, nil
}

func (a *api) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == "/" {
		adminpage.Handler().ServeHTTP(w, r)
		return
	}
	if a.standby.offers() {
		if !authenticated(a.access, w, r) {
			return
		}
		a.standby.call(r.Context())
	}
	if h := a.handler.Load(); h != nil {
		(*h).ServeHTTP(w, r)
		return
	}
	unavailable(w, r, "starting: /readyz at the admin address shows what the server is waiting for")
}

// unavailable responds with 503. API requests get a problem document, as they would from the API.
func unavailable(w http.ResponseWriter, r *http.Request, detail string) {
	const status = http.StatusServiceUnavailable
	if strings.HasPrefix(r.URL.Path, "/v1/") {
		(&roomhttp.Problem{Title: http.StatusText(status), Status: status, Detail: detail}).Answer(w)
		return
	}
	w.Header().Set("Retry-After", "1")
	plain(w, status, detail)
}

// beside serves API requests and passes the rest to admin. If the API has its own address, admin
// gets all requests.
func (a *api) beside(admin http.Handler, own string) http.Handler {
	if own != "" {
		return admin
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/" || strings.HasPrefix(r.URL.Path, "/v1/") {
			a.ServeHTTP(w, r)
			return
		}
		admin.ServeHTTP(w, r)
	})
}

// start connects the API to the rooms.
func (a *api) start(s *server, host room.Host, revoked *revoke.List) error {
	o := s.settings
	c := roomhttp.Config{
		Host: host, Access: a.access, Node: nodeName(o), Limits: o.Rooms.Limits, Budget: o.Rooms.Budget,
		DeletedRoomTTL: o.DeletedRoomTTL, Logger: s.log, Registerer: s.metrics, Revocations: revoked,
		Version: s.build.Version, Settings: map[string]roomhttp.Setting{}, Files: a.files,
	}
	for name, v := range o.Values(s.table) {
		c.Settings[name] = roomhttp.Setting(v)
	}
	if a.hooks != nil {
		c.Webhooks = a.hooks.desk()
	}
	handler, err := roomhttp.New(c)
	if err == nil {
		a.handler.Store(&handler)
	}
	return err
}

// revocations returns the revocation list, which is stored with the rooms if they are persistent.
func revocations(rooms roomHost) *revoke.List {
	if kept, ok := rooms.host().(revoke.Memos); ok {
		return revoke.New(kept)
	}
	if l, ok := rooms.(*localRooms); ok {
		if kept, ok := l.storage.Storage.(revoke.Memos); ok {
			return revoke.New(kept)
		}
	}
	return revoke.New(nil)
}

// nodeName returns this node's name, even outside a cluster.
func nodeName(o *settings.Server) string {
	host, _ := os.Hostname() // the host may have no name
	return cmp.Or(o.Cluster.NodeName, host, "weft")
}

// onThisMachine grants full access to local programs. It rejects remote callers behind a local
// proxy, and pages from other sites in a browser.
type onThisMachine struct{ known knownHosts }

// forwarding lists headers that proxies add.
var forwarding = []string{"Forwarded", "X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto", "X-Real-Ip", "Via"}

func (m onThisMachine) Authenticate(r *http.Request) (roomhttp.Caller, error) {
	host, _, _ := net.SplitHostPort(r.RemoteAddr)
	direct := net.ParseIP(host).IsLoopback()
	for _, name := range forwarding {
		direct = direct && r.Header.Values(name) == nil
	}
	switch {
	case !direct:
		return nil, forbidden("without API keys, only direct requests from the server's own machine are allowed: set --api-keys-file")
	case !m.known.has(r.Host):
		return nil, forbidden(unknownHost(r.Host))
	case !fromNoOtherSite(r):
		return nil, forbidden("requests from another site's page are not allowed")
	}
	return local{}, nil
}

// fromNoOtherSite reports whether r comes from a non-browser client or a same-origin page.
func fromNoOtherSite(r *http.Request) bool {
	if site := r.Header.Get("Sec-Fetch-Site"); site != "" && site != "same-origin" && site != "none" {
		return false
	}
	origin := r.Header.Get("Origin")
	return origin == "" || strings.EqualFold(origin, "http://"+r.Host)
}

func forbidden(detail string) error {
	return &roomhttp.Problem{Title: http.StatusText(http.StatusForbidden), Status: http.StatusForbidden, Detail: detail}
}

// local is any local caller.
type local struct{}

func (local) ID() string              { return "this machine" }
func (local) May(string, string) bool { return true }
