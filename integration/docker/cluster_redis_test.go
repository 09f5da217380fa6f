package docker

import (
	"context"
	"fmt"
	"log/slog"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
)

// If Redis is flushed while the owners are alive, they restore everything.
func TestClusterRedisIsEmptied(t *testing.T) {
	t.Parallel()
	server := startRedis(t)
	c := newNodes(t, server)
	a, b, roomID := c.pair(nil)
	pa, pb := c.visit(a, roomID, "pa"), c.visit(b, roomID, "pb")
	pa.enter(0)
	pb.enter(0)
	pa.drawn("before-a")
	pb.drawn("before-b")
	if err := c.db.FlushAll(t.Context()).Err(); err != nil {
		t.Fatal(err)
	}
	again := c.enter(a, roomID, "again")
	again.drawn("after")
	for _, n := range []*cluster.Node{a, b} {
		if got := c.document(n, roomID); len(got) != 3 {
			t.Errorf("%v", got)
		}
	}
	// The room is back in Redis, not just in the owner's memory.
	if err := c.leave(a); err != nil {
		t.Error(err)
	}
	if got := c.document(b, roomID); len(got) != 3 {
		t.Errorf("%v after the owner left", got)
	}
}

// Redis comes back without the last entries of a quiet room. The owner still has them and must hand
// over the complete room.
func TestClusterLostTailOfIdleRoom(t *testing.T) {
	t.Parallel()
	server := startRedis(t)
	c := newNodes(t, server)
	a, b, roomID := c.pair(func(config *cluster.Config) { config.SaveInterval = time.Hour })
	p := c.enter(b, roomID, "p")
	for i := range 5 {
		p.drawn(fmt.Sprint("k", i))
	}
	number, readers := partitionOf(roomID), c.watchReads(a)
	poll.Until(t, "the log to count as idle", func() bool {
		hot, cold := readers.mention(c.key("{p%d}:log", number))
		return cold && !hot
	})
	entries, err := c.db.XRange(t.Context(), c.key("{p%d}:log", number), "-", "+").Result()
	if err != nil || len(entries) < 5 {
		t.Fatalf("%d entries, %v", len(entries), err)
	}
	keep, gone := entries[:len(entries)-3], entries[len(entries)-3:]
	pipe := c.db.TxPipeline()
	for _, e := range gone {
		pipe.XDel(t.Context(), c.key("{p%d}:log", number), e.ID)
	}
	pipe.Do(t.Context(), "XSETID", c.key("{p%d}:log", number), keep[len(keep)-1].ID)
	pipe.HSet(t.Context(), c.key("{p%d}:meta", number), "last", keep[len(keep)-1].ID)
	pipe.Do(t.Context(), "CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes")
	if _, err := pipe.Exec(t.Context()); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "the owner to restore the lost data", func() bool {
		n, err := c.db.HGet(t.Context(), c.key("{p%d}:r:%s", number, roomID), "timestamp").Result()
		return err == nil && n == fmt.Sprint(p.ackOf("k4"))
	})
	if err := c.leave(a); err != nil {
		t.Error(err)
	}
	p.drawn("after")
	p.isOpen()
	if got := c.document(b, roomID); len(got) != 6 {
		t.Errorf("%v", got)
	}
}

// A node cut off from Redis for long is declared dead and loses its clients. It returns as a new
// incarnation.
func TestClusterNodeIsIsolated(t *testing.T) {
	t.Parallel()
	server := startRedis(t)
	c := newNodes(t, server)
	wire := startProxy(t, server)
	a := c.join("a", nil)
	direct := c.url
	c.url = "redis://" + wire.Addr()
	b := c.join("b", nil)
	c.url = direct
	c.settle(a, b)
	roomID := c.roomOf(b, "room")
	pb := c.enter(b, roomID, "pb")
	pb.drawn("k")
	pb.point("here")
	pb.gets(`"ack","messageId":"here"`)
	pa := c.enter(a, roomID, "pa")
	pa.gets(`"k"`)
	before := b.Stats().Node
	wire.Sever()
	pb.draw("later")
	pa.draw("taken-over")
	pa.gets(`"ack","messageId":"taken-over"`)
	pa.gets(`{"type":"patch","clientId":"pb","ephemeralPatches":[{"pb/cursor":{"_exists":false}}]}`)
	pa.gets(`{"type":"clientCount","count":1}`)
	pa.isOpen()
	if pb.count(`"later"`) != 0 { // it may still forward what arrives over links
		t.Errorf("the isolated node sent %q", pb.all())
	}
	wire.Redirect(server.addr(redisPort)) // closes the stalled connections, so that their data is lost
	wire.Heal()
	pb.isClosed(1012)
	poll.Until(t, "the node to start a new incarnation", func() bool { return b.Stats().Node != before && b.Ready() })
	c.settle(a, b)
	pb = c.visit(b, roomID, "pb")
	pb.enter(1)
	pb.drawn("later")
	pa.gets(`"later"`)
	pa.isOpen()
}

