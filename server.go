package weft

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/weftsync/weft/internal/assembly"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/roomhttp"
	"github.com/weftsync/weft/store/archive"
)

// Server is a running Weft: one node, or a node of a cluster. It is safe for concurrent use.
type Server struct {
	node       *assembly.Node
	admin      http.Handler
	registerer prometheus.Registerer // nil unless it has the node's metrics

	closing sync.Once
	closed  error
}

// Rooms lets a backend read and change any room, whichever node has it. [room.Host] lists its methods.
type Rooms = room.Host

// Open starts a server, which runs until [Server.Close]. ctx applies only to the start, which waits up to a minute for Redis
// and an archive. A config that cannot work gives a [*room.ConfigError] that names the field.
//
// Open listens only on a cluster's two ports, and changes nothing that belongs to the whole process. So the application
// handles signals, and sets GOMEMLIMIT.
func Open(ctx context.Context, c Config) (_ *Server, err error) {
	defer func() { spellFields(err) }()
	config, api, err := c.assemble(ctx)
	if err != nil {
		return nil, err
	}
	node := assembly.New(config)
	node.TakeArchive = takeArchive(node)
	if err := node.Authorize(errorsAsRefusals(c.Authorize)); err != nil {
		return nil, err
	}
	if err := node.Open(ctx); err != nil {
		return nil, err
	}
	s := &Server{node: node}
	if s.admin, err = adminHandler(node, api); err == nil {
		_, err = node.OpenSockets(node.Host())
	}
	if err != nil {
		return nil, errors.Join(err, node.Drop())
	}
	node.Start()
	if c.Registerer != nil {
		if err := c.Registerer.Register(node.Metrics); err != nil {
			return nil, errors.Join(fieldError("Registerer", "does not take Weft's metrics: %w", err), s.Close(ctx))
		}
		s.registerer = c.Registerer
	}
	return s, nil
}

// takeArchive makes a single node its archive's only writer. A node that has the archive is asked to hand it over.
func takeArchive(node *assembly.Node) func(context.Context, *archive.Archive, archive.SingleConfig) (*archive.Single, error) {
	return func(ctx context.Context, a *archive.Archive, c archive.SingleConfig) (single *archive.Single, err error) {
		defer node.WantWebhookFolder()()
		err = node.WithinStart(ctx, func(ctx context.Context) (err error) {
			single, err = a.Single(ctx, c)
			return err
		})
		return single, err
	}
}

// ServeHTTP serves pages: their sockets and their files. The path does not matter. For a socket it returns when that has
// ended, so that the request's values stay valid for [Config.Authorize]. Mount it outside middleware that limits requests or
// holds something for each, such as a transaction. A middleware in front of it must let the connection be hijacked, which
// [http.TimeoutHandler] does not.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.node.ServeHTTP(w, r)
}

// Admin returns the handler for the operator, which belongs on a private address. It serves /livez, /readyz, /metrics, and
// the HTTP API below /v1/. That API answers only direct requests from this machine, unless [Settings.API] says otherwise.
func (s *Server) Admin() http.Handler { return s.admin }

func adminHandler(node *assembly.Node, tuned roomhttp.Config) (http.Handler, error) {
	c := node.API()
	c.Access, c.DeletedRoomTTL, c.Settings = tuned.Access, tuned.DeletedRoomTTL, tuned.Settings
	api, err := roomhttp.New(c)
	if err != nil {
		return nil, err
	}
	metrics := prometheus.NewRegistry()
	metrics.MustRegister(node.Metrics, collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	monitoring := assembly.Monitoring(&node.Health, metrics)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case strings.HasPrefix(r.URL.Path, "/v1/"):
			api.ServeHTTP(w, r)
		case r.URL.Path == "/livez" && isClosed(node.NeededAgain()):
			assembly.Plain(w, http.StatusServiceUnavailable, "restart this process: "+assembly.ErrNeededAgain.Error())
		default:
			monitoring.ServeHTTP(w, r)
		}
	}), nil
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// Rooms returns the rooms.
func (s *Server) Rooms() Rooms { return s.node.Host() }

// Close stops the server without losing an edit. /readyz turns 503, the rooms go to the other nodes, the sockets close a few
// at a time so that their pages reconnect elsewhere, and the rooms are saved. Keep the listeners and the storage open until
// it returns. An error says what was not saved or handed over. Further calls return the same result.
//
// Close takes at most 75 seconds, or until ctx's deadline if that is still ahead and earlier. It ignores a ctx that has
// ended, so it may get the one that a signal has canceled.
func (s *Server) Close(ctx context.Context) error {
	s.closing.Do(func() {
		drain := s.node.DrainTimeout
		deadline, _ := ctx.Deadline()
		if left := time.Until(deadline); ctx.Err() == nil && left > 0 {
			drain = min(drain, left/2+1) // 0 would select the default
		} else {
			deadline = time.Time{}
		}
		s.closed = s.node.End(drain, deadline, func() {})
		if s.registerer != nil {
			s.registerer.Unregister(s.node.Metrics)
		}
	})
	return s.closed
}
