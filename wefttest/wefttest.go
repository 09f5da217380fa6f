// Package wefttest runs Weft in a test: a server or a small cluster on loopback, and pages that edit and read.
//
//	func TestBobSeesAdasNote(t *testing.T) {
//		server := wefttest.Start(t, weft.Config{Authorize: authorize})
//		ada, bob := server.Join("board", "ada's token"), server.Join("board", "bob's token")
//		ada.Edit(`{"n1/Note":{"_exists":true,"text":"Hello"}}`)
//		if got := bob.Read()["n1/Note"]["text"]; got != "Hello" {
//			t.Errorf("Bob sees %v", got)
//		}
//	}
//
// Everything stops when the test ends. A call that fails ends the test, so make the calls from the test's goroutine.
package wefttest

import (
	"context"
	"crypto/rand"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"

	"github.com/weftsync/weft"
	"github.com/weftsync/weft/cluster"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/testutil/program"
	"github.com/weftsync/weft/internal/testutil/redistest"
	"github.com/weftsync/weft/store"
)

// Server is a server that listens on loopback.
type Server struct {
	*weft.Server
	// URL is where pages connect, as ws://127.0.0.1:port.
	URL string

	t         testing.TB
	header    *http.Header // a pointer, so that a Server stays comparable
	refreshes *sync.Map
}

// WithHeader returns the same server, whose pages also send these headers when they join, such as Cookie or Origin.
func (s *Server) WithHeader(header http.Header) *Server {
	with := *s
	with.header = new(header.Clone())
	return &with
}

// Start starts one node. Some defaults differ from those of [weft.Open]: without Authorize every token may write, without
// a Storage or a DataDir the rooms are in memory, and without a Logger warnings go to the test's output. It sets RedisVolatile,
// and without a DataDir also NoLog.
func Start(t testing.TB, c weft.Config) *Server {
	t.Helper()
	if c.Authorize == nil {
		c.Authorize = func(context.Context, weft.Request) (weft.Grant, error) {
			return weft.Grant{Permission: weft.ReadWrite}, nil
		}
	}
	if c.Storage == nil && c.DataDir == "" && c.Redis == "" {
		c.Storage = new(store.Memory)
	}
	c.NoLog = c.NoLog || c.DataDir == ""
	c.RedisVolatile = true
	if c.Logger == nil {
		c.Logger = slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))
	}
	refreshes := new(sync.Map)
	c.Authorize = watchRefreshes(c.Authorize, refreshes)
	server, err := weft.Open(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	web := httptest.NewServer(server)
	t.Cleanup(func() {
		defer web.Close()
		if err := server.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})
	return &Server{Server: server, URL: "ws://" + web.Listener.Addr().String(), t: t, header: new(http.Header), refreshes: refreshes}
}

// StartCluster starts nodes that share their rooms, and returns once they know each other. It chooses their addresses, and a
// prefix of their own in Redis, so tests can share one. If c.Redis is empty, it runs redis-server from the PATH. Without that
// program the test is skipped, or fails if the variable CI is true. c.Registerer gets only the first node's metrics.
func StartCluster(t testing.TB, nodes int, c weft.Config) []*Server {
	t.Helper()
	if nodes < 1 {
		t.Fatalf("wefttest: a cluster cannot have %d nodes", nodes)
	}
	if c.Redis == "" {
		address := freeAddress(t)
		process := redistest.Start(t, address, t.TempDir(), "--appendonly", "yes")
		t.Cleanup(process.Kill)
		c.Redis = "redis://" + address
	}
	prefix, tune := "wefttest-"+rand.Text()+":", c.Tune
	c.Tune = func(s *weft.Settings) {
		s.Cluster.Prefix, s.Cluster.PeerListen = prefix, "127.0.0.1:0"
		if tune != nil {
			tune(s)
		}
	}
	c.Join = nil
	var servers []*Server
	for range nodes {
		c.GossipListen = freeAddress(t)
		servers = append(servers, Start(t, c))
		c.Join, c.Registerer = append(c.Join, c.GossipListen), nil
	}
	for _, s := range servers {
		poll.Until(t, "the nodes to know each other", func() bool {
			known, err := s.Rooms().(*cluster.Node).Nodes(t.Context())
			return err == nil && len(known) == nodes
		})
	}
	return servers
}

func freeAddress(t testing.TB) string {
	t.Helper()
	address, err := program.FreeAddr()
	if err != nil {
		t.Fatal(err)
	}
	return address
}
