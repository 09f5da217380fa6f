package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weftsync/weft/cluster/internal/archiver"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store/archive"
	"github.com/weftsync/weft/store/archive/archivetest"
)

func TestNodeWithoutTheArchiveIsFirstOnAnEmptiedRedis(t *testing.T) {
	s, ctx := newTestBackends(t), t.Context()
	rooms := map[string]int64{"untouched": 7, "viewed": 7, "behind": 7, "level": 2, "past": 1, "put": 7, "late": meta.Clock(time.Now())}
	for id, timestamp := range rooms {
		check(t, s.direct.Save(ctx, id, oneKey(t, "kept/N", timestamp)))
	}
	first := startNode(t, s.redis.Addr, nil)
	visit(t, first, "viewed", "v").session.Leave()
	edited := []string{"behind", "level", "past", "late"}
	for _, id := range edited {
		editAndLeave(t, first, id, "new/N", "newer/N")
	}
	_, err := first.Create(ctx, "put", oneKey(t, "new/N", 1))
	check(t, err)
	editAndLeave(t, first, "put", "newer/N")

	config := joinConfig(s.redis.Addr)
	s.config("b", joining(first, "b"))(&config)
	joining, giveUp := context.WithCancel(ctx)
	defer giveUp()
	config.ClusterID, config.OnWait = "tests", func(error) { giveUp() }
	if _, err := Join(joining, config); err == nil || !strings.Contains(err.Error(), "nodes without the archive (a)") || !strings.Contains(err.Error(), "--archive-url") {
		t.Fatalf("joining beside it: %v", err)
	}
	editAndLeave(t, first, "late", "last/N")

	crash(first)
	b := s.node("b")
	for id := range rooms {
		want := []string{"kept/N"}
		if id == "put" || slices.Contains(edited, id) {
			want = append(want, "new/N", "newer/N")
		}
		v := visit(t, b, id, "v")
		for _, key := range want {
			if !v.has(key) {
				t.Errorf("%s lacks %s: %q", id, key, v.frames)
			}
		}
		v.drawn("after/N")
		s.awaitArchived(id, "after/N")
		if text := s.document(id); !strings.Contains(text, "kept/N") {
			t.Errorf("the archive has %s as %s", id, text)
		}
	}
}

func TestRedisIsEmptiedUnderAMixedCluster(t *testing.T) {
	s, ctx := newTestBackends(t), t.Context()
	without, with, theirs := pair(t, s.redis.Addr, nil, s.config("b"))
	check(t, s.direct.Save(ctx, theirs, oneKey(t, "kept/N", 7)))
	check(t, s.redis.FlushAll(ctx).Err())
	poll.Until(t, "the room to be served", func() bool {
		d, err := with.Document(ctx, theirs)
		if errors.Is(err, room.ErrNoRoom) || err == nil && d.Len() == 0 {
			t.Fatalf("the room is empty: %v", err)
		}
		return err == nil
	})
	poll.Until(t, "the node without the archive to step out", func() bool { return !without.Ready() })
	if v := visit(t, with, theirs, "v"); !v.has("kept/N") {
		t.Errorf("the room is %q", v.frames)
	}
	crash(without) // a clean stop would wait for the lease that it no longer gets
}

// The node never reads the field cold again.
func TestNoRoomOpensWhileANodeWithoutTheArchiveRemains(t *testing.T) {
	if testing.Short() {
		t.Skip("it waits for seconds")
	}
	s, ctx := newTestBackends(t), t.Context()
	without, with, theirs := pair(t, s.redis.Addr, nil, s.config("b"))
	without.cancel()
	without.tasks.Wait()
	check(t, s.direct.Save(ctx, theirs, oneKey(t, "kept/N", 7)))
	check(t, s.redis.Del(ctx, backendKeys.Archive()).Err())
	if _, err := with.Connect(ctx, theirs, room.ConnectOptions{Client: "c", Socket: discardSocket{}}); err == nil || !strings.Contains(err.Error(), "--archive-url") {
		t.Errorf("joining: %v", err)
	}
	poll.Until(t, "the node to name the cause", func() bool { return strings.Contains(fmt.Sprint(with.Troubles()), "nodes without the archive (a)") })
	leave(t, without)
	visit(t, with, theirs, "v").awaitFrame("kept/N")
}

func TestArchiveIsSwitchedOffAndOnNodeByNode(t *testing.T) {
	s, ctx := newTestBackends(t), t.Context()
	a := s.node("a")
	editAndLeave(t, a, "room", "kept/N")
	s.awaitArchived("room", "kept/N")
	_, _, err := a.Warm(ctx, "")
	check(t, err)
	without := startNode(t, s.redis.Addr, joining(a, "b"))
	leave(t, a)
	c := s.node("c", joining(without, "c"))
	check(t, c.Cool(ctx))
	d := s.node("d", joining(without, "d"))
	for _, n := range []*Node{without, c, d} {
		visit(t, n, "room", "v").awaitFrame("kept/N")
	}
	check(t, archiver.Admit(ctx, &without.current.Load().Env, nil))
}

func TestLostArchiveIsReplaced(t *testing.T) {
	s, ctx := newTestBackends(t), t.Context()
	a := s.node("a", cools)
	issued := editAndLeave(t, a, "cold", "gone/N")
	s.awaitCold("cold")
	hot := visit(t, a, "hot", "w")
	hot.drawn("archived/N")
	check(t, a.SetMemo(ctx, "revoked", "yes"))
	s.awaitArchived("hot", "archived/N")
	s.intercept(archiveIsDown)
	hot.drawn("logged/N")

	lost, options := s.direct.ID(), joinConfig(s.redis.Addr).Redis
	s.objects = new(archivetest.Memory)
	_, err := archive.Init(ctx, archive.Config{Backend: s.objects})
	check(t, err)
	s.direct = s.open(s.objects)
	if err := ReplaceArchive(ctx, options, "", lost, s.direct); err == nil || !strings.Contains(err.Error(), "running nodes") {
		t.Errorf("beside a node: %v", err)
	}
	crash(a)
	s.intercept(nil)

	reader := startNode(t, s.redis.Addr, func(c *Config) { c.Storage = driver.UnreadableArchive{ArchiveID: lost, Why: errors.New("gone")} })
	if d, err := reader.Export(ctx, "hot"); err != nil || d.Len() != 2 {
		t.Errorf("the room in Redis is %v, %v", d, err)
	}
	if _, err := reader.Export(ctx, "cold"); !errors.Is(err, driver.ErrArchiveUnread) {
		t.Errorf("the cold room: %v", err)
	}
	leave(t, reader)

	if err := ReplaceArchive(ctx, options, "", "another", s.direct); err == nil {
		t.Error("another id was accepted")
	}
	check(t, ReplaceArchive(ctx, options, "", lost, s.direct))
	b := s.node("b")
	s.awaitArchived("hot", "archived/N")
	s.awaitArchived("hot", "logged/N")
	poll.Until(t, "the memo to be archived", func() bool { memos, _ := s.direct.Memos(ctx); return memos["revoked"] == "yes" })
	if next := editAndLeave(t, b, "cold", "after/N"); next <= issued+1 {
		t.Errorf("timestamp %d follows %d", next, issued)
	}
	page := connectAs(t, b, "cold", "page", room.ReadWrite)
	page.send(`{"type":"reconnect","protocolVersion":2,"lastTimestamp":%d}`, issued)
	page.awaitFrame(`"type":"resync"`)
}
