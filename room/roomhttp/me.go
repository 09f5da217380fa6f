package roomhttp

import (
	"net/http"
)

func (a *api) meOperations() []operation {
	return []operation{{
		method: "GET", path: "/v1/me", id: "getMe", scope: anyScope,
		does:   "Says who asks, and what they may do.",
		status: http.StatusOK, gives: asJSON(Me{}),
		do: a.getMe,
	}}
}

// anyScope marks operations that are open to every caller.
const anyScope = ""

// Me is the caller.
type Me struct {
	ID     string   `json:"id" doc:"The id of the API key."`
	Scopes []string `json:"scopes" nullable:"false" doc:"What the key is for. It may be for some rooms only."`
}

func (a *api) getMe(x *exchange) error {
	me := Me{ID: x.caller.ID(), Scopes: []string{}}
	for _, scope := range Scopes {
		if x.caller.May(scope, "") {
			me.Scopes = append(me.Scopes, scope)
		}
	}
	return x.send(http.StatusOK, me)
}
