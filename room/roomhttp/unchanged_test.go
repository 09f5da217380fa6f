package roomhttp

import (
	"fmt"
	"testing"
)

func TestUnchangedSinceGuardsTheNamedComponents(t *testing.T) {
	p := startPast(t)
	for _, c := range []struct {
		since  any
		patch  string
		status int
	}{
		{p.bob, `{"c/N":{"_exists":true},"b/N":{"y":1}}`, 412},
		{p.bob, `{"c/N":{"_exists":true},"b/N":{}}`, 412},
		{p.ada, `{"a/N":{"_exists":true}}`, 412}, // bob has deleted it
		{p.ada, `{"c/N":{"_exists":true}}`, 200},
		{p.eve, `{"b/N":{"x":4}}`, 200},
		{p.eve, `{"b/N":{"_exists":false}}`, 412},
		{"", `{"b/N":{"x":5}}`, 400},
		{p.eve, `7`, 400},
	} {
		a := p.do("PATCH", fmt.Sprint("/v1/rooms/r/document?unchangedSince=", c.since), `{"documentPatches":[`+c.patch+`]}`)
		if a.status != c.status {
			t.Errorf("%s since %v: %d %s", c.patch, c.since, a.status, a.body)
		}
	}
}
