package apiv1

import (
	"encoding/json"
	"time"

	"github.com/weftsync/weft/internal/engine"
)

// Ban keeps a client out of a room.
type Ban struct {
	ClientID string    `json:"clientId"`
	Until    time.Time `json:"until"`
	Reason   string    `json:"reason" doc:"The reason sent to the client."`
}

// Banning is a request to ban a client or a subject.
type Banning struct {
	TTL    string `json:"ttl" doc:"For how long, such as 10m."`
	Reason string `json:"reason,omitempty" doc:"The reason sent to the client."`
}

// Presence is what everybody in a room sees of a client.
type Presence struct {
	EphemeralPatches []Patch `json:"ephemeralPatches" doc:"Patches as clients send them: each maps keys to fields."`
}

// Session is a client in a room.
type Session struct {
	ID          string            `json:"id"`
	ClientID    string            `json:"clientId"`
	Subject     *string           `json:"subject" doc:"The person, as in the history; null if the token names nobody."`
	Permissions engine.Permission `json:"permissions" enum:"readonly,readwrite"`
	Role        string            `json:"role,omitempty" doc:"The session's role under the rules. Absent if it was given none, so that their default role applies."`
	Metadata    json.RawMessage   `json:"metadata" doc:"Metadata from the token or the webhook; null if there is none."`
	Node        string            `json:"node" doc:"The name of the node that holds the session's socket."`
	ConnectedAt *time.Time        `json:"connectedAt" doc:"null if it is not known."`
	Warning     string            `json:"warning,omitempty" doc:"Names the session's role if the rules lack it. Enforced rules let such a session only read."`
}

// Regrant is a change to a session. Omitted fields are left unchanged.
type Regrant struct {
	Permissions *engine.Permission `json:"permissions,omitempty" enum:"readonly,readwrite"`
	Role        *string            `json:"role,omitempty" nullable:"true" doc:"The name of one of the rules' roles; with any other name the session only reads, and has a warning. null or an empty string selects their default role."`
	Metadata    json.RawMessage    `json:"metadata,omitempty" doc:"Replaces the metadata; null clears it."`
}
