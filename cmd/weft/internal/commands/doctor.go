package commands

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/authz/jwtauth"
	client "github.com/weftsync/weft/cmd/weft/internal/api"
	"github.com/weftsync/weft/cmd/weft/internal/canary"
	"github.com/weftsync/weft/cmd/weft/internal/cli"
	"github.com/weftsync/weft/cmd/weft/internal/doctor"
	"github.com/weftsync/weft/cmd/weft/internal/server"
	"github.com/weftsync/weft/cmd/weft/internal/settings"
	"github.com/weftsync/weft/internal/assembly"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/text/shorttext"
	"github.com/weftsync/weft/internal/wire/apiv1"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store/archive"
	"github.com/weftsync/weft/store/archive/location"
)

// doctorOptions are the settings of `weft doctor`. Server settings keep their names, so the
// server's configuration can be checked without repeating it.
type doctorOptions struct {
	config  doctor.Config
	server  target
	auth    settings.Auth
	archive settings.Archive
	format  string

	url, token, room, client string
	tokenInURL               bool

	redisFile, caFile, keyFile, peerListen string
	cert                                   settings.RedisCert
	connections                            int
	archiveInterval                        time.Duration
}

// formats are the output formats for findings.
var formats = map[string]doctor.Report{"json": doctor.JSON, "prometheus": doctor.Prometheus, "nagios": doctor.Nagios}

func (o *doctorOptions) table() settings.Table {
	c := &o.config
	return settings.Table{{Settings: []*settings.Setting{
		{Name: "format", FlagOnly: true, Kind: settings.Choice(&o.format, "text", "json", "prometheus", "nagios"), Default: "text",
			Usage: "output format: text, json, prometheus for the node exporter's textfile collector, or nagios for a plugin"},
		{Name: "timeout", FlagOnly: true, Kind: settings.Duration(&c.Timeout, time.Millisecond), Default: "10s", Usage: "timeout for all checks, not counting --hold"},
		{Name: "url", FlagOnly: true, Secret: true, Kind: settings.Text(&o.url, "URL"), Usage: "URL that browsers connect to, such as wss://canvas.example.com; an idle socket is held open there to check whether a proxy closes it between two pings"},
		{Name: "hold", FlagOnly: true, Kind: settings.Duration(&c.Hold, time.Millisecond), Default: "1m", Usage: "maximum time to hold the socket; two pings must arrive in that time"},
		{Name: "room", FlagOnly: true, Kind: settings.NonEmpty(&o.room, "ID"), Default: "weft-doctor", Usage: "room that the socket joins"},
		{Name: "token", FlagOnly: true, Kind: settings.Text(&o.token, "TOKEN"), Secret: true, Usage: "token for that room; by default one is signed with the server's secret"},
		tokenInURLSwitch(&o.tokenInURL),
		{Name: "client", FlagOnly: true, Kind: settings.NonEmpty(&o.client, "ID"), Default: "weft-doctor", Usage: "client that the token is for, if the server checks it: see auth-client-claim"},
	}}, o.server.group(), {Heading: "Server settings", Settings: append([]*settings.Setting{
		{Name: "redis-url", Kind: settings.Redis(&c.Redis), Secret: true, Usage: "Redis of the cluster"},
		{Name: "redis-url-file", Kind: settings.Text(&o.redisFile, "FILE"), Usage: "file with the redis-url"},
		{Name: "redis-ca-file", Kind: settings.Text(&o.caFile, "FILE"), Usage: "CA certificates (PEM) for verifying Redis"},
		{Name: "redis-cert-file", Kind: settings.Text(&o.cert.CertFile, "FILE"), Usage: settings.RedisCertUsage},
		{Name: "redis-key-file", Kind: settings.Text(&o.cert.KeyFile, "FILE"), Usage: settings.RedisKeyUsage},
		{Name: "redis-tls-skip-verify", Kind: settings.Switch(&o.cert.SkipVerify), Default: "false", Usage: settings.RedisSkipVerifyUsage},
		{Name: "redis-prefix", Kind: settings.NonEmpty(&c.Prefix, "TEXT"), Default: "weft:", Usage: "prefix of all keys in Redis"},
		{Name: "join", Kind: settings.List(&c.Join, "HOST:PORT,…"), Usage: "gossip addresses of the nodes whose ports to check"},
		{Name: "gossip-key", Kind: settings.Parsed(&c.GossipKeys, "KEY", func(text string) ([]string, error) { return settings.Lines([]byte(text)), nil }), Secret: true, Usage: "key that encrypts gossip"},
		{Name: "gossip-key-file", Kind: settings.Text(&o.keyFile, "FILE"), Usage: "file with gossip keys, one per line"},
		{Name: "peer-listen", Kind: settings.Address(&o.peerListen), Default: ":7947", Usage: "peer address of the nodes; only the port is used"},
		{Name: "max-connections", Kind: settings.Count(&o.connections, 0), Default: "0", Usage: "maximum total sockets; each needs a file descriptor"},
		{Name: "archive-interval", Kind: settings.Duration(&o.archiveInterval, time.Millisecond), Default: "10s", Usage: "time within which a change should reach the archive"},
	}, o.archive.Settings("archive-url", "archive of the server")...)}, o.auth.MintGroup("the server's secret, which signs the token (HS256)")}
}

