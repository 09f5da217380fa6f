// Package server is `weft serve`. serve.go starts and stops the parts, in order:
//
//   - listener.go, gate.go, headerlines.go: the HTTP ports and their limits
//   - admin.go, api.go, hosts.go: health, metrics and the HTTP API, and who may use them
//   - auth.go: the authorizer of clients
//   - clientport.go, playground.go, roomfiles.go: the client port, its pages, and the rooms' files
//   - rooms.go, node.go, webhooks.go: the rooms, on one node or in a cluster, and their events
//   - archive.go, single.go, takeover.go: the archive, and how one node uses it instead of a data folder
//   - succession.go, standby.go: when that node takes the archive from another, and how it serves until then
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
	"runtime"
	"sync"
	"syscall"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/weftsync/weft/authz/revoke"
	"github.com/weftsync/weft/cmd/weft/internal/cli"
	"github.com/weftsync/weft/cmd/weft/internal/settings"
	"github.com/weftsync/weft/room/journal"
	"github.com/weftsync/weft/room/protocol"
	"github.com/weftsync/weft/wsconn"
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
	return cli.Command{Name: "serve", Usage: "serve rooms to browsers", Task: cli.TaskServe, Examples: examples, Table: table, InFile: table, Logs: true, Run: func(ctx context.Context, from settings.Sources) error {
		if err := cmp.Or(o.Read(table, from)...); err != nil {
			return err
		}
		signal.Ignore(syscall.SIGPIPE) // losing the log's reader is no reason to exit
		log, queue := newQueuedLogger(p.Stderr, o.LogLevel, o.LogFormat)
		defer queue.close()
		for _, v := range table.UnknownVariables(p.Env) {
			log.Warn("an environment variable has the WEFT_ prefix but is not a setting"+v.Suggestion, "name", v.Name)
		}
		err := errNeededAgain
		for replaced := false; errors.Is(err, errNeededAgain); replaced = true {
			s := newServer(o, table, p.Build, log)
			s.replaced = replaced
			err = s.serve(ctx, queue.dropped.Load)
		}
		if err == nil {
			return nil
		}
		if err = table.Translate(err); errors.Is(err, settings.ErrWrong) {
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
	health   health
	files    rotation
	port     *clientPort

	closeArchive func()   // closes the connections to the archive, if any
	fence        *fence   // nil unless this is a single node with an archive
	standby      *standby // likewise
	replaced     bool     // another node has taken the archive from this process before
	succeeds     bool     // another node held the archive when this server started
}

func newServer(o *settings.Server, table settings.Table, b cli.Build, log *slog.Logger) *server {
	return &server{settings: o, table: table, build: b, log: log, metrics: prometheus.NewRegistry(), files: rotation{log: log}, closeArchive: func() {}}
}

// background runs work in a goroutine. stop cancels its context and waits for it.
func background(work func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var task sync.WaitGroup
	task.Go(func() { work(ctx) })
	return func() {
		cancel()
		task.Wait()
	}
}

// serve runs a server until ctx ends. It returns nil if every socket was closed and every room was
// saved or handed over to another node.
func (s *server) serve(ctx context.Context, dropped func() int64) error {
	o, h, log, metrics := s.settings, &s.health, s.log, s.metrics
	memory := newMemory(o.MemoryLimit, log)
	o.Rooms.Budget, o.Cluster.Budget, o.Sockets.Budget = memory.Budget, memory.Budget, memory.Budget
	metrics.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}), collectors.NewBuildInfoCollector(), prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "weft_build_info", Help: "Always 1; the labels identify this build of weft.",
		ConstLabels: prometheus.Labels{"version": s.build.Version, "commit": s.build.Commit, "goversion": runtime.Version()},
	}, func() float64 { return 1 }), prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "weft_log_lines_dropped_total", Help: "Log lines dropped because the log was not read fast enough.",
	}, func() float64 { return float64(dropped()) }))
	o.Rooms.Journal = journal.New(nodeName(o))
	o.Cluster.Journal, o.Sockets.Journal = o.Rooms.Journal, o.Rooms.Journal
	s.files.addRules(o)
	telemetry := startTelemetry(ctx, nodeName(o), s.build.Version, metrics, log)
	defer telemetry.end()
	o.Rooms.Spans, o.Cluster.Spans = telemetry.spans, telemetry.spans
	for _, text := range append(s.table.Warnings(), weaknesses(o)...) {
		log.Warn(text)
	}
	if o.Archived() && !o.Shared() {
		s.standby = newStandby(o.Rooms)
	}
	backend, err := s.newAPI()
	if err != nil {
		return err
	}
	monitoring := adminHandler(h, metrics, o.Pprof)
	admin, err := adminGate().counted("admin", metrics).listen(o.AdminListen, backend.beside(hostsOf(o.AdminListen, o.AdminHosts).only(monitoring), o.APIListen), o.Sockets.HandshakeTimeout, log)
	if err != nil {
		return fmt.Errorf("admin-listen: %w", err)
	}
	defer admin.close()
	apart, err := apiGate().counted("api", metrics).listen(o.APIListen, backend, o.Sockets.HandshakeTimeout, log)
	if err != nil {
		return fmt.Errorf("api-listen: %w", err)
	}
	defer apart.close()

	auth, closeAuth, err := s.authorizer(ctx)
	if err != nil {
		return err
	}
	defer closeAuth()
	watched, err := watchAuthorizer(auth, metrics)
	if err != nil {
		return err
	}
	h.mention("authorizer", watched.troubles)
	defer func() { s.closeArchive() }()
	public := &clientPort{
		listener: &listener{}, memory: memory, auth: watched,
		pages: s.clientPages(backend, monitoring), admin: admin.address(), api: apart.address(),
	}
	s.port = public
	defer func() { public.close() }()
	rooms, err := s.openRooms(ctx)
	if err != nil {
		s.abandonPort()
		if ctx.Err() != nil {
			log.Info("weft stopped before it was ready", "error", err)
			return nil
		}
		return err
	}
	cli.OnImpatience(ctx, func() {
		log.Warn("still shutting down; one more signal stops weft immediately", "unsaved", rooms.unsaved())
	})
	if err := s.connect(ctx, rooms, backend); err != nil {
		s.abandonPort()
		return errors.Join(err, rooms.drop())
	}
	sockets, revoked := public.sockets, public.revoked.Load()
	var needed chan struct{}
	if f := s.fence; f != nil { // clients back off only if they are refused before the upgrade
		needed = f.needed
		defer context.AfterFunc(f.ctx, sockets.Refuse)()
	}
	defer background(func(ctx context.Context) {
		revoked.Run(ctx, log, func() { sockets.CloseBearers(revoked.Holds, closeRevoked) })
	})()

	defer memory.start(sockets.Connections)()
	defer s.files.start(rotateEvery)()
	h.set(serving)
	s.logReady()
	select {
	case <-ctx.Done():
		log.Info("shutting down: closing sockets and saving rooms; a second signal reports what is not saved yet, a third stops weft immediately")
	case <-needed:
		err = errNeededAgain
		log.Warn("this node starts again", "reason", err)
	case <-public.ended:
		err = public.err
	case <-admin.ended:
		err = admin.err
	case <-apart.ended:
		err = apart.err
	}
	if err = errors.Join(err, end(o, h, public.listener, sockets, rooms)); err == nil {
		log.Info("weft has shut down cleanly", "store", storeName(o))
	}
	return err
}

