package roomhttp

import (
	"fmt"
	"testing"

	"github.com/weftsync/weft/internal/wire/apiv1"
)

func TestEditScopeRevertsOnlyItsOwnChanges(t *testing.T) {
	p := startPast(t)
	write := func(key, user, entity string) {
		body := `{"clientId":"` + entity + `","documentPatches":[{"` + entity + `/N":{"_exists":true}}]}`
		p.do("PATCH", "/v1/rooms/r/document", body, "Who", key, onBehalfOf, user).is(200, `{"timestamp":"*"}`)
	}
	write(editor, "Robot", "first")
	write(editor, "ada", "second")
	write(editor, "ada", "third")
	write("backend", "cleo", "fourth")
	for _, c := range []struct {
		who             string
		status, deleted int
	}{
		{`"subject":"bob"`, 403, 0},
		{`"subject":"ada"`, 403, 0}, // she has also made a change herself
		{`"subject":"cleo"`, 403, 0},
		{`"clientId":"server"`, 403, 0},
		{`"authors":[{"subject":"Robot"},{"subject":"eve"}]`, 403, 0},
		{`"subject":"Robot"`, 200, 1},
		{`"subject":"ada","clientId":"second"`, 200, 1},
		{`"subject":"editor"`, 200, 1},
	} {
		a := p.post("revert", fmt.Sprintf(`{"from":%d,%s}`, p.ada, c.who), "Who", editor)
		var done apiv1.Reverted
		if a.status == 200 {
			a.decode(&done)
		}
		if a.status != c.status || done.Deleted != c.deleted {
			t.Errorf("%s: %d %s", c.who, a.status, a.body)
		}
	}
	if a := p.do("DELETE", "/v1/rooms/r?erase=true", "", "Who", editor); a.status != 403 {
		t.Errorf("an erasure gets %d", a.status)
	}
}
