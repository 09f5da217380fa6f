// Package server is `weft serve`: a node of package assembly, and all that belongs to the whole process. serve.go starts
// and stops the parts, in order:
//
//   - listener.go, gate.go, gatesize.go, guard.go, transfers.go, headerlines.go: the HTTP ports and their limits
//   - admin.go, api.go, hosts.go: profiles and the HTTP API, and who may use them
//   - auth.go: the authorizer of clients
//   - node.go, archive.go: the node and its archive, from the settings
//   - succession.go, standby.go, takeover.go: when a single node takes the archive from another, how it serves until
//     then, and how the data folder gets there
//   - clientport.go, playground.go: the client port and its pages
//   - log.go, otel.go, memory.go, heapfloor.go, rotate.go, warnings.go: the log, OpenTelemetry, memory,
//     reloading secrets, and warnings about insecure settings
package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os/signal"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/weftsync/weft/cmd/weft/internal/cli"
	"github.com/weftsync/weft/cmd/weft/internal/settings"
	"github.com/weftsync/weft/internal/assembly"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/room"
)

// Command returns `weft serve`. When it returns, it has closed its sockets and saved its rooms.
func Command(p *cli.Program) cli.Command {
	o := new(settings.Server)
	table := o.Table()
	examples := []string{
		"weft serve --dev",
		"weft serve --auth-jwt-secret-file secret.txt --data-dir /var/lib/weft",
		"weft serve --config weft.yaml",
	}
	return cli.Command{Name: "serve", Usage: "serve rooms to browsers", Task: cli.TaskServe, Examples: examples, Table: table, Common: settings.Common, InFile: table, Logs: true, Run: func(ctx context.Context, from settings.Sources) error {
		if err := cmp.Or(o.Read(table, from)...); err != nil {
			return err
		}
		signal.Ignore(syscall.SIGPIPE) // losing the log's reader is no reason to exit
		log, queue := newQueuedLogger(p.Stderr, o.LogLevel, o.LogFormat)
		defer queue.close()
		for _, v := range table.UnknownVariables(p.Env) {
			log.Warn("an environment variable has the WEFT_ prefix but is not a setting"+v.Suggestion, "name", v.Name)
		}
		err := assembly.ErrNeededAgain
		for replaced := false; errors.Is(err, assembly.ErrNeededAgain); replaced = true {
			s := newServer(o, table, p.Build, log)
			s.replaced = replaced
			err = s.serve(ctx, queue.dropped.Load)
		}
		if err == nil {
			return nil
		}
		if err = table.Translate(err); errors.Is(err, settings.ErrInvalid) {
			return err
		}
		log.Error("weft is exiting because of an error", "error", err)
		return cli.ErrReported
	}}
}

// server is what the parts of a running server share.
type server struct {
	settings *settings.Server
	table    settings.Table
	build    cli.Build
	log      *slog.Logger
	metrics  *prometheus.Registry
	node     *assembly.Node
	files    rotation
	port     *clientPort

	closeArchive func()   // closes the connections to the archive, if any
	standby      *standby // nil unless this is a single node with an archive
	replaced     bool     // another node has taken the archive from this process before
	isSuccessor  bool     // another node held the archive when this server started
}

func newServer(o *settings.Server, table settings.Table, b cli.Build, log *slog.Logger) *server {
	return &server{settings: o, table: table, build: b, log: log, metrics: prometheus.NewRegistry(), files: rotation{log: log}, closeArchive: func() {}}
}

