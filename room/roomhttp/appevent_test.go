package roomhttp

import (
	"strings"
	"testing"
)

func TestEvent(t *testing.T) {
	x := start(t)
	const path = "/v1/rooms/r/events"
	x.do("POST", path, `{"saved":true}`).is(404, `{"title":"Not Found","status":404,"detail":"*"}`)
	x.create("r")
	ada := x.join("r", "ada")
	x.do("POST", path, `{"saved":true}`).is(204, "")
	ada.receives(`{"type":"event","event":{"saved":true}}`)
	x.do("POST", path, `{"saved"`).is(400, `{"title":"Bad Request","status":400,"detail":"*"}`)
	x.do("POST", path, `"`+strings.Repeat("x", maxEvent)+`"`).is(413, `{"title":"Request Entity Too Large","status":413,"detail":"*"}`)
}
