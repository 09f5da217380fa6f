package cluster

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/archiver"
	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/storage"
	"github.com/weftsync/weft/internal/storage/writebehind"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
	"github.com/weftsync/weft/store/archive"
)

func TestASecondWriterIsRefused(t *testing.T) {
	s, ctx := newTestBackends(t), t.Context()
	production := s.node("production")
	_, marker, err := s.objects.Get(ctx, "archive", 1<<16)
	check(t, err)

	other := clustertest.Dial(t, clustertest.StartRealRedis(t))
	take := func() (archiver.Lease, error) {
		return archiver.Acquire(ctx, archiver.StoreOf(storage.Describe(s.direct), slog.Default()), other, backendKeys, writebehind.Claim{Node: "staging", ClusterID: production.config.ClusterID}, func() bool { return false })
	}
	_, cluster := take()
	_, single := s.direct.Single(ctx, archive.SingleConfig{})
	for _, err := range []error{cluster, single, archive.Release(ctx, archive.Config{Backend: s.objects})} {
		if !errors.Is(err, archive.ErrUnfit) || !strings.Contains(err.Error(), `node "production"`) {
			t.Errorf("beside a running cluster: %v", err)
		}
	}
	if _, now, _ := s.objects.Get(ctx, "archive", 1<<16); now != marker {
		t.Error("the marker has changed")
	}
	check(t, production.Leave(ctx, protocol.CloseRestart))
	hold, err := take()
	check(t, err)
	check(t, hold.Close(ctx, true))
}

func TestArchiveRollback(t *testing.T) {
	s, ctx := newTestBackends(t), t.Context()
	n := s.node("a", cools)
	hot := visit(t, n, "hot", "w")
	hot.drawn("a/N")
	editAndLeave(t, n, "cold", "a/N")
	s.awaitArchived("hot", "a/N")
	s.awaitArchived("cold", "a/N")
	earlier := s.objects.Clone()
	hot.drawn("b/N")
	check(t, n.SetMemo(ctx, "revoked", "yes"))
	issued := map[string]int64{"cold": editAndLeave(t, n, "cold", "b/N", "c/N"), "new": editAndLeave(t, n, "new", "a/N")}
	s.awaitCold("cold", "new")
	// The stop closes the hot room's socket, and may last long enough for that room to go cold too.
	cooling := blockCommands(func(cmd redis.Cmder) bool { return schema.CommandName(cmd) == "archive/cool.lua" })
	cooling.refused = redis.Nil
	n.clients.Storing.AddHook(cooling)
	check(t, n.Leave(ctx, protocol.CloseRestart))
	if !s.inRedis("hot") {
		t.Fatal("the hot room has left Redis")
	}

	s.objects.Restore(earlier)
	n = s.node("b")
	for id, seen := range issued {
		if next := editAndLeave(t, n, id, "x/N"); next <= seen {
			t.Errorf("room %s issued timestamp %d after %d", id, next, seen)
		}
	}
	s.awaitArchived("hot", "b/N")
	poll.Until(t, "the memo to be archived again", func() bool { memos, _ := s.direct.Memos(ctx); return memos["revoked"] == "yes" })
	if status, _ := n.ArchiveStatus(); status.Rollbacks != 1 || status.WentBack.IsZero() {
		t.Errorf("%+v", status)
	}
}

func TestSlowObjectDoesNotBlockOtherRooms(t *testing.T) {
	s := newTestBackends(t)
	n := s.node("a")
	s.intercept(func(ctx context.Context, _, _, key string, call func() error) error {
		if key == "heads/edm6uto.h" { // of the room "slow"
			<-ctx.Done()
		}
		return call()
	})
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if _, err := n.Connect(ctx, "slow", room.ConnectOptions{Client: "w", Socket: discardSocket{}}); err == nil {
		t.Fatal("a room opens without its head")
	}
	editAndLeave(t, n, "other", "a/N")
}
