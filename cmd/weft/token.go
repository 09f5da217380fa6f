package main

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/weftsync/weft/authz/jwtauth"
	"github.com/weftsync/weft/cmd/weft/internal/settings"
)

func (p *program) token() command {
	var (
		auth     settings.Auth
		roomID   string
		client   string
		metadata json.RawMessage
		write    bool
		ttl      time.Duration
	)
	table := settings.Table{{Settings: []*settings.Setting{
		{Name: "room", FlagOnly: true, Kind: settings.Text(&roomID, "ID"), Usage: "room that the token is for"},
		{Name: "client", FlagOnly: true, Kind: settings.Text(&client, "ID"), Usage: "client that the token is for, if the server checks it: see auth-client-claim"},
		{Name: "write", FlagOnly: true, Kind: settings.Switch(&write), Default: "false", Usage: "let the bearer change the room"},
		{Name: "ttl", FlagOnly: true, Kind: settings.Duration(&ttl, time.Second), Default: "1h", Usage: "how long the token is valid"},
		{Name: "metadata", FlagOnly: true, Kind: settings.JSON(&metadata), Usage: "metadata of the session, for the server's callbacks"},
	}}, auth.MintGroup("the server's secret, which signs the token (HS256)")}
	return command{name: "token", usage: "print a token for a room, signed with the server's secret", table: table, inFile: inServerFile(), run: func(_ context.Context, from settings.Sources) error {
		if err := flagsOnly(table, from); err != nil {
			return err
		}
		if roomID == "" {
			return settings.Wrong("room", "a room is required: --room ID")
		}
		secret, err := auth.MintSecret(table)
		if err != nil {
			return err
		}
		if len(secret) == 0 {
			return settings.Wrong("auth-jwt-secret", "is not set: the server's secret signs the token (WEFT_AUTH_JWT_SECRET, --auth-jwt-secret, --auth-jwt-secret-file, or the file)")
		}
		token, err := jwtauth.Mint(secret, jwtauth.MintConfig{
			Room: roomID, Client: client, Write: write, TTL: ttl, Metadata: metadata,
			Issuer: auth.JWT.Issuer, Audience: auth.JWT.Audience, Claims: auth.JWT.Claims,
		})
		if err != nil {
			return table.Translate(err)
		}
		_, err = fmt.Fprintln(p.stdout, token)
		return err
	}}
}

// ownToken mints a token for a command that was not given one, using the configured claim names,
// issuer and audience.
func ownToken(table settings.Table, auth *settings.Auth, c jwtauth.MintConfig) (string, error) {
	secret, err := auth.MintSecret(table)
	if err != nil {
		return "", err
	}
	if len(secret) == 0 {
		return "", settings.Wrong("token", "is not set, and there is no auth-jwt-secret or auth-jwt-secret-file to sign one with")
	}
	c.Issuer, c.Audience, c.Claims = auth.JWT.Issuer, auth.JWT.Audience, auth.JWT.Claims
	token, err := jwtauth.Mint(secret, c)
	return token, table.Translate(err)
}
