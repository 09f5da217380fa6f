package apiv1

import "time"

// Me is the caller.
type Me struct {
	ID     string   `json:"id" doc:"The id of the API key."`
	Scopes []string `json:"scopes" nullable:"false" doc:"The key's scopes."`
	Rooms  []string `json:"rooms,omitzero" required:"false" nullable:"false" doc:"The patterns of the rooms to which the key is limited. Absent if it is valid for every room."`
}

// Whose identifies the target of a revocation. Exactly one field is set.
type Whose struct {
	JTI      string `json:"jti,omitempty" doc:"The id of one token."`
	Subject  string `json:"subject,omitempty" doc:"The tokens' sub claim."`
	ClientID string `json:"clientId,omitempty" doc:"With a webhook, only this one has an effect."`
}

// Revoke is a request to create a revocation.
type Revoke struct {
	Whose
	TTL string `json:"ttl" doc:"For how long, such as 1h or 30d."`
}

// Revocation is a revocation in effect.
type Revocation struct {
	ID string `json:"id"`
	Whose
	Until time.Time `json:"until"`
}
