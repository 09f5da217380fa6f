// Package assembly puts a whole node together from Weft's parts. Both `weft serve` and weft.Open run on it. It opens no
// port for HTTP, and changes nothing that belongs to the whole process.
//
// A node's life is [New], [Node.Authorize], [Node.Open], [Node.OpenSockets], [Node.Start] and [Node.End]. If a step
// after Open fails, [Node.Drop] takes the place of End.
//
//	node.go              those steps
//	config.go            what a node is made from
//	auth.go, access.go   who may join a room, and who may use the API
//	keys.go              a node without the keys that verify tokens
//	rooms.go, wal.go     the rooms of a single node, and its write-ahead log
//	cluster.go           the rooms of a cluster's node
//	incidents.go         the nodes that have recently died or hung
//	redisincidents.go    Redis's recent outages and losses
//	archive.go           waiting for an archive, and watching it
//	single.go            how a single node uses an archive, and hands it over
//	webhooks.go          room events
//	spool.go             the undelivered events that a single node leaves to the next
//	appstorage.go        the failures of an application's storage, and rooms that it leaves behind
//	filebackend.go       files beside an application's storage
//	health.go            health checks and metrics
//	findings.go          the checks' results for the API, in terms of what users notice
package assembly

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/weftsync/weft/authz"
	"github.com/weftsync/weft/internal/assembly/revoke"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/files"
	"github.com/weftsync/weft/room/roomhttp"
	"github.com/weftsync/weft/room/webhook"
	"github.com/weftsync/weft/store/archive"
	"github.com/weftsync/weft/wsconn"
)

// Node is the parts of one node. Its steps are called from one goroutine.
type Node struct {
	Config
	Health Health

	auth    authz.Authorizer
	rooms   roomHost
	archive *archive.Archive // nil without one
	fence   *fence           // nil unless this is a single node with an archive
	sockets *wsconn.Server
	stop    func() // ends what Start has begun

	// These come with the rooms, which a node that stands by opens after its sockets.
	revoked atomic.Pointer[revoke.List]
	hooks   atomic.Pointer[webhooks]      // nil without webhooks
	files   atomic.Pointer[files.Service] // nil while files are off
}

// New returns a node that has opened nothing yet.
func New(c Config) *Node {
	c.share()
	c.Metrics.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "weft_build_info", Help: "Always 1; the labels identify this build of weft.",
		ConstLabels: prometheus.Labels{"version": c.Version, "commit": c.Commit, "goversion": runtime.Version()},
	}, func() float64 { return 1 }))
	return &Node{Config: c, stop: func() {}}
}

// Authorize sets the authorizer of clients.
func (n *Node) Authorize(a authz.Authorizer) error {
	watch, err := watchAuthorizer(a, n.Metrics)
	if err != nil {
		return err
	}
	n.Health.AddCheck("authorizer", watch.problems)
	n.auth = admission{n, watch}
	return nil
}

// Open opens the rooms, with their revocations, webhooks and files. ctx applies only to opening them.
func (n *Node) Open(ctx context.Context) (err error) {
	if n.Cluster.Redis != nil {
		n.rooms, err = n.joinCluster(ctx)
	} else {
		n.rooms, err = n.newLocalRooms(ctx)
	}
	if err != nil {
		return err
	}
	if err := n.checkLeftBehind(ctx); err != nil {
		return errors.Join(err, n.Drop())
	}
	n.watchArchive(n.Host())
	n.shareKeyState()
	n.shareFindings()
	n.UseRevocations(ctx, revoke.New(n.rooms.memos()))
	n.hooks.Store(n.rooms.webhooks())
	if err := n.openFiles(); err != nil {
		return errors.Join(err, n.Drop())
	}
	return nil
}

func (n *Node) openFiles() error {
	if n.Files == nil {
		return nil
	}
	c := *n.Files
	c.Host, c.Registerer = n.Host(), n.Metrics
	service, err := files.New(c)
	n.files.Store(service)
	return err
}

// Host returns the open rooms: a [room.Manager] or a [cluster.Node].
func (n *Node) Host() room.Host { return n.rooms.host() }

// Revocations returns the list that is enforced on clients.
func (n *Node) Revocations() *revoke.List { return n.revoked.Load() }

// Sender returns the sender of the open rooms' webhooks, or nil.
func (n *Node) Sender() *webhook.Sender {
	if hooks := n.hooks.Load(); hooks != nil {
		return hooks.sender
	}
	return nil
}

