package wsconn

import (
	"cmp"
	"context"
	"log/slog"
	"net/http"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/time/rate"

	"github.com/weftsync/weft/authz"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room/protocol"
)

// Config configures a [Server]. Rooms and Authorizer must be set; for the other fields, the zero
// value selects the default.
//
// The server shares the memory limit of its rooms. Large messages wait for memory, slow sockets that hold a lot of it are
// closed with 1013, and upgrade requests get a 503 while it is short.
type Config struct {
	Rooms      Rooms
	Authorizer authz.Authorizer

	// MaxMessageBytes is the maximum message size. A larger message closes the socket with 1009.
	// Default 32 MiB.
	MaxMessageBytes int
	// MaxQueueBytes limits each socket's write queue. On overflow the socket closes with 1013, and
	// its client reconnects and gets a diff. One message of any size, such as a whole document, may
	// be queued in addition. Default 8 MiB.
	MaxQueueBytes int
	// MessageTimeout is how long a partly received message may stall before the socket closes with
	// 1013. Default 10s.
	MessageTimeout time.Duration
	// Compression accepts permessage-deflate (RFC 7692) from clients that offer it. Messages over
	// 64 KiB are then sent compressed, and all limits apply to a message's inflated size. Default
	// false.
	Compression bool
	// MaxConnections limits the number of sockets. Further upgrade requests get a 503. Default 100
	// 000.
	MaxConnections int
	// MaxSessionsPerClient limits a client's sessions in one room. Further requests get a 429. The
	// default, 0, means no limit, here and for the limits that follow.
	MaxSessionsPerClient int
	// MaxJoinsPerSecond limits how often a client may join a room. Further requests get a 429.
	MaxJoinsPerSecond int
	// MaxFramesPerSecond and MaxBytesPerSecond limit how much a client may send to a room across
	// all its sessions. Exceeding either closes the socket with 1013. All three rates allow a burst
	// of ten seconds' worth after a quiet period.
	MaxFramesPerSecond, MaxBytesPerSecond int
	// MaxConnectionsPerAddress limits the sockets from one address or one IPv6 /64. Further
	// requests get a 429.
	MaxConnectionsPerAddress int
	// MaxJoinsPerAddress, MaxFramesPerAddress and MaxBytesPerAddress are per-second limits shared
	// by all clients at one address, whatever their client ids. These and MaxConnectionsPerAddress
	// also apply to all clients with the same [room.Grant.Subject].
	MaxJoinsPerAddress, MaxFramesPerAddress, MaxBytesPerAddress int
	// TrustedProxies lists the addresses, or ranges such as 10.0.0.0/8, of proxies whose
	// X-Forwarded-For header is trusted to give the client's address.
	TrustedProxies []string
	// AcceptRate is how many clients are authorized per second, with a burst of one second's worth.
	// Others get a 503. Default 0: no limit.
	AcceptRate int
	// MaxConnectionAge limits a socket's lifetime. The socket is closed with 1012 at 0.9 to 1.1
	// times this age, so that sockets that opened together do not close together. Its client
	// reconnects to whichever server the load balancer picks. Default 0: no limit.
	MaxConnectionAge time.Duration
	// GatherDelay is the time after a write during which frames for the same socket are gathered
	// into the next write. That write may come a quarter later, and presence may wait twice as long.
	// A server that keeps up gathers nothing up to 20 000 frames per second, and for the full delay from
	// 40 000. One that is behind gathers at any rate, and for longer. Default 4ms; a negative value turns gathering off.
	GatherDelay time.Duration
	// PingInterval is how often a socket is pinged (default 25s). A socket that sends nothing
	// within PongTimeout of a ping (default 10s) is closed.
	PingInterval time.Duration
	PongTimeout  time.Duration
	// HandshakeTimeout bounds the time from request to response. It covers authorization and
	// loading the room, even if they ignore their context. Default 10s.
	HandshakeTimeout time.Duration
	// WriteTimeout is how long a write may stall. Default 10s.
	WriteTimeout time.Duration
	// TokenGrace is how long a socket stays open after its grant expires, so that the client can
	// send a new token. Default 25s.
	TokenGrace time.Duration
	// AllowedOrigins lists the origins of the pages that may connect, such as
	// https://app.example.com. A wildcard such as https://*.example.com matches all subdomains of
	// example.com. Other origins get a 403. Nil allows any origin, but the authorizer then gets no
	// cookies from a page of another origin. A request without an Origin header is not from a browser
	// and is always allowed.
	AllowedOrigins []string
	// CheckOrigin, if set, reports whether a request's origin may connect while AllowedOrigins is nil.
	CheckOrigin func(*http.Request) bool
	// OnRefused, if set, is called when clients are refused from a room: at most once a second per
	// room, and for at most 100 rooms a second. It should return quickly.
	OnRefused func(Refusals)
	// Logger receives messages for the operator; nil means nothing is logged.
	Logger *slog.Logger
	// Registerer gets the metrics; nil means they are not registered.
	Registerer prometheus.Registerer

	env          *driver.Env   // that of Rooms
	closeTimeout time.Duration // for the peer to answer a close frame
}

