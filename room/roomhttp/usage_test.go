package roomhttp

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/weftsync/weft/internal/wire/apiv1"
)

func TestUsageAndListsByPrefix(t *testing.T) {
	x := start(t, func(c *Config) { c.Access = only(RoomsRead) })
	key := []string{"Authorization", "Bearer secret"}
	for n := range maxLimit + 1 {
		x.create(fmt.Sprint("a1/", n))
	}
	for _, id := range []string{"a12/x", "a12/deleted", "b/x"} {
		x.create(id)
	}
	x.join("a12/x", "ada")
	if err := x.host.Delete(t.Context(), "a12/deleted", 0); err != nil {
		t.Fatal(err)
	}
	var one apiv1.Room
	x.get("/v1/rooms/a12%2Fx", key...).decode(&one)
	for prefix, want := range map[string]struct{ rooms, sessions int }{"a1/": {maxLimit + 1, 0}, "a12/": {1, 1}, "": {maxLimit + 2, 1}, "b/": {}} {
		var got apiv1.Usage
		x.get("/v1/usage?prefix="+prefix, key...).decode(&got)
		if got != (apiv1.Usage{Rooms: want.rooms, Sessions: want.sessions, DocumentBytes: int64(want.rooms * one.Bytes)}) {
			t.Errorf("%q uses %+v, want %+v", prefix, got, want)
		}
	}
	x.get("/v1/usage?prefix=a1", key...).refused(http.StatusBadRequest, "letter or digit")

	for query, want := range map[string]string{"": "a12/x", "&deleted=false": "a12/x", "&deleted=true": "a12/deleted a12/x"} {
		if got := x.list("/v1/rooms?prefix=a12/"+query, key...); got != want {
			t.Errorf("%q lists %q", query, got)
		}
	}
	x.get("/v1/rooms?deleted=1", key...).refused(http.StatusBadRequest, "true or false")
	x.get("/v1/export?prefix=a12/", key...).is(http.StatusOK, `{"items":["a12/deleted","a12/x"],"next":null}`)
}
