package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/weftsync/weft/authz/jwtauth"
	"github.com/weftsync/weft/cmd/weft/internal/cli"
	"github.com/weftsync/weft/cmd/weft/internal/load"
	"github.com/weftsync/weft/cmd/weft/internal/settings"
)

// loadOptions are the settings of `weft load` in addition to load.Config.
type loadOptions struct {
	config        load.Config
	workload      string
	url           *settings.Setting
	token, role   string
	auth          settings.Auth
	json          bool
	writeSnapshot string
}

func (o *loadOptions) table() settings.Table {
	c := &o.config
	var workloads []string
	for _, w := range load.Workloads() {
		workloads = append(workloads, string(w))
	}
	o.url = &settings.Setting{Name: "url", Kind: settings.NonEmpty(&c.URL, "URL"), Default: "ws://127.0.0.1:8080", Secret: true,
		Usage: "server to load-test, ws://… or wss://…, any path and query. If unset, it is taken from the server's settings, in --config or the variables"}
	own := []*settings.Setting{
		o.url,
		{Name: "allow-remote", Kind: settings.Switch(&c.AllowRemote), Default: "false", Usage: "allow a server that is not on this machine"},
		{Name: "workload", Kind: settings.Choice(&o.workload, workloads...), Default: string(load.Document), Usage: "what the writers do: move blocks, move cursors, draw strokes, nothing, or move blocks in a large room that others join"},
		{Name: "rooms", Kind: settings.Count(&c.Rooms, 1), Default: "1", Usage: "rooms"},
		{Name: "clients", Kind: settings.Count(&c.Clients, 1), Default: "10", Usage: "clients in each room"},
		{Name: "writers", Kind: settings.Count(&c.Writers, 0), Default: "0", Usage: "writing clients in each room; 0 for all"},
		{Name: "rate", Kind: settings.Number(&c.Rate), Default: "10", Usage: "patches per second from each writer, up to 500"},
		{Name: "warmup", Kind: settings.Duration(&c.Warmup, 0), Default: "2s", Usage: "time under load before the measurement"},
		{Name: "duration", Kind: settings.Duration(&c.Duration, time.Millisecond), Default: "10s", Usage: "length of the measurement"},
		{Name: "drain", Kind: settings.Duration(&c.Drain, 0), Default: "5s", Usage: "maximum wait for in-flight messages after the measurement"},
		{Name: "components", Kind: settings.Count(&c.Components, 0), Default: "0", Usage: "components that a room holds before the writers start; 0 for 100, or 100000 in a large room"},
		{Name: "no-seed", Kind: settings.Switch(&c.NoSeed), Default: "false", Usage: "the rooms already contain their components: see --write-snapshot"},
		{Name: "stroke-points", Kind: settings.Count(&c.StrokePoints, 1), Default: "4000", Usage: "length of a stroke, after which its writer begins another"},
		{Name: "points-per-patch", Kind: settings.Count(&c.PointsPerPatch, 1), Default: "4", Usage: "points that one patch appends to a stroke"},
		{Name: "join-interval", Kind: settings.Duration(&c.JoinInterval, 10*time.Millisecond), Default: "2s", Usage: "time between two joins of a large room"},
		{Name: "join-timeout", Kind: settings.Duration(&c.JoinTimeout, time.Millisecond), Default: "30s", Usage: "timeout for one client to join its room"},
		{Name: "ramp-timeout", Kind: settings.Duration(&c.RampTimeout, time.Millisecond), Default: "2m", Usage: "timeout for all clients to join their rooms"},
		{Name: "dials", Kind: settings.Count(&c.Dials, 1), Default: "32", Usage: "concurrent connection attempts"},
		{Name: "room-prefix", Kind: settings.NonEmpty(&c.RoomPrefix, "TEXT"), Default: "load", Usage: "the rooms are called TEXT-0, TEXT-1, …"},
		{Name: "token", Kind: settings.Text(&o.token, "TOKEN"), Secret: true, Usage: "token for all clients; with neither a token nor a secret, a placeholder that `serve --dev` accepts is used"},
		roleSetting(&o.role, "role in the tokens, if the server's rules have roles; it must be allowed to create and change every component"),
		{Name: "pid", Kind: settings.Count(&c.PID, 0), Default: "0", Usage: "process id of the server, to measure its CPU and memory; 0 for none"},
		{Name: "children", Kind: settings.Switch(&c.Children), Default: "false", Usage: "also measure the server's child processes"},
		{Name: "json", Kind: settings.Switch(&o.json), Default: "false", Usage: "print the report as JSON"},
		{Name: "write-snapshot", Kind: settings.Text(&o.writeSnapshot, "FILE"), Usage: "write a room with --components components in the file store's format, then exit"},
	}
	for _, s := range own {
		s.FlagOnly = true
	}
	return settings.Table{{Settings: own}, o.auth.MintGroup("the server's secret, which signs a token for every client (HS256)")}
}