func (p program) doctor() cli.Command {
	o := &doctorOptions{}
	table := o.table()
	return cli.Command{Name: "doctor", Usage: "check Redis, the archive, ports, clocks, limits and the load balancer; exits with 1 on warnings and 2 on errors", Table: table, InFile: inServerFile(), Locate: o.locate, Run: func(ctx context.Context, from settings.Sources) error {
		err := flagsOnly(table, from)
		if err == nil {
			err = o.prepare(table)
		}
		if errors.Is(err, settings.ErrHelp) {
			return err
		}
		if err != nil {
			if o.format == "nagios" || slices.Contains(from.Args, "nagios") || slices.Contains(from.Args, "--format=nagios") {
				fmt.Fprintf(p.Stdout, "WEFT UNKNOWN - %s\n", shorttext.OneLine(err))
				return cli.ExitStatus(exitUnknown)
			}
			return err
		}
		redis.SetLogger(discardRedisLog{})
		all := doctor.Run(ctx, o.config)
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		report := formats[o.format]
		if report == nil {
			report = p.writeFindings
		}
		if err := report(p.Stdout, all); err != nil {
			return err
		}
		if worst := doctor.Worst(all); worst != doctor.OK {
			return cli.ExitStatus(worst)
		}
		return nil
	}}
}

// exitUnknown is the UNKNOWN exit status of a Nagios plugin.
const exitUnknown = 3

// prepare builds o.config from the settings.
func (o *doctorOptions) prepare(table settings.Table) (err error) {
	c := &o.config
	if c.Redis, err = withFiles(c.Redis, o.redisFile, o.caFile, o.cert); err != nil {
		return err
	}
	if o.keyFile != "" {
		c.GossipKeys, err = readInto(o.keyFile, func(text []byte) ([]string, error) { return settings.Lines(text), nil })
		if err != nil {
			return settings.Invalid("gossip-key-file", "the file %w", err)
		}
	}
	if err := o.archive.ReadFile(table); err != nil {
		return err
	}
	if o.archive.URL != "" {
		c.Archive = o.readArchive
	}
	_, c.PeerPort, _ = net.SplitHostPort(o.peerListen) // already validated
	c.MaxFiles, c.MaxConnections = server.MaxFiles(), o.connections
	if o.url != "" {
		if o.token == "" {
			o.token, err = mintToken(table, &o.auth, jwtauth.MintConfig{Room: o.room, Client: o.client, TTL: c.Hold + time.Minute})
			if err != nil {
				return err
			}
		}
		c.Balancer = &canary.Config{URLs: []string{o.url}, Room: o.room, Client: o.client, Token: o.token, TokenInURL: o.tokenInURL}
	}
	c.Ready = o.ready
	return nil
}

