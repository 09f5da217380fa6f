package wsconn

import (
	"net/http"
	"slices"
	"sync"

	"github.com/weftsync/weft/authz"
	"github.com/weftsync/weft/internal/text/setting"
	"github.com/weftsync/weft/internal/transport/web"
)

// acceptCookieWarning stands in for a server's cookieWarning where [Accept] has no server.
var acceptCookieWarning sync.Once

// cookieReader is an authorizer that can tell whether it reads cookies.
type cookieReader interface{ ReadsCookies() bool }

func readsCookies(a authz.Authorizer) bool {
	if reader, ok := a.(cookieReader); ok {
		return reader.ReadsCookies()
	}
	return readsRequests(a)
}

// withoutForeignCookies returns the request that the authorizer may see. A browser adds the user's cookies whichever site
// opens the socket, so those of another origin count only if the server has a list of origins. s and r may be nil.
func (e *admitter) withoutForeignCookies(s *Server, r *http.Request) *http.Request {
	if r == nil || r.Header.Get("Origin") == "" || !hasCookies(r) || web.IsSameOrigin(r) {
		return r
	}
	if s != nil && s.config.AllowedOrigins != nil {
		return r
	}
	warning, spelling := &acceptCookieWarning, setting.Spelling{}
	if s != nil {
		warning, spelling = &s.cookieWarning, s.config.env.Spelling
	}
	if readsCookies(e.authorizer) {
		warning.Do(func() {
			const text = "the authorizer gets no cookies from pages of another origin; if it needs them, list your pages' origins in %s"
			e.log.Warn(spelling.Sprintf(text, setting.AllowedOrigins), "from", truncate(r.Header.Get("Origin"), maxLogged))
		})
	}
	r = r.Clone(r.Context())
	r.Header.Del("Cookie")
	return r
}

func hasCookies(r *http.Request) bool {
	return slices.ContainsFunc(r.Header["Cookie"], func(line string) bool { return line != "" })
}
