package commands

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/weftsync/weft/authz/apikeys"
	"github.com/weftsync/weft/authz/jwtauth"
	"github.com/weftsync/weft/cmd/weft/internal/cli"
	"github.com/weftsync/weft/cmd/weft/internal/settings"
	"github.com/weftsync/weft/internal/text/naming"
	"github.com/weftsync/weft/internal/text/shorttext"
)

func (p program) token() cli.Command {
	var (
		auth     settings.Auth
		roomID   string
		client   string
		role     string
		claims   []string
		metadata json.RawMessage
		write    bool
		ttl      time.Duration
	)
	table := settings.Table{{Settings: []*settings.Setting{
		{Name: "room", FlagOnly: true, Kind: settings.Text(&roomID, "ID"), Usage: "room that the token is for"},
		{Name: "client", FlagOnly: true, Kind: settings.Text(&client, "ID"), Usage: "client that the token is for, if the server checks it: see auth-client-claim"},
		{Name: "write", FlagOnly: true, Kind: settings.Switch(&write), Default: "false", Usage: "let the bearer change the room"},
		roleSetting(&role, "the bearer's role under the server's rules"),
		{Name: "claim", FlagOnly: true, Kind: settings.Repeated(&claims, "NAME=TEXT"), Usage: "additional claim, such as name=Ada; may be repeated"},
		{Name: "ttl", FlagOnly: true, Kind: settings.Duration(&ttl, time.Second), Default: "1h", Usage: "how long the token is valid"},
		{Name: "metadata", FlagOnly: true, Kind: settings.JSON(&metadata), Usage: "metadata of the session, for the server's callbacks"},
	}}, auth.MintGroup("the server's secret, which signs the token (HS256)")}
	return cli.Command{Name: "token", Usage: "print a token for a room, signed with the server's secret", Table: table, InFile: inServerFile(), Run: func(_ context.Context, from settings.Sources) error {
		if err := flagsOnly(table, from); err != nil {
			return err
		}
		if roomID == "" {
			return settings.Invalid("room", "a room is required: --room ID")
		}
		extra := map[string]any{}
		for _, claim := range claims {
			name, text, ok := strings.Cut(claim, "=")
			if !ok || name == "" {
				return settings.Invalid("claim", "must be NAME=TEXT, such as name=Ada")
			}
			extra[name] = text
		}
		token, err := mintToken(table, &auth, jwtauth.MintConfig{Room: roomID, Client: client, Write: write, Role: role, TTL: ttl, Metadata: metadata, Extra: extra})
		if errors.Is(err, errNoSecret) {
			return settings.Invalid("auth-jwt-secret", "is not set: the server's secret signs the token (WEFT_AUTH_JWT_SECRET, --auth-jwt-secret, --auth-jwt-secret-file, or the file)")
		}
		if err != nil {
			return err
		}
		_, err = fmt.Fprintln(p.Stdout, token)
		return err
	}}
}

// roleSetting returns the flag for the role in the tokens that a command signs.
func roleSetting(role *string, usage string) *settings.Setting {
	parse := func(name string) (string, error) { return name, naming.CheckRole(name) }
	return &settings.Setting{Name: "role", FlagOnly: true, Kind: settings.Parsed(role, "NAME", parse), Usage: usage}
}

// errRoleAndToken is for a command that has been given a token, and so signs none.
var errRoleAndToken = settings.Invalid("role", "has no effect with --token: put the role into that token, as with weft token --role")

var errNoSecret = settings.Invalid("token", "is not set, and there is no auth-jwt-secret or auth-jwt-secret-file to sign one with")

// mintToken mints a token for a command that was not given one, using the configured claim names,
// issuer and audience.
func mintToken(table settings.Table, auth *settings.Auth, c jwtauth.MintConfig) (string, error) {
	secret, err := auth.MintSecret(table)
	if err != nil {
		return "", err
	}
	if len(secret) == 0 {
		return "", errNoSecret
	}
	c.Issuer, c.Audience, c.Claims = auth.JWT.Issuer, auth.JWT.Audience, auth.JWT.Claims
	token, err := jwtauth.Mint(secret, c)
	return token, table.Translate(err)
}

func (p program) keysNew() cli.Command {
	var (
		id            string
		scopes, rooms []string
		ttl           time.Duration
	)
	table := settings.Table{{Settings: []*settings.Setting{
		{Name: "id", FlagOnly: true, Kind: settings.Text(&id, "NAME"), Usage: "name of the key in the log; defaults to key- followed by the time"},
		{Name: "scopes", FlagOnly: true, Kind: settings.List(&scopes, "SCOPE,…"), Default: "rooms:read,rooms:write,sessions", Usage: "scopes to grant: " + strings.Join(apikeys.Scopes, ", ")},
		{Name: "rooms", FlagOnly: true, Kind: settings.Patterns(&rooms, "GLOB,…"), Usage: "rooms that the key may access, such as team-*, where * does not match a slash; defaults to all"},
		{Name: "ttl", FlagOnly: true, Kind: settings.Duration(&ttl, 0), Default: "0s", Usage: "how long the key is valid; 0s means forever"},
	}}}
	return cli.Command{Name: "keys new", Usage: "create a key for the HTTP API: the key goes to standard error, and its entry for the server's api-keys-file or api-keys to standard output", Table: table, Run: func(_ context.Context, from settings.Sources) error {
		if err := flagsOnly(table, from); err != nil {
			return err
		}
		now := time.Now().UTC()
		id = cmp.Or(id, "key-"+now.Format("20060102-150405"))
		for _, s := range scopes {
			if !slices.Contains(apikeys.Scopes, s) {
				return settings.Invalid("scopes", "unknown scope %q; the scopes are %s", shorttext.Truncate(s, 50), strings.Join(apikeys.Scopes, ", "))
			}
		}
		secret, hash := apikeys.New()
		entry := struct {
			ID      string     `yaml:"id"`
			SHA256  string     `yaml:"sha256"`
			Scopes  []string   `yaml:"scopes,flow"`
			Rooms   []string   `yaml:"rooms,flow,omitempty"`
			Expires *time.Time `yaml:"expires,omitempty"`
		}{id, hash, scopes, rooms, nil}
		if ttl > 0 {
			end := now.Add(ttl).Truncate(time.Second)
			entry.Expires = &end
		}
		text, err := yaml.Marshal([]any{entry})
		if err == nil {
			err = new(apikeys.Keys).Set(text)
		}
		if err != nil {
			return settings.UsageError("the key would be invalid: %w", err)
		}
		if _, err := cli.Unescaped(p.Stdout).Write(text); err != nil {
			return err
		}
		// Standard output may be appended to the server's file, which must not hold the key.
		_, err = fmt.Fprintf(p.Stderr, "The key is shown only once:\n%s\n", secret)
		return err
	}}
}
