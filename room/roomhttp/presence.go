package roomhttp

import (
	"bytes"
	"encoding/json/jsontext"
	"net/http"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/memory/cost"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/internal/wire/apiv1"
	"github.com/weftsync/weft/room/protocol"
)

func (a *api) presenceOperations() []operation {
	count := query("count", "boolean", "Whether the client is included in the room's client count. Default: false.")
	return []operation{
		{
			method: "GET", path: "/v1/rooms/{room}/presence", id: "getPresence", scope: RoomsRead,
			summary: "Returns the presence of everybody in a room, such as cursors and selections.",
			status:  http.StatusOK, responseBody: asJSON(roomPresence{}), errors: []int{http.StatusNotFound},
			do: a.getPresence,
		},
		{
			method: "PUT", path: "/v1/rooms/{room}/presence/{client}", id: "putPresence", scope: RoomsEdit,
			summary: "Shows a client's cursor, or other presence, to everybody in a room, for a while. The next request may reach another node, " +
				"which knows nothing of this one: send the full presence each time, with `_exists: true`.",
			params:      []*huma.Param{query("ttl", "string", "How long the presence lasts if no other request follows. Default: 30s."), count},
			requestBody: asJSON(apiv1.Presence{}),
			status:      http.StatusNoContent, errors: []int{http.StatusNotFound, http.StatusUnprocessableEntity},
			keys: notStored, do: a.putPresence,
		},
		{
			method: "DELETE", path: "/v1/rooms/{room}/presence/{client}", id: "deletePresence", scope: RoomsEdit,
			summary: "Removes a client's presence that was set by PUT.",
			status:  http.StatusNoContent, errors: []int{http.StatusNotFound},
			keys: notStored, do: a.deletePresence,
		},
	}
}

// Bounds of how long presence is shown.
const (
	defaultPresence = 30 * time.Second
	minPresence     = time.Second
	maxPresence     = 24 * time.Hour
)

// presenceMark is the id suffix by which any node can recognize an agent's session.
const presenceMark = engine.AgentMark

func (a *api) putPresence(x *exchange) error {
	client := x.r.PathValue("client")
	if err := checkID("the client's id", client); err != nil {
		return err
	}
	ttl, err := x.duration("ttl", defaultPresence, minPresence, maxPresence)
	if err != nil {
		return err
	}
	counts, err := x.boolean("count")
	if err != nil {
		return err
	}
	text, free, err := a.bodies.read(x, int64(a.config.Limits.MaxMessageBytes))
	defer free()
	if err != nil {
		return err
	}
	patches, err := readPresence(text)
	if err != nil {
		return err
	}
	if weight := wire.Weight(patches); weight > shortBody { // like small edits, cursors pass even when memory is short
		shape := cost.OfPatches(patches)
		if err := x.reserve(max(shape.Write(), shape.Inspect())); err != nil {
			return err
		}
		if err := a.fits(x, 0, weight); err != nil {
			return err
		}
	}
	if err := a.checkPresenceRules(x, client, patches); err != nil {
		return err
	}
	return a.publishPresence(x, agentKey{x.room, client, counts}, patches, ttl)
}

// readPresence parses a [Presence] without copying. It returns nil if the list is empty.
func readPresence(text []byte) (patches []byte, err error) {
	err = members(text, func(name string, value jsontext.Value) error {
		if name != "ephemeralPatches" {
			return problem(http.StatusBadRequest, "%s is not a known field: presence has ephemeralPatches", truncate(name))
		}
		if value.Kind() != '[' {
			return problem(http.StatusBadRequest, "ephemeralPatches is not a list")
		}
		patches = value
		return checkExists(value, name, inPatches)
	})
	if err == nil && patches == nil {
		err = problem(http.StatusBadRequest, "ephemeralPatches is missing: a list of patches")
	}
	if err == nil && len(bytes.TrimSpace(patches[1:len(patches)-1])) == 0 {
		patches = nil // a room does not ack an empty list
	}
	return patches, err
}

// publishPresence publishes presence through a session on this node. It then ends the client's presence
// sessions on other nodes, and those with a different count setting.
func (a *api) publishPresence(x *exchange, key agentKey, patches []byte, ttl time.Duration) error {
	ctx := x.r.Context()
	for tries := 0; ; tries++ {
		agent, isNew, err := a.agents.get(ctx, a.config.Host, x.caller.ID(), key)
		if err != nil {
			return err
		}
		why, err := agent.publish(ctx, patches)
		switch {
		case err != nil:
			return err
		case why == nil:
			agent.keepAlive(ttl)
			if isNew {
				return a.endPresence(x, key.client, agent.session.ID())
			}
			return nil
		case why.Code == wire.CodePolicy:
			return problem(http.StatusBadRequest, "%s", why.Reason)
		case tries > 0:
			return problem(http.StatusServiceUnavailable, "%s; try again", why.Reason)
		}
	}
}

func (a *api) deletePresence(x *exchange) error {
	return a.endPresence(x, x.r.PathValue("client"), "")
}

// endPresence ends a client's presence sessions on all nodes, if they are older than the session
// before. If before is empty, it ends all of them and fails if there are none.
func (a *api) endPresence(x *exchange, client, before string) error {
	list, err := a.config.Host.Sessions(x.r.Context(), x.room)
	if err != nil {
		return err
	}
	found := false
	for _, s := range list {
		if s.Client != client || !strings.HasSuffix(s.ID, presenceMark) || before != "" && !isOlder(s.ID, before) {
			continue
		}
		found = true
		// It may have ended by itself.
		_ = a.config.Host.Disconnect(x.r.Context(), x.room, s.ID, protocol.CloseNormal)
	}
	if !found && before == "" {
		return problem(http.StatusNotFound, "this client has no presence set here")
	}
	return nil
}

// isOlder reports whether session a began before b. All nodes agree on the order, so one of two
// simultaneous sessions survives.
func isOlder(a, b string) bool {
	if at, bt := driver.SessionBegan(a), driver.SessionBegan(b); !at.Equal(bt) {
		return at.Before(bt)
	}
	return a < b
}