// A node can leave while a Redis outage keeps it from starting a new incarnation.
func TestClusterLeaveWhileRejoining(t *testing.T) {
	t.Parallel()
	server := startRedis(t)
	c := newNodes(t, server)
	wire := startProxy(t, server)
	c.url = "redis://" + wire.Addr()
	var failed atomic.Bool
	a := c.join("a", func(config *cluster.Config) {
		config.Logger = slog.New(slog.NewTextHandler(testLog{t}, &slog.HandlerOptions{ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
			switch text := a.Value.String(); {
			case strings.HasPrefix(text, "the node is rejoining"):
				wire.Sever() // before its first attempt
			case strings.HasPrefix(text, "the node cannot rejoin"):
				failed.Store(true)
			}
			return a
		}}))
	})
	p := c.enter(a, "room", "p")
	if err := c.db.ZAdd(t.Context(), c.key("leases"), redis.Z{Score: 1, Member: "!" + a.Stats().Node}).Err(); err != nil {
		t.Fatal(err)
	}
	p.isClosed(1012)
	poll.Until(t, "an attempt to rejoin to fail", failed.Load)
	leavesAnyway(t, a)
	if _, err := a.Connect(t.Context(), "room", room.ConnectOptions{Client: "x", Socket: p}); err == nil {
		t.Error("the node accepts sessions after leaving")
	}
}

// An authorizer that never returns does not keep a node from leaving.
func TestClusterLeaveWithHungAuthorizer(t *testing.T) {
	t.Parallel()
	server := startRedis(t)
	c := newNodes(t, server)
	a := c.join("a", nil)
	let := make(chan struct{})
	t.Cleanup(func() { close(let) })
	entered := make(chan struct{})
	p := c.visitAs(a, "room", room.ConnectOptions{Client: "p", Grant: room.Grant{Permission: room.ReadWrite}, OnTokenRefresh: func(room.TokenRefresh) (room.Grant, error) {
		close(entered)
		<-let
		return room.Grant{}, nil
	}})
	p.enter(0)
	p.say(`{"type":"auth-refresh","token":"t"}`)
	<-entered
	leavesAnyway(t, a)
}

// leavesAnyway checks that Leave returns once its context has ended, although it cannot finish.
func leavesAnyway(t *testing.T, n *cluster.Node) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
	defer cancel()
	left := make(chan error, 1)
	go func() { left <- n.Leave(ctx, protocol.CloseRestart) }()
	select {
	case err := <-left:
		t.Log(err)
	case <-time.After(waitTimeout):
		t.Error("it has not left")
	}
}

// A node that has left leaks nothing in Redis or in its process.
func TestClusterLeavesNothingBehind(t *testing.T) {
	server := startRedis(t)
	c := newNodes(t, server)
	goroutines := runtime.NumGoroutine()
	for range 3 {
		a, b := c.join("a", nil), c.join("b", nil)
		c.settle(a, b)
		for i := range 50 {
			p := c.enter(a, fmt.Sprint("room", i), "p")
			p.drawn("k")
		}
		for _, n := range []*cluster.Node{a, b} {
			if err := c.leave(n); err != nil {
				t.Error(err)
			}
		}
		c.gossip = nil
	}
	left := 0
	poll.Until(t, "goroutines to end", func() bool {
		left = runtime.NumGoroutine() - goroutines
		return left <= 5 // allow for the test's own connection
	})
	iter := c.db.Scan(t.Context(), 0, c.key("n:*"), 1000).Iterator()
	for key := range iter.Vals(t.Context()) {
		ttl, err := c.db.PTTL(t.Context(), key).Result()
		if err != nil || ttl < 0 || !strings.HasSuffix(key, ":meta") {
			t.Errorf("%s is left, for %v, %v", key, ttl, err)
		}
	}
}