// locate takes the server's address from its own settings, unless url is set.
func (o *loadOptions) locate(a settings.Addresses) {
	if !o.url.IsSet() {
		o.config.URL = settings.URL("ws", a.Clients)
	}
}

func (p program) load() cli.Command {
	o := &loadOptions{}
	table := o.table()
	return cli.Command{Name: "load", Usage: "load-test a server", Table: table, InFile: inServerFile(), Locate: o.locate, Run: func(ctx context.Context, from settings.Sources) error {
		if err := flagsOnly(table, from); err != nil {
			return err
		}
		if o.writeSnapshot != "" {
			return o.snapshot()
		}
		return table.Translate(p.runLoad(ctx, o, table))
	}}
}

func (p program) runLoad(ctx context.Context, o *loadOptions, table settings.Table) error {
	c := o.config
	c.Workload = load.Workload(o.workload)
	// In load.Config, 0 selects the default and a negative value means none.
	c.Warmup = cmp.Or(c.Warmup, -1)
	c.Drain = cmp.Or(c.Drain, -1)
	if err := o.tokens(&c, table); err != nil {
		return err
	}
	report, err := load.Run(ctx, c)
	if errors.Is(err, load.ErrConfig) || errors.Is(err, load.ErrRemote) {
		return settings.UsageError("%w", err)
	}
	if report.Connected > 0 {
		write := report.WriteText
		if o.json {
			write = report.WriteJSON
		}
		err = errors.Join(err, write(p.Stdout))
	}
	return err
}

// tokens sets c.Token to return the configured token, or to mint one for each client.
func (o *loadOptions) tokens(c *load.Config, table settings.Table) error {
	secret, err := o.auth.MintSecret(table)
	if err != nil {
		return err
	}
	if len(secret) == 0 && o.role != "" {
		secret = []byte("any secret will do for weft serve --dev") // dev mode trusts a token's role without checking the signature
	}
	switch {
	case o.token != "" && o.role != "":
		return errRoleAndToken
	case o.token != "":
		c.Token = func(string, string) string { return o.token }
	case len(secret) > 0:
		mint := func(room, client string) (string, error) {
			return jwtauth.Mint(secret, jwtauth.MintConfig{
				Room: room, Client: client, Write: true, Role: o.role, TTL: maxLoadDuration,
				Issuer: o.auth.JWT.Issuer, Audience: o.auth.JWT.Audience, Claims: o.auth.JWT.Claims,
			})
		}
		if _, err := mint("any", "any"); err != nil {
			return err
		}
		c.Token = func(room, client string) string {
			token, _ := mint(room, client) // the trial above succeeded
			return token
		}
	}
	return nil
}

// maxLoadDuration outlasts every run.
const maxLoadDuration = 48 * time.Hour

func (o *loadOptions) snapshot() error {
	n := cmp.Or(o.config.Components, load.Workload(o.workload).Components())
	file, err := os.Create(o.writeSnapshot)
	if err != nil {
		return err
	}
	err = errors.Join(load.WriteSnapshot(file, n), file.Close())
	if errors.Is(err, load.ErrConfig) {
		return settings.UsageError("%w", err)
	}
	if err != nil {
		return fmt.Errorf("cannot write %s: %w", o.writeSnapshot, err)
	}
	return nil
}
