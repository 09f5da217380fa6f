package roomhttp

import (
	"net/http"
	"slices"

	"github.com/weftsync/weft/internal/wire/apiv1"
)

func (a *api) meOperations() []operation {
	return []operation{{
		method: "GET", path: "/v1/me", id: "getMe", scope: anyScope,
		summary: "Returns the caller's identity and permissions.",
		status:  http.StatusOK, responseBody: asJSON(apiv1.Me{}),
		do: a.getMe,
	}}
}

// anyScope marks operations that are open to every caller.
const anyScope = ""

func (a *api) getMe(x *exchange) error {
	me := apiv1.Me{ID: x.caller.ID(), Scopes: []string{}, Rooms: roomsOf(x.caller)}
	for _, scope := range Scopes {
		if x.caller.May(scope, "") {
			me.Scopes = append(me.Scopes, scope)
		}
	}
	return x.send(http.StatusOK, me)
}

// roomsOf returns the patterns of the rooms to which a caller is limited, or nil if it names no limit.
func roomsOf(caller Caller) []string {
	switch c := caller.(type) {
	case interface{ RoomPatterns() []string }:
		return c.RoomPatterns()
	case Narrow:
		if slices.Contains(c.RoomPrefixes(), "") {
			return nil
		}
		patterns := []string{}
		for _, prefix := range c.RoomPrefixes() {
			patterns = append(patterns, prefix+"*")
		}
		return patterns
	}
	return nil
}
