package clustertest

import (
	"context"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/internal/poll"
	"github.com/weftsync/weft/internal/program"
)

// RedisServer returns the path of redis-server, as [program.Need] does. It skips the test under -short.
func RedisServer(t testing.TB) string {
	t.Helper()
	if testing.Short() {
		t.Skip("needs redis-server")
	}
	return program.Need(t, "redis-server")
}

// StartRealRedis runs redis-server, or skips the test if there is none.
func StartRealRedis(t *testing.T, args ...string) (addr string) {
	t.Helper()
	path := RedisServer(t)
	addr = FreeAddr(t)
	RunRealRedis(t, path, addr, args...)
	awaitListener(t, addr)
	c := redis.NewClient(&redis.Options{Addr: addr})
	defer func() { _ = c.Close() }()
	poll.Until(t, "Redis to answer", func() bool {
		err := c.Ping(t.Context()).Err()
		return err == nil || redis.HasErrorPrefix(err, "NOAUTH")
	})
	return addr
}

// awaitListener spares a client the pause that it makes after a refused connection.
func awaitListener(t testing.TB, addr string) {
	t.Helper()
	poll.Until(t, "Redis to listen", func() bool {
		conn, err := net.Dial("tcp", addr)
		return err == nil && conn.Close() == nil
	})
}

// RunRealRedis runs a program as a redis-server until the test ends.
func RunRealRedis(t *testing.T, path, addr string, args ...string) {
	t.Helper()
	host, port, _ := net.SplitHostPort(addr)
	cmd := exec.Command(path, append([]string{"--bind", host, "--port", port, "--dir", t.TempDir(), "--save", "", "--appendonly", "no"}, args...)...)
	server, err := program.Start("redis", cmd)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(server.Kill)
}

// ForgetfulRedis is a redis-server that can be rolled back to an earlier moment by truncating its
// append-only file.
type ForgetfulRedis struct {
	*redis.Client
	t      testing.TB
	Addr   string
	dir    string
	Server *program.Process
}

// StartForgetfulRedis starts a ForgetfulRedis, or skips the test if there is no redis-server.
func StartForgetfulRedis(t testing.TB) *ForgetfulRedis {
	t.Helper()
	RedisServer(t)
	r := &ForgetfulRedis{t: t, Addr: FreeAddr(t), dir: t.TempDir()}
	r.Client = redis.NewClient(&redis.Options{Addr: r.Addr, MaxRetries: -1})
	t.Cleanup(func() { _ = r.Close() })
	r.start()
	t.Cleanup(r.kill)
	return r
}

func (r *ForgetfulRedis) start() {
	r.t.Helper()
	host, port, _ := strings.Cut(r.Addr, ":")
	// With everysec, Redis postpones its writes while a slow disk syncs, and a moment would lack answered commands.
	cmd := exec.Command("redis-server", "--bind", host, "--port", port, "--dir", r.dir, "--save", "", "--appendonly", "yes", "--appendfsync", "no", "--auto-aof-rewrite-percentage", "0")
	var err error
	if r.Server, err = program.Start("redis", cmd); err != nil {
		r.t.Fatal(err)
	}
	awaitListener(r.t, r.Addr)
	poll.Until(r.t, "Redis to answer", func() bool { return r.Ping(context.Background()).Err() == nil })
}

func (r *ForgetfulRedis) kill() { r.Server.Kill() }

func (r *ForgetfulRedis) file() string {
	r.t.Helper()
	list, err := filepath.Glob(filepath.Join(r.dir, "appendonlydir", "*.incr.aof"))
	if err != nil || len(list) != 1 {
		r.t.Fatal(list, err)
	}
	return list[0]
}

// Moment returns the file's current size. That is always a command boundary, because each command
// is appended in one write.
func (r *ForgetfulRedis) Moment() int64 {
	r.t.Helper()
	info, err := os.Stat(r.file())
	if err != nil {
		r.t.Fatal(err)
	}
	return info.Size()
}

// Forget kills Redis and restarts it in the state it had at moment.
func (r *ForgetfulRedis) Forget(moment int64) {
	r.t.Helper()
	r.kill()
	if err := os.Truncate(r.file(), moment); err != nil {
		r.t.Fatal(err)
	}
	r.start()
}

// Restart restarts Redis without losing anything.
func (r *ForgetfulRedis) Restart() {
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
