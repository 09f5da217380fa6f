package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/weftsync/weft/authz/apikeys"
	"github.com/weftsync/weft/cmd/weft/internal/settings"
)

func (p *program) keysNew() command {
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
	return command{name: "keys new", usage: "create a key for the HTTP API, and its entry for the server's api-keys-file", table: table, run: func(_ context.Context, from settings.Sources) error {
		if err := flagsOnly(table, from); err != nil {
			return err
		}
		now := time.Now().UTC()
		if id == "" {
			id = "key-" + now.Format("20060102-150405")
		}
		for _, s := range scopes {
			if !slices.Contains(apikeys.Scopes, s) {
				return settings.Wrong("scopes", "there is no %q, only %s", settings.Truncate(s, 50), strings.Join(apikeys.Scopes, ", "))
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
			return settings.Misused("the key would be invalid: %w", err)
		}
		_, err = fmt.Fprintf(unescaped(p.stdout), "# The key is shown only once. Do not put it in the file:\n# %s\n%s", secret, text)
		return err
	}}
}
