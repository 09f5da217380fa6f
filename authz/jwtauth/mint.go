package jwtauth

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/weftsync/weft/internal/text/naming"
	"github.com/weftsync/weft/room"
)

// MintConfig describes a token to make.
type MintConfig struct {
	// Room is the room that the token is for; it must not be empty.
	Room string
	// Client is the client that the token is for. It is stored in the claim named by Claims.Client,
	// or else in sub. It may be empty unless Claims.Client is set.
	Client string
	// Write lets the bearer change the room.
	Write bool
	// Role is the bearer's role under the server's rules. If it is empty, their default role applies.
	Role string
	// TTL is how long from now the token is valid, rounded down to whole
	// seconds; it must be at least one.
	TTL time.Duration
	// Metadata is a JSON value for the session; nil means none.
	Metadata json.RawMessage
	// Issuer and Audience are left out if empty.
	Issuer, Audience string
	// Claims must match the authorizer's Config.Claims.
	Claims ClaimNames
	// Extra holds further claims, such as a name. None may be one that the other fields set.
	Extra map[string]any
	// Now is the clock; nil means time.Now.
	Now func() time.Time
}

// Mint returns an HS256 token accepted by a JWT authorizer with the same secret and claim names. An
// application does the equivalent, in its own language, for each user it admits.
func Mint(secret []byte, cfg MintConfig) (string, error) {
	if err := checkSecret(secret); err != nil {
		return "", &room.ConfigError{Field: "jwtauth.Config.Secret", Problem: err}
	}
	names, err := cfg.Claims.withDefaults()
	if err != nil {
		return "", err
	}
	switch {
	case cfg.Room == "":
		return "", errors.New("authz: token needs a room")
	case cfg.Client == "" && names.Client != "":
		return "", fmt.Errorf("authz: token needs a client, for the claim %q", names.Client)
	case cfg.TTL < time.Second:
		return "", errors.New("authz: token must be valid for at least a second")
	case cfg.Metadata != nil && !json.Valid(cfg.Metadata):
		return "", errors.New("authz: token metadata is not JSON")
	}
	if err := naming.CheckRole(cfg.Role); err != nil {
		return "", fmt.Errorf("authz: token role %w", err)
	}
	now := time.Now
	if cfg.Now != nil {
		now = cfg.Now
	}
	issued := now()
	c := jwt.MapClaims{
		"iat":       issued.Unix(),
		"exp":       issued.Add(cfg.TTL).Unix(),
		names.Write: cfg.Write,
	}
	if cfg.Client != "" {
		c[cmp.Or(names.Client, "sub")] = cfg.Client
	}
	if cfg.Metadata != nil {
		c[names.Metadata] = cfg.Metadata
	}
	if cfg.Issuer != "" {
		c["iss"] = cfg.Issuer
	}
	if cfg.Audience != "" {
		c["aud"] = cfg.Audience
	}
	c[names.Room] = cfg.Room
	if cfg.Role != "" {
		if _, taken := c[names.Role]; taken {
			return "", fmt.Errorf("authz: the claim %q cannot also hold the role; give the role claim another name", names.Role)
		}
		c[names.Role] = cfg.Role
	}
	for name, value := range cfg.Extra {
		if _, taken := c[name]; taken {
			return "", fmt.Errorf("authz: token has the claim %q already", name)
		}
		c[name] = value
	}
	token, err := jwt.NewWithClaims(jwt.SigningMethodHS256, c).SignedString(secret)
	if err != nil {
		return "", fmt.Errorf("authz: sign token: %w", err)
	}
	return token, nil
}
