package weft_test

import (
	"context"
	"log/slog"
	"net/http"
	"strings"
	"testing"

	"github.com/weftsync/weft"
	"github.com/weftsync/weft/authz"
	"github.com/weftsync/weft/cluster"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
	"github.com/weftsync/weft/room/roomhttp"
	"github.com/weftsync/weft/store"
	"github.com/weftsync/weft/store/archive"
	"github.com/weftsync/weft/store/archive/folder"
	"github.com/weftsync/weft/wefttest"
)

// One process has both kinds of program here, so a spelling must belong to its server.
func TestEachProgramGetsItsOwnSpelling(t *testing.T) {
	opened := wefttest.Start(t, weft.Config{Storage: new(store.Memory)})
	opened.Join("board", "token").Edit(note("n", "text"))
	manager := room.NewManager(room.Config{Storage: new(store.Memory)})
	t.Cleanup(func() { _ = manager.CloseAll(context.Background(), protocol.CloseRestart) })
	direct, err := roomhttp.New(roomhttp.Config{Host: manager})
	if err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]struct{ blocks, open string }{
		"/v1/archive":              {"this node has no archive; give its host an archive as the Storage", "this node has no archive; set Config.Storage to an archive"},
		"/v1/rooms/board/files":    {"files are off: give the API a files.Service", "files are off: set Config.Files"},
		"/v1/rooms/board/versions": {"; give the host an archive as its Storage", "; set Config.Storage to an archive"},
		"/v1/rooms/board/check":    {"; give its host Rules", "; set Config.Rules"},
	} {
		if _, got := call(direct, http.MethodGet, path, ""); !strings.Contains(got, want.blocks+`"`) {
			t.Errorf("%s of package roomhttp: got %s, want %s", path, got, want.blocks)
		}
		if _, got := call(opened.Admin(), http.MethodGet, path, ""); !strings.Contains(got, want.open+`"`) {
			t.Errorf("%s of Open: got %s, want %s", path, got, want.open)
		}
	}
}

func TestErrorsOfAStartNameTheProgramsSettings(t *testing.T) {
	if testing.Short() {
		t.Skip("it needs redis-server")
	}
	backend, err := folder.Create(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := archive.Init(t.Context(), archive.Config{Backend: backend}); err != nil {
		t.Fatal(err)
	}
	kept, err := archive.Open(t.Context(), archive.Config{Backend: backend})
	if err != nil {
		t.Fatal(err)
	}
	var running cluster.Config
	wefttest.StartCluster(t, 1, weft.Config{Storage: kept, Tune: func(s *weft.Settings) {
		s.Cluster.ClusterID = "ours"
		running = s.Cluster
	}})
	open := func(c weft.Config, prefix, clusterID string) error {
		c.Authorize = authz.Insecure{}.Authorize
		c.Logger = slog.New(slog.DiscardHandler)
		c.GossipListen = freeAddress(t)
		c.Tune = func(s *weft.Settings) {
			s.Cluster.Prefix = prefix
			s.Cluster.ClusterID = clusterID
			s.Cluster.PeerListen = "127.0.0.1:0"
		}
		_, err := weft.Open(t.Context(), c)
		return err
	}
	join := func(storage room.Storage, prefix, clusterID string) error {
		_, err := cluster.Join(t.Context(), cluster.Config{
			Redis: running.Redis, Storage: storage, Prefix: prefix, ClusterID: clusterID, GossipListen: freeAddress(t), PeerListen: "127.0.0.1:0",
		})
		return err
	}
	single := func() error {
		_, err := kept.Single(t.Context(), archive.SingleConfig{})
		return err
	}
	redisURL := "redis://" + running.Redis.Addrs[0]
	for _, c := range []struct {
		err  error
		want string
	}{
		{single(), "check --archive-url and --redis-url, or stop that first"},
		{open(weft.Config{Storage: kept}, "", ""), "check Config.Storage and Config.Redis, or stop that first"},
		{join(nil, running.Prefix, ""), "set --cluster-id to that id if the node belongs there, or else set --redis-prefix to another prefix"},
		{open(weft.Config{Redis: redisURL}, running.Prefix, ""),
			"set Settings.Cluster.ClusterID to that id if the node belongs there, or else set Settings.Cluster.Prefix to another prefix"},
		{join(kept, "other", "theirs"), `this node's is "theirs": check --archive-url and --cluster-id; if`},
		{open(weft.Config{Redis: redisURL, Storage: kept}, "other", "theirs"), `this node's is "theirs": check Config.Storage and Settings.Cluster.ClusterID; if`},
	} {
		if c.err == nil || !strings.Contains(c.err.Error(), c.want) {
			t.Errorf("got %v, want %s", c.err, c.want)
		}
	}
}
