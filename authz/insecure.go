package authz

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"strings"

	"github.com/weftsync/weft/internal/text/jsonvalue"
	"github.com/weftsync/weft/internal/text/naming"
	"github.com/weftsync/weft/room"
)

// Insecure gives any non-empty token read and write access to every room, except that [InsecureReader] gets read-only
// access. It is for local development. If the token is a JWT, its sub, role and other claims are trusted without
// verification.
type Insecure struct{}

// InsecureReader is the token that gets read-only access from [Insecure].
const InsecureReader = "reader"

// Authorize grants access unless the token is empty.
func (Insecure) Authorize(_ context.Context, info Info) (room.Grant, error) {
	if info.Token == "" {
		return room.Grant{}, CheckToken("")
	}
	if info.Token == InsecureReader {
		return room.Grant{Permission: room.ReadOnly}, nil
	}
	g := unverifiedGrant(info.Token)
	g.Permission = room.ReadWrite
	return g, nil
}

// unverifiedGrant returns the grant that a JWT's claims describe, without verifying the token.
func unverifiedGrant(token string) room.Grant {
	_, rest, _ := strings.Cut(token, ".")
	payload, _, isJWT := strings.Cut(rest, ".")
	text, err := base64.RawURLEncoding.DecodeString(payload)
	var claims *struct{ Sub, Role json.RawMessage }
	if !isJWT || err != nil || json.Unmarshal(text, &claims) != nil || claims == nil {
		return room.Grant{}
	}
	subject, _ := jsonvalue.IDText(claims.Sub)
	role, roles := naming.RoleInJSON(claims.Role)
	return room.Grant{Subject: subject, Role: role, Roles: roles, Claims: text}
}
