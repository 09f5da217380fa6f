package roomhttp

import (
	"context"
	"net/http"
	"testing"
)

// tenant is limited to some rooms.
type tenant struct{ limited }

func (c tenant) Authenticate(*http.Request) (Caller, error) { return c, nil }
func (tenant) RoomPatterns() []string                       { return []string{"acme/*"} }

func TestHealth(t *testing.T) {
	if x := start(t); x.get("/v1/health").status != http.StatusNotFound {
		t.Error("a server that checks nothing has an opinion")
	}
	with := func(access Access, findings ...Finding) func(*Config) {
		return func(c *Config) {
			c.Node, c.Access, c.Health = "n", access, func(context.Context) []Finding { return findings }
		}
	}
	start(t, with(nil)).get("/v1/health").is(200, `{"status":"ok","node":"n","findings":[]}`)

	findings := []Finding{{Warning, "slow", "a", nil, nil}, {Critical, "closed", `room "x"`, []string{"repair it"}, []string{"m"}}, {Warning, "slow", "b", nil, nil}}
	start(t, with(limited{Nodes}, findings...)).get("/v1/health").is(200, `{"status":"critical","node":"n","findings":[`+
		`{"severity":"critical","effect":"closed","cause":"room \"x\"","advice":["repair it"],"nodes":["m"]},`+
		`{"severity":"warning","effect":"slow","cause":"a"},{"severity":"warning","effect":"slow","cause":"b"}]}`)
	for _, access := range []Access{limited{Sessions}, tenant{limited{Nodes}}} {
		start(t, with(access, findings...)).get("/v1/health").is(200,
			`{"status":"critical","node":"n","findings":[{"severity":"critical","effect":"closed"},{"severity":"warning","effect":"slow"}]}`)
	}
}

func TestMeNamesItsRooms(t *testing.T) {
	start(t, func(c *Config) { c.Access = tenant{limited{Sessions}} }).get("/v1/me").is(200, `{"id":"ci","scopes":["sessions"],"rooms":["acme/*"]}`)
}