func (c Config) withDefaults() Config {
	c.MaxMessageBytes = cmp.Or(c.MaxMessageBytes, wire.DefaultMaxMessageBytes)
	c.MaxQueueBytes = cmp.Or(c.MaxQueueBytes, 8<<20)
	c.MaxConnections = cmp.Or(c.MaxConnections, 100_000)
	c.GatherDelay = max(0, cmp.Or(c.GatherDelay, 4*time.Millisecond))
	c.PingInterval = cmp.Or(c.PingInterval, 25*time.Second)
	c.PongTimeout = cmp.Or(c.PongTimeout, 10*time.Second)
	c.HandshakeTimeout = cmp.Or(c.HandshakeTimeout, 10*time.Second)
	c.MessageTimeout = cmp.Or(c.MessageTimeout, 10*time.Second)
	c.WriteTimeout = cmp.Or(c.WriteTimeout, 10*time.Second)
	c.TokenGrace = cmp.Or(c.TokenGrace, 25*time.Second)
	c.closeTimeout = cmp.Or(c.closeTimeout, 5*time.Second)
	c.Logger = cmp.Or(c.Logger, slog.New(slog.DiscardHandler))
	return c
}

// Server upgrades HTTP requests on any path to WebSocket and connects them to
// rooms. It is an http.Handler, safe for concurrent use.
type Server struct {
	explainer

	config      Config
	metrics     *metrics
	handlers    handlers
	gatherer    *gatherer
	largeWrites *flow.Semaphore // see writeWithSlot
	deflater    *deflater
	admitter    *admitter
	arrivals    *rate.Limiter // nil: no limit
	proxies     []netip.Prefix
	allowances  [accountKinds]allowance
	// discardLimiter limits the bytes per second that are read and discarded.
	discardLimiter *rate.Limiter
	began          time.Time
	ctx            context.Context // canceled when the server stops accepting connections
	cancel         context.CancelFunc
	stopped        context.Context // canceled when Shutdown returns
	setStopped     context.CancelFunc
	tasks          sync.WaitGroup // readers and requests
	joinCalls      sync.WaitGroup // calls to authorizers and rooms, which may outlive their request
	upkeep         sync.WaitGroup
	idle           chan struct{} // closed when the tasks have ended for good
	ended          sync.Once
	draining       atomic.Bool // new connections are refused; set with mu held

	fileFailures  rate.Sometimes // limits their lines in the log
	cookieWarning sync.Once

	mu            sync.Mutex
	conns         map[*conn]struct{}
	awaited       map[*conn]chan struct{}    // of those whose handler waits; closed when the connection has ended
	externalConns map[*externalConn]struct{} // counted in arriving
	accounts      [accountKinds]map[string]*account
	idleAccounts  []*account      // accounts without connections; some may be in use again
	arriving      int             // unanswered requests, and calls that outlived theirs
	closed        *protocol.Close // the close sent by Shutdown
}

// discardRate is shared by all sockets.
const discardRate = 32 << 20

// NewServer returns a server, which runs goroutines until [Server.Shutdown]. It fails if its
// config or that of its rooms is invalid, or the metrics cannot be registered.
func NewServer(c Config) (*Server, error) {
	if err := c.Validate(); err != nil {
		return nil, err
	}
	host := driverOf(c.Rooms)
	if host.Unfit != nil {
		return nil, host.Unfit
	}
	if c.env = cmp.Or(c.env, host.Env); c.env == nil {
		c.env = driver.EnvOf(driver.Given{}, "")
	}
	s := &Server{config: c.withDefaults(), began: time.Now(), conns: map[*conn]struct{}{}, idle: make(chan struct{})}
	s.externalConns, s.awaited = map[*externalConn]struct{}{}, map[*conn]chan struct{}{}
	s.explainer = driver.NewRefusals(s.refusing)
	s.allowances = s.config.allowances()
	for w := range s.accounts {
		s.accounts[w] = map[string]*account{}
	}
	s.admitter = newAdmitter(&s.config)
	s.fileFailures.Interval = time.Second
	s.discardLimiter = rate.NewLimiter(discardRate, discardRate)
	if c.AcceptRate > 0 {
		s.arrivals = rate.NewLimiter(rate.Limit(c.AcceptRate), c.AcceptRate)
	}
	var err error
	if s.proxies, err = parseProxies(c.TrustedProxies); err != nil {
		return nil, err
	}
	if s.metrics, err = newMetrics(c.Registerer, s.remaining, s.config.env.Load); err != nil {
		return nil, err
	}
	s.admitter.refusals.counters = s.metrics.refusals
	if err := registerMemory(c.Registerer, c.env.Memory); err != nil {
		return nil, err
	}
	if err := s.registerSaturation(c.Registerer); err != nil {
		return nil, err
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.stopped, s.setStopped = context.WithCancel(context.Background())
	s.gatherer = newGatherer(s, s.config.GatherDelay)
	s.largeWrites = flow.NewSemaphore(flow.HalfOfProcessors())
	s.deflater = &deflater{budget: c.env.Memory, slots: flow.NewSemaphore(flow.HalfOfProcessors())}
	watching, stopWatching := context.WithCancel(context.Background()) // s.ctx ends before a drain does
	s.upkeep.Go(func() {
		defer stopWatching()
		s.keepUp()
	})
	s.upkeep.Go(func() { s.config.env.Load.Watch(watching, s.config.Logger) })
	return s, nil
}

// now returns the nanoseconds since server start.
func (s *Server) now() int64 { return int64(time.Since(s.began)) }

// untrack unregisters a connection. It is the last step of teardown.
func (s *Server) untrack(c *conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.conns, c)
	if ended := s.awaited[c]; ended != nil {
		close(ended)
		delete(s.awaited, c)
	}
	s.departLocked(&c.accountSet)
	s.metrics.connections.Dec()
}

// Connections returns the number of sockets, including those still connecting.
func (s *Server) Connections() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.connectionsLocked()
}

func (s *Server) connectionsLocked() int { return len(s.conns) + s.arriving }
