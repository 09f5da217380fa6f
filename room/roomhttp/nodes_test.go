package roomhttp

import (
	"testing"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/wire/apiv1"
)

func TestListSingleNode(t *testing.T) {
	x := start(t, func(c *Config) { c.Version = "v1" })
	x.join("r", "ada")
	x.get("/v1/nodes").is(200, `{"items":[{"id":"n1","name":"n1","state":"active","sockets":1,"rooms":1,"partitions":0,"version":"v1","startedAt":"*"}],"next":null}`)
	x.get("/v1/nodes?after=n1").is(200, `{"items":[],"next":null}`)
}

func TestConfig(t *testing.T) {
	start(t).get("/v1/config").is(200, `{}`)
	x := start(t, func(c *Config) { c.Settings = map[string]Setting{"listen": {":1", "--listen"}} })
	x.get("/v1/config").is(200, `{"listen":{"value":":1","source":"--listen"}}`)
}

func TestSetSingleNodeState(t *testing.T) {
	x := start(t)
	socket := x.connect("r", "ada")
	state := func(verb, is string) {
		t.Helper()
		x.do("POST", "/v1/nodes/n1/"+verb, "").is(200, `{"id":"n1","name":"n1","state":"`+is+`","sockets":"*","rooms":1,"partitions":0,"version":"","startedAt":"*"}`)
	}
	state("cordon", "cordoned")
	state("uncordon", "active")
	x.do("POST", "/v1/nodes/n1/drain", "").decode(new(apiv1.Node))
	if c := <-socket.closed; c != driver.CloseDrained {
		t.Errorf("closed with %v", c)
	}
	state("uncordon", "active")
	x.do("POST", "/v1/nodes/n2/drain", "").is(404, `{"title":"Not Found","status":404,"detail":"*"}`)
}
