package roomhttp

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"maps"
	"net/http"
)

// roomPresence is what the clients of a room show each other.
type roomPresence struct {
	State map[string]map[string]any `json:"state" doc:"Components by key. The editor has ID/user for each person, and SHAPE/held for each selected shape. Both have the person's sessionId."`
}

// getPresence answers with the presence that a client receives when it joins.
func (a *api) getPresence(x *exchange) error {
	ctx := x.r.Context()
	info, err := a.config.Host.Info(ctx, x.room)
	if err != nil {
		return err
	}
	f := &follower{wantsPresence: true}
	if err := f.join(ctx, a.config.Host, x.room, info.Timestamp); err != nil {
		return err
	}
	defer f.session.Leave()
	var joined jsontext.Value
	_, err = f.untilSynced(ctx, func(m serverMessage) {
		if m.client == "" && m.presence != nil {
			joined = m.presence
		}
	})
	if err != nil {
		return err
	}
	state, err := liveComponents(joined)
	if err != nil {
		return err
	}
	x.w.Header().Set("Content-Type", "application/json")
	x.w.WriteHeader(http.StatusOK)
	_ = json.MarshalWrite(x.w, map[string]any{"state": state}, asClientsWrite, json.Deterministic(true)) // the caller may be gone
	return nil
}

// asClientsWrite accepts all JSON that a room accepts, so that one client's odd value cannot fail a request.
var asClientsWrite = json.JoinOptions(jsontext.AllowInvalidUTF8(true), jsontext.AllowDuplicateNames(true))

// rawComponents maps keys to fields whose values stay as a client has sent them.
type rawComponents map[string]map[string]jsontext.Value

// liveComponents reads a list of patches with whole components, which may be nil, and drops the deleted components.
func liveComponents(list jsontext.Value) (rawComponents, error) {
	state := rawComponents{}
	if list == nil {
		return state, nil
	}
	var patches []rawComponents
	if err := json.Unmarshal(list, &patches, asClientsWrite); err != nil {
		return nil, err
	}
	for _, components := range patches {
		maps.Copy(state, components)
	}
	maps.DeleteFunc(state, func(_ string, fields map[string]jsontext.Value) bool { return string(fields["_exists"]) == "false" })
	return state, nil
}
