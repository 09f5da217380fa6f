package docker

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/testutil/program"

	"github.com/redis/go-redis/v9"
)

// redisProcess is a redis-server on the host. With Redis Cluster or Sentinel, servers announce
// their listen addresses to clients and each other. In containers those would have to be the same
// inside and outside.
type redisProcess struct {
	addr string // host:port
	dir  string
	args []string

	process *program.Process // nil while not running
}

// newRedisProcess starts a redis-server, or a Sentinel if args configure one. It is killed when the
// test ends.
func newRedisProcess(t testing.TB, port int, args ...string) *redisProcess {
	t.Helper()
	p := &redisProcess{addr: fmt.Sprintf("%s:%d", loopback, port), dir: t.TempDir(), args: args}
	p.args = append(p.args, "--port", fmt.Sprint(port), "--bind", loopback, "--dir", p.dir, "--logfile", filepath.Join(p.dir, "log"))
	t.Cleanup(func() {
		p.kill()
		if log, err := os.ReadFile(filepath.Join(p.dir, "log")); err == nil && t.Failed() {
			t.Logf("log of redis at %s:\n%s", p.addr, log[max(0, len(log)-4000):])
		}
	})
	p.start(t)
	return p
}

func (p *redisProcess) start(t testing.TB) {
	t.Helper()
	var err error
	if p.process, err = program.Start("redis at "+p.addr, exec.Command("redis-server", p.args...)); err != nil {
		t.Fatal(err)
	}
	client := p.client(t)
	poll.Until(t, "redis at "+p.addr+" to answer", func() bool { return client.Ping(t.Context()).Err() == nil })
}

// kill simulates a crash.
func (p *redisProcess) kill() {
	p.process.Kill()
	p.process = nil
}

func (p *redisProcess) client(t testing.TB) *redis.Client {
	c := redis.NewClient(&redis.Options{Addr: p.addr, DialTimeout: time.Second})
	t.Cleanup(func() { c.Close() })
	return c
}

// follows reports whether p is a replica in sync with its master.
func (p *redisProcess) follows(t testing.TB) bool {
	info, err := p.client(t).InfoMap(t.Context(), "replication").Result()
	return err == nil && info["Replication"]["master_link_status"] == "up"
}

// persistenceArgs holds the options for a persistent Redis that syncs replicas without delay.
var persistenceArgs = []string{"--appendonly", "yes", "--save", "", "--repl-diskless-sync-delay", "0"}

// redisNodes is a Redis Cluster.
type redisNodes struct {
	all    []*redisProcess
	client *redis.ClusterClient
}

// redisDeadAfter is the failure detection timeout in tests that wait for a failover.
const redisDeadAfter = 2 * time.Second

// startRedisCluster starts three masters with one replica each. deadAfter is their failure
// detection timeout.
func startRedisCluster(t testing.TB, deadAfter time.Duration) *redisNodes {
	t.Helper()
	c := &redisNodes{}
	create := []string{"--cluster", "create"}
	for range 6 {
		p := newRedisProcess(t, freePort(t), append([]string{
			"--cluster-enabled", "yes", "--cluster-port", fmt.Sprint(freePort(t)), "--cluster-node-timeout", fmt.Sprint(deadAfter.Milliseconds()),
		}, persistenceArgs...)...)
		c.all = append(c.all, p)
		create = append(create, p.addr)
	}
	redisCLI(t, append(create, "--cluster-replicas", "1", "--cluster-yes")...)
	c.client = redis.NewClusterClient(&redis.ClusterOptions{Addrs: c.addrs(), ClusterStateReloadInterval: 100 * time.Millisecond})
	t.Cleanup(func() { c.client.Close() })
	poll.Until(t, "the Redis Cluster to have replicas", func() bool {
		replicas := 0
		for _, p := range c.all {
			if p.follows(t) {
				replicas++
			}
		}
		return replicas == 3
	})
	return c
}

func (c *redisNodes) addrs() (list []string) {
	for _, p := range c.all {
		list = append(list, p.addr)
	}
	return list
}

// url returns a URL for Weft that lists some of the nodes.
func (c *redisNodes) url() string { return "redis://" + strings.Join(c.addrs()[:3], ",") }

// redisMaster is a master as the cluster sees it.
type redisMaster struct {
	*redisProcess
	id string
}

// masters returns the current masters, in start order.
func (c *redisNodes) masters(t testing.TB) (list []redisMaster) {
	t.Helper()
	text, err := c.client.ClusterNodes(t.Context()).Result()
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range c.all {
		for line := range strings.SplitSeq(text, "\n") {
			// id, address@bus, flags, …
			f := strings.Fields(line)
			if len(f) > 8 && strings.HasPrefix(f[1], p.addr+"@") && strings.Contains(f[2], "master") && !strings.Contains(f[2], "fail") {
				list = append(list, redisMaster{redisProcess: p, id: f[0]})
			}
		}
	}
	return list
}

// masterOf is the master that has a key.
func (c *redisNodes) masterOf(t testing.TB, key string) *redisProcess {
	t.Helper()
	master, err := c.client.MasterForKey(t.Context(), key)
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range c.all {
		if p.addr == master.Options().Addr {
			return p
		}
	}
	t.Fatalf("no server has %s", key)
	return nil
}

func redisCLI(t testing.TB, args ...string) {
	t.Helper()
	// For each slot that a reshard moves, every Redis node syncs a file.
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	if out, err := exec.CommandContext(ctx, "redis-cli", args...).CombinedOutput(); err != nil {
		t.Fatalf("redis-cli %s: %v\n%s", strings.Join(args[:2], " "), err, out[max(0, len(out)-2000):])
	}
}

// startSentinels starts a Redis with a replica, and three Sentinels that monitor it as "main".
func startSentinels(t testing.TB) (url string, master *redisProcess, client *redis.Client) {
	t.Helper()
	master = newRedisProcess(t, freePort(t), persistenceArgs...)
	host, port, _ := strings.Cut(master.addr, ":")
	replica := newRedisProcess(t, freePort(t), append([]string{"--replicaof", host, port}, persistenceArgs...)...)
	var addrs []string
	for range 3 {
		config := filepath.Join(t.TempDir(), "sentinel.conf") // Sentinel writes to it
		text := fmt.Sprintf("sentinel monitor main %s %s 2\nsentinel down-after-milliseconds main %d\nsentinel failover-timeout main 10000\n",
			host, port, redisDeadAfter.Milliseconds())
		if err := os.WriteFile(config, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		addrs = append(addrs, newRedisProcess(t, freePort(t), config, "--sentinel").addr)
	}
	poll.Until(t, "the Sentinels to know each other and the replica", func() bool {
		for _, addr := range addrs {
			s := redis.NewSentinelClient(&redis.Options{Addr: addr})
			main, err := s.Master(t.Context(), "main").Result()
			s.Close()
			if err != nil || main["num-other-sentinels"] != "2" || main["num-slaves"] != "1" {
				return false
			}
		}
		return replica.follows(t)
	})
	client = redis.NewFailoverClient(&redis.FailoverOptions{MasterName: "main", SentinelAddrs: addrs})
	t.Cleanup(func() { client.Close() })
	return "redis+sentinel://" + strings.Join(addrs, ",") + "/main", master, client
}
