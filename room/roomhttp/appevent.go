package roomhttp

import "net/http"

// maxEvent is the maximum size of an application event, in bytes.
const maxEvent = 64 << 10

func (a *api) sayOperations() []operation {
	return []operation{{
		method: "POST", path: "/v1/rooms/{room}/events", id: "sendEvent", scope: RoomsWrite,
		summary: "Sends any JSON to everybody who is in a room now, as a message `{\"type\":\"event\",\"event\":…}`. The published client ignores it: " +
			"listen on its WebSocket.",
		requestBody: asJSON(map[string]any{}),
		status:      http.StatusNoContent, errors: []int{http.StatusNotFound, http.StatusRequestEntityTooLarge},
		do: a.postEvent,
	}}
}

func (a *api) postEvent(x *exchange) error {
	text, free, err := a.bodies.read(x, maxEvent)
	defer free()
	if err != nil {
		return err
	}
	return a.config.Host.Say(x.r.Context(), x.room, text)
}