// serve runs a server until ctx ends. It returns nil if every socket was closed and every room was
// saved or handed over to another node.
func (s *server) serve(ctx context.Context, dropped func() int64) error {
	o, log, metrics := s.settings, s.log, s.metrics
	memory := newMemory(o.MemoryLimit, log)
	metrics.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}), collectors.NewBuildInfoCollector(), prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "weft_log_lines_dropped_total", Help: "Log lines dropped because the log was not read fast enough.",
	}, func() float64 { return float64(dropped()) }))
	s.files.addRules(o)
	node := assembly.New(s.nodeConfig(memory.Budget))
	s.node = node
	telemetry := startTelemetry(ctx, node.Name(), s.build.Version, metrics, log)
	defer telemetry.end()
	node.Env.Spans = telemetry.spans
	for _, text := range append(s.table.Warnings(), insecureSettings(o)...) {
		log.Warn(text)
	}
	if o.Archived() && !o.Shared() {
		s.standby = &standby{host: driver.Host{Env: node.Env, Rules: o.Rooms.Rules}}
	}
	backend, err := s.newAPI()
	if err != nil {
		return err
	}
	monitoring := adminHandler(&node.Health, metrics, o.Pprof)
	admin, err := adminGate().withMetrics("admin", metrics).listen(o.AdminListen, backend.withAdmin(onlyKnown(assembly.HostsOf(o.AdminListen, o.AdminHosts), monitoring), o.APIListen), o.Sockets.HandshakeTimeout, log)
	if err != nil {
		return fmt.Errorf("admin-listen: %w", err)
	}
	defer admin.close()
	apart, err := apiGate().withMetrics("api", metrics).listen(o.APIListen, backend, o.Sockets.HandshakeTimeout, log)
	if err != nil {
		return fmt.Errorf("api-listen: %w", err)
	}
	defer apart.close()

	auth, closeAuth, err := s.authorizer(ctx)
	if err != nil {
		return err
	}
	defer closeAuth()
	if err := node.Authorize(auth); err != nil {
		return err
	}
	defer func() { s.closeArchive() }()
	public := &clientPort{
		listener: &listener{}, memory: memory,
		pages: s.clientPages(backend, monitoring), admin: admin.address(), api: apart.address(),
	}
	s.port = public
	defer func() { public.close() }()
	if err := s.openRooms(ctx); err != nil {
		s.abandonPort()
		if ctx.Err() != nil {
			log.Info("weft stopped before it was ready", "error", err)
			return nil
		}
		return err
	}
	cli.OnSecondSignal(ctx, func() {
		log.Warn("still shutting down; one more signal stops weft immediately", "unsaved", node.Unsaved())
	})
	if err := s.connect(backend); err != nil {
		s.abandonPort()
		return errors.Join(err, node.Drop())
	}

	defer memory.start(public.sockets.Connections)()
	if len(s.files.files) > 0 {
		node.Health.AddCheck(assembly.SecretsCheck, s.files.refusals)
	}
	defer s.files.start(reloadInterval)()
	node.Start()
	s.logReady()
	select {
	case <-ctx.Done():
		log.Info("shutting down: closing sockets and saving rooms; a second signal reports what is not saved yet, a third stops weft immediately")
	case <-node.NeededAgain():
		err = assembly.ErrNeededAgain
		log.Warn("this node starts again", "reason", err)
	case <-public.ended:
		err = public.err
	case <-admin.ended:
		err = admin.err
	case <-apart.ended:
		err = apart.err
	}
	// The admin address keeps serving throughout. End waits for uploads and API calls, but not for idle connections.
	if err = errors.Join(err, node.End(o.DrainTimeout, time.Time{}, public.stopAccepting)); err == nil {
		log.Info("weft has shut down cleanly", "store", storeName(o))
	}
	return err
}

// connect gives the rooms to the API and to the client port.
func (s *server) connect(backend *api) error {
	if err := backend.start(s, s.node.API()); err != nil {
		return err
	}
	if s.settings.Dev && !s.settings.OnePort {
		playground, err := s.playground(s.node.Host())
		if err != nil {
			return err
		}
		s.port.playground.Store(&playground)
	}
	if local, ok := s.node.Host().(*room.Manager); ok && s.standby != nil {
		s.standby.open(local, s.node.Revocations())
	}
	return s.openPort(s.node.Host())
}

// clickable returns the server's URL for a local browser, in a form that a terminal can open.
func clickable(address string) string {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return address
	}
	if ip := net.ParseIP(host); ip != nil && ip.IsUnspecified() {
		host = "localhost"
	}
	return "http://" + net.JoinHostPort(host, port) + "/"
}