// locate is like [target.locate], but prefers the admin address to that of the API.
func (o *doctorOptions) locate(a settings.Addresses) {
	a.API = a.Health
	o.server.locate(a)
	o.config.ServerOptional = !o.server.url.IsSet() && !a.Named
}

// readArchive reads the archive's marker.
func (o *doctorOptions) readArchive(ctx context.Context) (name string, err error) {
	backend, name, closeIt, err := location.Open(ctx, o.archive.URL)
	if err == nil {
		defer closeIt()
		_, err = archive.Open(ctx, archive.Config{Backend: backend, Location: name})
	}
	if err != nil {
		return "", errors.New(shorttext.OneLine(err))
	}
	return name, nil
}

// ready queries the server's /readyz, or the API on an address that serves nothing else, such as
// --api-listen or a host name that the server does not know.
func (o *doctorOptions) ready(ctx context.Context) (ready bool, notes []string, err error) {
	response, err := o.server.Monitor(ctx, "/readyz?verbose")
	if err != nil {
		return false, nil, err
	}
	defer response.Body.Close()
	if response.StatusCode == http.StatusNotFound || response.StatusCode == http.StatusMisdirectedRequest {
		return o.anyActive(ctx)
	}
	detailed := false
	for lines := bufio.NewScanner(response.Body); lines.Scan(); {
		line := lines.Text()
		detailed = detailed || line != "ok" && line != "not ready"
		passed := line == "ok" || strings.HasSuffix(line, ": ok")
		if !passed || strings.HasPrefix(line, doctor.PagesNote) {
			notes = append(notes, line)
		}
	}
	if !detailed {
		notes = append(notes, doctor.NoDetailsNote)
	}
	return response.StatusCode == http.StatusOK, append(notes, o.overloads(ctx)...), nil
}

// anyActive asks the API whether any node accepts new clients, and lists the nodes that do not, and the archive's
// problems.
func (o *doctorOptions) anyActive(ctx context.Context) (ready bool, notes []string, err error) {
	var nodes listing[driver.NodeInfo]
	if _, err := o.server.JSON(ctx, client.Request{Method: http.MethodGet, Path: "/nodes"}, &nodes); err != nil {
		return false, nil, err
	}
	for _, n := range nodes.Items {
		if n.State == driver.NodeActive {
			ready = true
		} else {
			notes = append(notes, fmt.Sprintf("node %s is %s: run weft uncordon to return it to service", printable(n.Name), n.State))
		}
	}
	var a apiv1.Archive
	if _, err := o.server.JSON(ctx, client.Request{Method: http.MethodGet, Path: "/archive"}, &a); err == nil { // it fails without an archive
		status := room.ArchiveStatus{Lag: time.Duration(a.LagSeconds * float64(time.Second)), Pending: a.Pending}
		if a.WentBack != nil {
			status.WentBack = *a.WentBack
		}
		if a.Error != nil {
			status.Err = errors.New(printable(*a.Error))
		}
		notes = append(notes, assembly.ArchiveLines(status, o.archiveInterval)...)
	}
	return ready, append(notes, doctor.NoDetailsNote), nil
}

// writeFindings prints the findings in human-readable form.
func (p program) writeFindings(w io.Writer, all []doctor.Finding) error {
	color := p.style(w)
	rows := [][]cell{}
	for _, f := range all {
		text := f.Text
		if f.Todo != "" {
			text += ": " + f.Todo
		}
		rows = append(rows, []cell{{text: f.Level.String(), color: map[doctor.Level]string{doctor.OK: green, doctor.Warning: yellow, doctor.Error: red}[f.Level]}, {text: f.Subject()}, {text: text}})
	}
	return color.table(w, nil, rows)
}
