package jwtauth

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/golang-jwt/jwt/v5"

	"github.com/weftsync/weft/authz/internal/call"
	"github.com/weftsync/weft/internal/text/jsonvalue"
	"github.com/weftsync/weft/room"
)

// ClaimNames names the token claims that Weft reads. An empty name selects the default. The names
// must differ from each other and from the registered JWT claims (iss, sub, aud, exp, nbf, iat,
// jti), except that Room may be "sub" or "aud", and Client may be "sub".
//
// A name with dots also reaches into objects: "app_metadata.roomId" is the claim of exactly that
// name if the token has one, and otherwise the member roomId of the claim app_metadata.
type ClaimNames struct {
	Room     string // "roomId": a string or a number, the one room that the token is for
	Write    string // "canWrite": a boolean, or "true" or "false"; absent or null means readonly
	Metadata string // "metadata": any JSON value; absent or null means none
	// Client names a claim that is a string or a number. The client id must equal it, or start with
	// it followed by a colon: a token for "alice" is valid for the clients "alice" and "alice:tab2".
	// By default a token works with any client id, so one client can impersonate another.
	Client string
	// Role names the claim with the session's role under the rules: "role". If it is absent or null,
	// the default role applies. A list of names becomes [room.Grant.Roles]. Any other value gives a role that no rules have.
	Role string
}

// defaultRoleClaim may also be the name of another claim, as it could before there were roles.
const defaultRoleClaim = "role"

func (n ClaimNames) withDefaults() (ClaimNames, error) {
	n.Room = cmp.Or(n.Room, "roomId")
	n.Write = cmp.Or(n.Write, "canWrite")
	n.Metadata = cmp.Or(n.Metadata, "metadata")
	fields := []struct{ field, name string }{{"Room", n.Room}, {"Write", n.Write}, {"Metadata", n.Metadata}}
	if n.Client != "" {
		fields = append(fields, struct{ field, name string }{"Client", n.Client})
	}
	if n.Role = cmp.Or(n.Role, defaultRoleClaim); n.Role != defaultRoleClaim {
		fields = append(fields, struct{ field, name string }{"Role", n.Role})
	}
	registered := []string{"iss", "sub", "aud", "exp", "nbf", "iat", "jti"}
	for i, f := range fields {
		var problem error
		switch {
		case slices.Contains(registered, f.name) && (f.name != "sub" || f.field != "Room" && f.field != "Client") && (f.name != "aud" || f.field != "Room"):
			problem = errors.New("is reserved by the JWT standard")
		case slices.ContainsFunc(fields[:i], func(other struct{ field, name string }) bool { return other.name == f.name }):
			problem = errors.New("is also the name of another configured claim; they must differ")
		}
		if problem != nil {
			return n, &room.ConfigError{Field: "jwtauth.ClaimNames." + f.field, Problem: problem}
		}
	}
	return n, nil
}

// claims maps exact claim names to undecoded values, so that only relevant claims are parsed and
// metadata keeps its original bytes. It implements jwt.Claims; its methods' errors are *Denied.
type claims map[string]json.RawMessage

func (c claims) GetExpirationTime() (*jwt.NumericDate, error) { return c.time("exp") }
func (c claims) GetNotBefore() (*jwt.NumericDate, error)      { return c.time("nbf") }
func (c claims) GetIssuedAt() (*jwt.NumericDate, error)       { return c.time("iat") }
func (c claims) GetIssuer() (string, error)                   { return c.text("iss") }
func (c claims) GetSubject() (string, error)                  { return c.id("sub") }

func (c claims) GetAudience() (jwt.ClaimStrings, error) {
	raw, ok := c["aud"]
	if !ok {
		return nil, nil
	}
	var aud jwt.ClaimStrings
	if err := json.Unmarshal(raw, &aud); err != nil {
		return nil, denyType("aud", "a string or a list of strings")
	}
	return aud, nil
}

// time parses a NumericDate. jwt.NumericDate would turn 1e300 into an arbitrary time; an
// out-of-range number must not become an expiry.
func (c claims) time(name string) (*jwt.NumericDate, error) {
	raw, ok := c[name]
	if !ok {
		return nil, nil
	}
	t, ok := call.UnixSeconds(raw)
	if !ok {
		return nil, denyType(name, "a time in Unix seconds")
	}
	return &jwt.NumericDate{Time: t}, nil
}

func (c claims) text(name string) (string, error) {
	raw, ok := c[name]
	if !ok {
		return "", nil
	}
	var s *string
	if json.Unmarshal(raw, &s) != nil || s == nil {
		return "", denyType(name, "a string")
	}
	return *s, nil
}

// find returns the claim with this name or, failing that, the nested member that the name's dots
// lead to. Names may have dots of their own at any level; the longest is tried first. It returns
// nil if there is none.
func (c claims) find(name string) json.RawMessage {
	if raw, ok := c[name]; ok {
		return raw
	}
	for dot := strings.LastIndexByte(name, '.'); dot >= 0; dot = strings.LastIndexByte(name[:dot], '.') {
		var inner claims
		if json.Unmarshal(c[name[:dot]], &inner) != nil {
			continue
		}
		if raw := inner.find(name[dot+1:]); raw != nil {
			return raw
		}
	}
	return nil
}

// id returns a claim that identifies something, or "" if it is absent.
func (c claims) id(name string) (string, error) {
	raw := c.find(name)
	id, ok := jsonvalue.IDText(raw)
	if !ok && raw != nil {
		return "", denyType(name, "a string or a number")
	}
	return id, nil
}

// bool also accepts the strings "true" and "false", since all of Cognito's custom claims are strings.
func (c claims) bool(name string) (bool, error) {
	switch string(c.find(name)) {
	case `true`, `"true"`:
		return true, nil
	case `false`, `"false"`, `null`, ``:
		return false, nil
	}
	return false, denyType(name, "true or false")
}

// raw returns the claim's value as it was written, nil if absent or null.
func (c claims) raw(name string) json.RawMessage { return call.NotNull(c.find(name)) }

// denyType names the claim but not its value. Names are safe because they come from the server's
// config.
func denyType(name, want string) error {
	if len(name) > 40 {
		name = name[:40] + "…"
	}
	return badToken(fmt.Sprintf("token claim %q must be %s", name, want))
}
