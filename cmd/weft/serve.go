package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os/signal"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/weftsync/weft/authz"
	"github.com/weftsync/weft/cmd/weft/internal/settings"
	"github.com/weftsync/weft/cmd/weft/playground"
	"github.com/weftsync/weft/room/journal"
	"github.com/weftsync/weft/wsconn"
)

func (p *program) serve() command {
	o := new(settings.Server)
	table := o.Table()
	return command{name: "serve", usage: "serve rooms to browsers", table: table, inFile: table, logs: true, run: func(ctx context.Context, from settings.Sources) error {
		if err := first(o.Read(table, from)); err != nil {
			return err
		}
		signal.Ignore(syscall.SIGPIPE) // losing the log's reader is no reason to exit
		log, queue := newQueuedLogger(p.stderr, o.LogLevel, o.LogFormat)
		defer queue.close()
		for _, v := range table.UnknownVariables(p.env) {
			log.Warn("an environment variable has the WEFT_ prefix but is not a setting"+v.Suggestion, "name", v.Name)
		}
		err := serve(ctx, o, table, log, queue.dropped.Load)
		if err == nil {
			return nil
		}
		if err = table.Translate(err); errors.Is(err, settings.ErrWrong) {
			return err
		}
		log.Error("weft is exiting because of an error", "error", err)
		return errReported
	}}
}

// serve runs a server until ctx ends. It returns nil if every socket was closed and every room was
// saved or handed over to another node.
func serve(ctx context.Context, o *settings.Server, table settings.Table, log *slog.Logger, dropped func() int64) error {
	metrics := prometheus.NewRegistry()
	memory := newMemory(o.MemoryLimit, log)
	o.Rooms.Budget, o.Cluster.Budget, o.Sockets.Budget = memory.Budget, memory.Budget, memory.Budget
	metrics.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}), collectors.NewBuildInfoCollector(), buildMetric(), prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "weft_log_lines_dropped_total", Help: "Log lines dropped because the log was not read fast enough.",
	}, func() float64 { return float64(dropped()) }))
	o.Rooms.Journal = journal.New(nodeName(o))
	o.Cluster.Journal, o.Sockets.Journal = o.Rooms.Journal, o.Rooms.Journal
	telemetry := startTelemetry(ctx, nodeName(o), metrics, log)
	defer telemetry.end()
	o.Rooms.Spans, o.Cluster.Spans = telemetry.spans, telemetry.spans
	var h health
	for _, text := range append(table.Warnings(), weaknesses(o)...) {
		log.Warn(text)
	}
	backend := new(api)
	admin, err := adminGate().counted("admin", metrics).listen(o.AdminListen, backend.beside(hostsOf(o.AdminListen, o.AdminHosts).only(adminHandler(&h, metrics, o.Pprof)), o.APIListen), o.Sockets.HandshakeTimeout, log)
	if err != nil {
		return fmt.Errorf("admin-listen: %w", err)
	}
	defer admin.close()
	apart, err := apiGate().counted("api", metrics).listen(o.APIListen, backend, o.Sockets.HandshakeTimeout, log)
	if err != nil {
		return fmt.Errorf("api-listen: %w", err)
	}
	defer apart.close()

	files := &rotation{log: log}
	auth, closeAuth, err := authorizer(ctx, o, &h, files, log)
	if err != nil {
		return err
	}
	defer closeAuth()
	watched, err := watchAuthorizer(auth, metrics)
	if err != nil {
		return err
	}
	h.mention("authorizer", watched.troubles)
	rooms, err := openRooms(ctx, o, &h, files, metrics, log)
	if err != nil {
		if ctx.Err() != nil {
			log.Info("weft stopped before it was ready", "error", err)
			return nil
		}
		return err
	}
	revoked := revocations(rooms)
	backend.hooks = rooms.webhooks()
	if err := backend.start(o, table, rooms.host(), revoked, files, metrics, log); err != nil {
		return errors.Join(err, rooms.drop())
	}
	if o.Dev {
		warnDev(o.Listen, log)
	}
	door := publicGate(o, memory, log).counted("client", metrics)
	onImpatience(ctx, func() {
		log.Warn("still shutting down; one more signal stops weft immediately", "unsaved", rooms.unsaved())
	})
	sockets, err := newSockets(o, rooms, revoked.Authorizer(watched), metrics, log)
	if err != nil {
		return errors.Join(err, rooms.drop())
	}
	door.sockets = sockets.Connections
	defer enforce(revoked, sockets, log)()

	var page http.Handler
	if o.Dev {
		page = playground.Handler()
	}
	public, err := door.listen(o.Listen, publicHandler(sockets, page, log), o.Sockets.HandshakeTimeout, log)
	if err != nil {
		return errors.Join(fmt.Errorf("listen: %w", err), end(o, &h, &listener{}, sockets, rooms))
	}
	defer public.close()

	defer memory.start(sockets.Connections)()
	stop := files.start(rotateEvery)
	defer stop()
	h.set(serving)
	log.Info("ready", "url", clickable(public.address()), "listen", public.address(), "admin", admin.address(), "api", cmp.Or(apart.address(), admin.address()), "store", storeName(o))
	select {
	case <-ctx.Done():
		log.Info("shutting down: closing sockets and saving rooms; a second signal reports what is not saved yet, a third stops weft immediately")
	case <-public.ended:
		err = public.err
	case <-admin.ended:
		err = admin.err
	case <-apart.ended:
		err = apart.err
	}
	if err = errors.Join(err, end(o, &h, public, sockets, rooms)); err == nil {
		log.Info("weft has shut down cleanly", "store", storeName(o))
	}
	return err
}

