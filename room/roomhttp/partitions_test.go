package roomhttp

import (
	"context"
	"net/http"
	"testing"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/room"
)

// shared is a host with two owned partitions and one without an owner.
type shared struct {
	room.Host
	driver.Cluster
}

func (h shared) Driver() driver.Host { return driver.Host{Env: driver.NewEnv("", nil), Cluster: h} }

func (shared) Owners(context.Context) ([]string, error) { return []string{"a.1", "", "b.1"}, nil }

func TestPartitions(t *testing.T) {
	x := start(t)
	x.get("/v1/partitions").is(200, `{"owners":[]}`)
	serve(t, shared{Host: x.host}).get("/v1/partitions").is(200, `{"owners":["a.1",null,"b.1"]}`)
}

// limited is a caller with only some scopes.
type limited []string

func (l limited) Authenticate(*http.Request) (Caller, error) { return l, nil }
func (limited) ID() string                                   { return "ci" }
func (l limited) May(scope, _ string) bool {
	for _, s := range l {
		if s == scope {
			return true
		}
	}
	return false
}

func TestMe(t *testing.T) {
	start(t).get("/v1/me").is(200, `{"id":"","scopes":["rooms:read","rooms:write","sessions","nodes","webhooks","admin","rooms:edit"]}`)
	x := start(t, func(c *Config) { c.Access = limited{RoomsRead} })
	x.get("/v1/me").is(200, `{"id":"ci","scopes":["rooms:read"]}`)
	x.get("/v1/partitions").is(403, `{"title":"Forbidden","status":403,"detail":"the API key needs the scope nodes"}`)
	if x := start(t, func(c *Config) { c.Access = limited{} }); x.get("/v1/me").status != 200 {
		t.Error("a key without a scope cannot ask what it may do")
	}
}
