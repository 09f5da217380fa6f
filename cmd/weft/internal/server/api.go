package server

import (
	"cmp"
	"net/http"
	"strings"
	"sync/atomic"

	"github.com/weftsync/weft/authz/apikeys"
	"github.com/weftsync/weft/cmd/weft/adminpage"
	"github.com/weftsync/weft/internal/assembly"
	"github.com/weftsync/weft/room/roomhttp"
)

// api serves the HTTP API, and the admin page at /. It responds even before the rooms are
// available.
type api struct {
	handler atomic.Pointer[http.Handler]
	keys    keys // empty if the settings have none
	access  roomhttp.Access
	standby *standby // nil unless this is a single node with an archive
}

// keys are API keys. Authenticating with one gives the caller's connection the keyedIdleTimeout.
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

// newAPI returns an API that can authenticate callers, but has no rooms yet.
func (s *server) newAPI() (*api, error) {
	o := s.settings
	a := &api{access: onThisMachine(assembly.HostsOf(cmp.Or(o.APIListen, o.AdminListen), o.AdminHosts)), standby: s.standby}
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
		a.standby.requestRooms(r.Context())
	}
	if h := a.handler.Load(); h != nil {
		(*h).ServeHTTP(w, r)
		return
	}
	assembly.Unavailable(w, r, "starting: /readyz at the admin address shows what the server is waiting for")
}

// withAdmin serves API requests and passes the rest to admin. If the API has its own address, admin
// gets all requests.
func (a *api) withAdmin(admin http.Handler, own string) http.Handler {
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
func (a *api) start(s *server, c roomhttp.Config) error {
	o := s.settings
	c.Access, c.DeletedRoomTTL, c.Settings = a.access, o.DeletedRoomTTL, map[string]roomhttp.Setting{}
	for name, v := range o.Values(s.table) {
		c.Settings[name] = roomhttp.Setting(v)
	}
	handler, err := roomhttp.New(c)
	if err == nil {
		a.handler.Store(&handler)
	}
	return err
}

// onThisMachine is the access to an API without keys.
func onThisMachine(known assembly.KnownHosts) assembly.OnThisMachine {
	return assembly.OnThisMachine{Known: known, UseKeys: "set --api-keys-file", UnknownHost: unknownHost}
}
