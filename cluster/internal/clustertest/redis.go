package clustertest

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/testutil/program"
	"github.com/weftsync/weft/internal/testutil/redistest"
)

// StartRealRedis runs redis-server, or skips the test if there is none.
func StartRealRedis(t *testing.T, args ...string) (addr string) {
	t.Helper()
	addr = FreeAddr(t)
	t.Cleanup(redistest.Start(t, addr, t.TempDir(), append([]string{"--appendonly", "yes"}, args...)...).Kill)
	return addr
}

// RollbackRedis is a redis-server that can be rolled back to an earlier moment by truncating its
// append-only file.
type RollbackRedis struct {
	*redis.Client
	t      testing.TB
	Addr   string
	dir    string
	args   []string
	Server *program.Process
}

// StartRollbackRedis starts a RollbackRedis, or skips the test if there is no redis-server.
func StartRollbackRedis(t testing.TB, args ...string) *RollbackRedis {
	t.Helper()
	r := &RollbackRedis{t: t, Addr: FreeAddr(t), dir: t.TempDir(), args: args}
	r.Client = redis.NewClient(&redis.Options{Addr: r.Addr, MaxRetries: -1})
	t.Cleanup(func() { _ = r.Close() })
	r.start()
	t.Cleanup(r.kill)
	return r
}

func (r *RollbackRedis) start() {
	r.t.Helper()
	// With everysec, Redis postpones its writes while a slow disk syncs, and a moment would lack answered commands.
	args := append([]string{"--appendonly", "yes", "--appendfsync", "no", "--auto-aof-rewrite-percentage", "0"}, r.args...)
	r.Server = redistest.Start(r.t, r.Addr, r.dir, args...)
	poll.Until(r.t, "the client to reconnect", func() bool { return r.Ping(context.Background()).Err() == nil })
}

func (r *RollbackRedis) kill() { r.Server.Kill() }

func (r *RollbackRedis) file() string {
	r.t.Helper()
	list, err := filepath.Glob(filepath.Join(r.dir, "appendonlydir", "*.incr.aof"))
	if err != nil || len(list) != 1 {
		r.t.Fatal(list, err)
	}
	return list[0]
}

// Moment returns the file's current size. That is always a command boundary, because each command
// is appended in one write.
func (r *RollbackRedis) Moment() int64 {
	r.t.Helper()
	info, err := os.Stat(r.file())
	if err != nil {
		r.t.Fatal(err)
	}
	return info.Size()
}

// RollBack kills Redis and restarts it in the state it had at moment.
func (r *RollbackRedis) RollBack(moment int64) {
	r.t.Helper()
	r.kill()
	if err := os.Truncate(r.file(), moment); err != nil {
		r.t.Fatal(err)
	}
	r.start()
}

// Restart restarts Redis without losing anything.
func (r *RollbackRedis) Restart() {
	r.t.Helper()
	_ = r.Shutdown(context.Background()) // returns when Redis has written everything and hung up
	r.kill()
	r.start()
}

// Dial returns a Redis client that is closed when the test ends.
func Dial(t testing.TB, addr string) *redis.Client {
	client := redis.NewClient(&redis.Options{Addr: addr})
	t.Cleanup(func() { _ = client.Close() })
	return client
}

// FreeAddr returns an unused local address that stays available for listening later, or again; see
// [program.FreeAddr].
func FreeAddr(t testing.TB) string {
	t.Helper()
	addr, err := program.FreeAddr()
	if err != nil {
		t.Fatal(err)
	}
	return addr
}

// OK answers a client's handshake, and replies OK to everything else.
func OK(command []string) string {
	switch strings.ToUpper(command[0]) {
	case "HELLO":
		return "-ERR unknown command\r\n"
	case "COMMAND":
		return "*0\r\n"
	default:
		return "+OK\r\n"
	}
}