var closeRevoked = protocol.PolicyViolation("access was revoked")

// connect gives the rooms to the API and to the client port.
func (s *server) connect(ctx context.Context, rooms roomHost, backend *api) error {
	s.watchArchive(rooms.host())
	revoked := revocations(rooms)
	s.useRevocations(ctx, revoked)
	backend.hooks = rooms.webhooks()
	s.port.hooks.Store(backend.hooks)
	if err := s.openFiles(rooms.host()); err != nil {
		return err
	}
	backend.files = s.port.files.Load()
	if err := backend.start(s, rooms.host(), revoked); err != nil {
		return err
	}
	if s.settings.Dev && !s.settings.OnePort {
		playground, err := s.playground(rooms.host())
		if err != nil {
			return err
		}
		s.port.playground.Store(&playground)
	}
	if local, ok := rooms.(*localRooms); ok && s.standby != nil {
		s.standby.open(local.Manager, revoked)
	}
	return s.openPort(rooms.host())
}

// useRevocations reads a list, and then holds clients to it. After a failure, [revoke.List.Run] tries again and reports it.
func (s *server) useRevocations(ctx context.Context, revoked *revoke.List) {
	ctx, cancel := context.WithTimeout(ctx, s.settings.Sockets.HandshakeTimeout)
	defer cancel()
	_, _ = revoked.All(ctx)
	s.port.revoked.Store(revoked)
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

// end shuts down a server whose client port is open. /readyz turns 503, the client port closes, and
// [wsconn.Server.End] does the rest. weft_drain_sockets_remaining reports how many sockets are
// left. The admin address keeps serving throughout. end does not wait for plain HTTP connections,
// idle or not.
func end(o *settings.Server, h *health, public *listener, sockets *wsconn.Server, rooms roomHost) error {
	h.set(shuttingDown)
	sockets.Refuse()
	public.refuse()
	return rooms.finish(sockets.End(wsconn.EndConfig{DrainTimeout: o.DrainTimeout, DrainRate: o.Cluster.DrainRate, SaveTimeout: o.ShutdownTimeout}))
}
