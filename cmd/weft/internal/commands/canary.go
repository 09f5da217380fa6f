package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/weftsync/weft/authz/jwtauth"
	"github.com/weftsync/weft/cmd/weft/internal/canary"
	"github.com/weftsync/weft/cmd/weft/internal/cli"
	"github.com/weftsync/weft/cmd/weft/internal/settings"
	"github.com/weftsync/weft/internal/text/shorttext"
)

func (p program) canary() cli.Command {
	var (
		room, token, client, role string
		timeout                   time.Duration
		every, inURL              bool
		auth                      settings.Auth
		server                    settings.Addresses
	)
	locate := func(a settings.Addresses) { server = a }
	table := settings.Table{{Settings: []*settings.Setting{
		{Name: "room", FlagOnly: true, Kind: settings.NonEmpty(&room, "ID"), Default: "weft-canary", Usage: "room to join"},
		{Name: "token", FlagOnly: true, Kind: settings.Text(&token, "TOKEN"), Secret: true, Usage: "token with write access to that room; by default one is signed with the server's secret"},
		{Name: "client", FlagOnly: true, Kind: settings.NonEmpty(&client, "ID"), Default: "weft-canary", Usage: "client that the token is for, if the server checks it: see auth-client-claim"},
		tokenInURLSwitch(&inURL),
		roleSetting(&role, "role in the token, if the server's rules have roles; it must be allowed to create and delete any component"),
		{Name: "timeout", FlagOnly: true, Kind: settings.Duration(&timeout, time.Millisecond), Default: "10s", Usage: "timeout for the whole check"},
		{Name: "every-address", FlagOnly: true, Kind: settings.Switch(&every), Default: "false", Usage: "join through every address that a URL's host resolves to, such as all pods behind a headless service; addresses where nothing listens are skipped. For ws:// and http:// only"},
	}}, auth.MintGroup("the server's secret, which signs the token (HS256)")}
	return cli.Command{Name: "canary", Args: "[URL…]", Usage: "join a room through each URL, or else at the listen address in --config; edit through the first, and check that the others see the edit", Table: table, InFile: inServerFile(), Locate: locate, Run: func(ctx context.Context, from settings.Sources) error {
		urls, problems := table.Read(from)
		if err := cmp.Or(problems...); err != nil {
			return err
		}
		if len(urls) == 0 && server.Named && server.Clients != "" {
			urls = []string{settings.URL("ws", server.Clients)}
		}
		if token != "" && role != "" {
			return errRoleAndToken
		}
		if token == "" {
			var err error
			if token, err = mintToken(table, &auth, jwtauth.MintConfig{Room: room, Client: client, Write: true, Role: role, TTL: timeout + time.Minute}); err != nil {
				return err
			}
		}
		ctx, cancel := context.WithTimeoutCause(ctx, timeout, fmt.Errorf("timeout after %s", shorttext.Duration(timeout)))
		defer cancel()
		if every {
			var err error
			if urls, err = canary.EveryAddress(ctx, urls, p.Stdout); err != nil {
				return asUsageError(err)
			}
		}
		err := canary.Run(ctx, canary.Config{URLs: urls, Room: room, Client: client, Token: token, TokenInURL: inURL, Report: p.Stdout})
		return asUsageError(err)
	}}
}

func tokenInURLSwitch(to *bool) *settings.Setting {
	return &settings.Setting{Name: "token-in-url", FlagOnly: true, Kind: settings.Switch(to), Default: "false",
		Usage: "send the token in the URL, as the published client does, and not in the header Sec-WebSocket-Protocol, as the browser module does"}
}

// asUsageError distinguishes usage errors from server errors.
func asUsageError(err error) error {
	if errors.Is(err, canary.ErrConfig) {
		return settings.UsageError("canary: %w: see weft canary --help", err)
	}
	return err
}
