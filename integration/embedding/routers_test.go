package embedding

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"runtime"
	"testing"

	"github.com/gin-gonic/gin"
	"github.com/go-chi/chi/v5"
	"github.com/labstack/echo/v5"

	"github.com/weftsync/weft"
	"github.com/weftsync/weft/authz"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/wire/canvas"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/wefttest"
	"github.com/weftsync/weft/wsconn"
)

type routerKey struct{}

// routers serve /orgs/ORG/sync, and answer /orgs/ORG/boards. org reads ORG from an object that the router reuses.
var routers = map[string]struct {
	mount func(sync http.Handler) http.Handler
	org   func(ctx context.Context) string
}{
	"chi": {
		func(sync http.Handler) http.Handler {
			r := chi.NewRouter()
			r.Handle("/orgs/{org}/sync", sync)
			r.Get("/orgs/{org}/boards", func(http.ResponseWriter, *http.Request) {})
			return r
		},
		func(ctx context.Context) string { return chi.URLParamFromCtx(ctx, "org") },
	},
	"gin": {
		func(sync http.Handler) http.Handler {
			gin.SetMode(gin.ReleaseMode)
			r := gin.New()
			r.GET("/orgs/:org/sync", func(c *gin.Context) {
				sync.ServeHTTP(c.Writer, c.Request.WithContext(context.WithValue(c.Request.Context(), routerKey{}, c)))
			})
			r.GET("/orgs/:org/boards", func(*gin.Context) {})
			return r
		},
		func(ctx context.Context) string { return ctx.Value(routerKey{}).(*gin.Context).Param("org") },
	},
	"echo": {
		func(sync http.Handler) http.Handler {
			r := echo.New()
			r.GET("/orgs/:org/sync", func(c *echo.Context) error {
				sync.ServeHTTP(c.Response(), c.Request().WithContext(context.WithValue(c.Request().Context(), routerKey{}, c)))
				return nil
			})
			r.GET("/orgs/:org/boards", func(*echo.Context) error { return nil })
			return r
		},
		func(ctx context.Context) string { return ctx.Value(routerKey{}).(*echo.Context).Param("org") },
	},
}

var servers = map[string]func(*testing.T, authz.AuthorizerFunc) http.Handler{
	"weft": func(t *testing.T, authorize authz.AuthorizerFunc) http.Handler {
		return wefttest.Start(t, weft.Config{Authorize: authorize})
	},
	"wsconn": func(t *testing.T, authorize authz.AuthorizerFunc) http.Handler {
		server, err := wsconn.NewServer(wsconn.Config{Rooms: room.NewManager(room.Config{}), Authorizer: authorize})
		must(t, err)
		t.Cleanup(func() { must(t, server.End(wsconn.EndConfig{})) })
		return server
	},
}

func TestRefreshSeesItsOwnRequest(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // so that a router's pool hands out the object that it got last
	for routerName, router := range routers {
		for serverName, start := range servers {
			t.Run(routerName+"/"+serverName, func(t *testing.T) {
				seen := make(chan string, 2)
				web := httptest.NewServer(router.mount(start(t, func(ctx context.Context, r weft.Request) (weft.Grant, error) {
					seen <- fmt.Sprint(router.org(ctx), " ", r.Handshake.URL.Path)
					return weft.Grant{Permission: weft.ReadWrite}, nil
				})))
				defer web.Close()
				ctx, cancel := context.WithTimeout(t.Context(), poll.Timeout)
				defer cancel()
				page, err := canvas.DialWithRetry(ctx, canvas.URL(web.URL+"/orgs/acme/sync", "plan", "bob", "token"))
				must(t, err)
				defer page.CloseNow()
				for range 20 {
					answer, err := http.Get(web.URL + "/orgs/globex/boards")
					must(t, err)
					must(t, answer.Body.Close())
				}
				must(t, page.Send(ctx, `{"type":"auth-refresh","token":"token"}`))
				for _, call := range []string{"connect", "refresh"} {
					select {
					case got := <-seen:
						if got != "acme /orgs/acme/sync" {
							t.Errorf("at the %s, the authorizer sees %s", call, got)
						}
					case <-ctx.Done():
						t.Fatalf("the authorizer is not asked at the %s", call)
					}
				}
			})
		}
	}
}