// API returns the config of the open rooms' HTTP API. The caller adds who may use it.
func (n *Node) API() roomhttp.Config {
	c := roomhttp.Config{
		Host: n.Host(), Node: n.Name(), Limits: n.Rooms.Limits, Logger: n.Logger, Registerer: n.Metrics,
		Revocations: n.Revocations(), Version: n.Version, Files: n.files.Load(), Health: n.findings,
	}
	if hooks := n.hooks.Load(); hooks != nil {
		c.Webhooks = hooks.desk()
	}
	return c
}

// OpenSockets makes the node ready for [Node.ServeHTTP]. rooms is [Node.Host], or stands in for that until it is open.
func (n *Node) OpenSockets(rooms wsconn.Rooms) (_ *wsconn.Server, err error) {
	c := n.Sockets
	c.Rooms, c.Authorizer = rooms, n.auth
	if local, ok := n.rooms.(*localRooms); ok && n.hasAppStorage() {
		c.Rooms = local // for its CloseAll
	}
	if n.Webhooks != nil {
		c.OnRefused = func(r wsconn.Refusals) {
			if hooks := n.hooks.Load(); hooks != nil {
				hooks.refused(r)
			}
			if n.Sockets.OnRefused != nil {
				n.Sockets.OnRefused(r)
			}
		}
	}
	if n.sockets, err = wsconn.NewServer(c); err != nil {
		return nil, err
	}
	n.Health.AddCheck("pages", n.refusalLines)
	return n.sockets, nil
}

// refusalLines says why pages are refused. Like a check that has passed, a routine reason ends in ": ok".
func (n *Node) refusalLines() (lines []string) {
	problems, routine := driver.RefusalsOf(n.sockets)
	for _, text := range problems {
		lines = append(lines, "pages: "+text)
	}
	for _, text := range routine {
		lines = append(lines, "pages: "+text+": ok")
	}
	return lines
}

// ServeHTTP serves pages: their sockets and their files, on any path.
func (n *Node) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if !wsconn.IsFileRequest(r) {
		n.sockets.ServeHTTP(w, r)
		return
	}
	service := n.files.Load()
	if service == nil && n.Files != nil { // the node stands by until the page's socket needs the rooms
		Unavailable(w, r, "another node has the rooms")
		return
	}
	n.sockets.ServeFile(w, r, service)
}

// Start begins the node's own work, and reports it as ready.
func (n *Node) Start() {
	revoked := n.Revocations()
	n.stop = Background(func(ctx context.Context) {
		if n.fence != nil { // clients back off only if they are refused before the upgrade
			defer context.AfterFunc(n.fence.ctx, n.sockets.Refuse)()
		}
		revoked.Run(ctx, n.Logger, func() { n.sockets.CloseBearers(revoked.Holds, CloseRevoked) })
		<-ctx.Done()
	})
	n.Health.Set(Serving)
}

// NeededAgain is closed if another node has taken the archive from this one, and has then gone. This node serves no more,
// so it should end and be started again.
func (n *Node) NeededAgain() <-chan struct{} {
	if n.fence == nil {
		return nil
	}
	return n.fence.needed
}

// Unsaved says what would be lost if the process ended now.
func (n *Node) Unsaved() string { return n.rooms.unsaved() }

// End shuts the node down. /readyz turns 503, new clients are refused, stopListening is called, and [wsconn.Server.End]
// does the rest. It returns nil if every socket was closed, and every room was saved or handed over to another node.
// Saving gets ShutdownTimeout, but no time after saveDeadline unless that is zero.
func (n *Node) End(drainTimeout time.Duration, saveDeadline time.Time, stopListening func()) error {
	defer n.stop()
	n.Health.Set(ShuttingDown)
	n.Env.Requests.Stop()
	n.sockets.Refuse()
	stopListening()
	// A single node saves only after its sockets are closed, so by default that takes two seconds at most.
	rate := cmp.Or(n.Cluster.DrainRate, max(driver.DefaultDrainRate, n.sockets.Connections()/2))
	return n.rooms.finish(n.sockets.End(wsconn.EndConfig{DrainTimeout: drainTimeout, DrainRate: rate, SaveTimeout: n.ShutdownTimeout, SaveDeadline: saveDeadline}))
}

// Drop closes rooms that no socket has joined.
func (n *Node) Drop() error { return n.rooms.drop() }

// Background runs work in a goroutine. stop cancels its context and waits for it.
func Background(work func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var task sync.WaitGroup
	task.Go(func() { work(ctx) })
	return func() {
		cancel()
		task.Wait()
	}
}