func newSockets(o *settings.Server, rooms roomHost, auth authz.Authorizer, metrics *prometheus.Registry, log *slog.Logger) (*wsconn.Server, error) {
	c := o.Sockets
	c.Rooms, c.Authorizer, c.Logger, c.Registerer = rooms, auth, log, metrics
	if hooks := rooms.webhooks(); hooks != nil {
		c.OnRefused = hooks.refused
	}
	return wsconn.NewServer(c)
}

func warnDev(address string, log *slog.Logger) {
	const text = "development mode: any token may read and write every room"
	if isLoopback(address) {
		log.Warn(text)
		return
	}
	log.Warn(text+", and so may everyone who can reach this address: set --listen 127.0.0.1:8080 to keep it to this machine", "listen", address)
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

// isLoopback reports whether only this machine can reach an address.
func isLoopback(address string) bool {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return false
	}
	ip := net.ParseIP(host)
	return host == "localhost" || ip != nil && ip.IsLoopback()
}

// listener is an HTTP server on one address. The zero listener is disabled.
type listener struct {
	server *http.Server
	socket net.Listener
	ended  chan struct{} // closed when it stops accepting
	err    error         // the cause of an unexpected stop; valid once ended is closed
}

// Limits for plain HTTP requests; sockets have their own.
const (
	maxHeaderBytes = 64 << 10
	requestTimeout = 30 * time.Second
	// answerTimeout leaves time for a profile.
	answerTimeout = 5 * time.Minute
	// nextRequestTimeout is how long a connection may stay idle after a response. It is longer than
	// a browser needs to send its next request.
	nextRequestTimeout = 5 * time.Second
)

// listen serves address behind the gate until the listener is closed. An empty address yields a
// disabled listener.
func (g *gate) listen(address string, handler http.Handler, headerTimeout time.Duration, log *slog.Logger) (*listener, error) {
	if address == "" {
		return &listener{}, nil
	}
	l, err := new(net.ListenConfig).Listen(context.Background(), "tcp", address)
	if err != nil {
		return nil, err
	}
	l = headerListener{l}
	s := &listener{
		socket: l,
		ended:  make(chan struct{}),
		server: &http.Server{
			Handler:           g.guard(handler),
			ConnContext:       g.arrive,
			ConnState:         g.follow,
			ReadHeaderTimeout: headerTimeout,
			ReadTimeout:       max(requestTimeout, headerTimeout),
			WriteTimeout:      answerTimeout,
			IdleTimeout:       nextRequestTimeout,
			MaxHeaderBytes:    maxHeaderBytes,
			ErrorLog:          httpErrorLog(log),
		},
	}
	go func() {
		defer close(s.ended)
		if err := s.server.Serve(l); !errors.Is(err, http.ErrServerClosed) && !errors.Is(err, net.ErrClosed) {
			s.err = fmt.Errorf("stopped listening at %s: %w", s.address(), err)
		}
	}()
	return s, nil
}

// address returns the listen address, with the actual port.
func (l *listener) address() string {
	if l.socket == nil {
		return ""
	}
	return l.socket.Addr().String()
}

// refuse stops accepting connections but keeps serving existing ones. http.Server.Shutdown would
// silently drop a request that is in transit.
func (l *listener) refuse() {
	if l.server == nil {
		return
	}
	_ = l.socket.Close()
	<-l.ended
}

// close stops the listener and aborts requests in progress.
func (l *listener) close() {
	if l.server == nil {
		return
	}
	_ = l.server.Close() // any error is from the listener, which is closed anyway
	<-l.ended
}
