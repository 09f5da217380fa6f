package cluster

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/cluster/internal/redishealth"
	"github.com/weftsync/weft/internal/testutil/redistest"
	"github.com/weftsync/weft/room/protocol"
)

// The reason for waiting is reported on every attempt, and logged when it changes and every few
// seconds.
func TestJoinWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		var reported []string
		w := joinRetrier{log: slog.New(slog.NewTextHandler(&log, nil)), onWait: func(err error) { reported = append(reported, err.Error()) }}
		began := time.Now()
		err := w.until(t.Context(), func() error {
			switch since := time.Since(began); {
			case since < 25*time.Second:
				return fmt.Errorf("read 127.0.0.1:%d->10.0.0.1:6379: i/o timeout", 1024+since.Milliseconds())
			case since < 30*time.Second:
				return errors.New("redis is still loading")
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
		if n := len(reported); n < 15 || n > 60 {
			t.Errorf("%d attempts in half a minute", n)
		}
		if n := strings.Count(log.String(), "\n"); n < 3 || n > 4 || strings.Count(log.String(), "loading") != 1 {
			t.Errorf("logged:\n%s", &log)
		}
	})
}

func TestJoinFailsFast(t *testing.T) {
	w := joinRetrier{log: slog.New(slog.DiscardHandler)}
	for _, mine := range []error{redishealth.Unfit("wrong"), &localError{errors.New("taken")}, fmt.Errorf("x: %w", redishealth.Unfit("wrong"))} {
		if err := w.until(t.Context(), func() error { return mine }); !errors.Is(err, mine) {
			t.Error(err)
		}
	}
}

// The error names the reason for waiting, even if the context cut the last attempt short.
func TestJoinReportsWaitReason(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeoutCause(t.Context(), time.Minute, errors.New("a minute is over"))
		defer cancel()
		w := joinRetrier{log: slog.New(slog.DiscardHandler)}
		began := time.Now()
		err := w.until(ctx, func() error {
			if time.Since(began) > 50*time.Second {
				<-ctx.Done()
				return ctx.Err()
			}
			return errors.New("redis is still loading")
		})
		if !errors.Is(err, context.DeadlineExceeded) || !strings.HasPrefix(err.Error(), "redis is still loading; ") || !strings.HasSuffix(err.Error(), "a minute is over") || time.Since(began) != time.Minute {
			t.Errorf("after %v: %v", time.Since(began), err)
		}
	})
}

// joinConfig returns the config for a local node.
func joinConfig(addr string) Config {
	return Config{
		Redis: &redis.UniversalOptions{Addrs: []string{addr}}, NodeName: "a",
		GossipListen: "127.0.0.1:0", PeerListen: "127.0.0.1:0",
	}
}

func TestJoinWithFakeRedis(t *testing.T) {
	clustertest.NoLeaks(t)
	for _, c := range []struct {
		name, first, then string
		unfit             bool
		want              string
	}{
		{name: "loads, then requires a password", first: "-LOADING Redis is loading the dataset in memory\r\n", then: "-NOAUTH Authentication required.\r\n", unfit: true, want: "requires a password"},
		{name: "is a replica, then refuses", first: "-READONLY You can't write against a read only replica.\r\n", then: "-NOPERM this user has no permissions to run the 'eval' command\r\n", unfit: true, want: "~weft:*"},
		{name: "hangs up, then is full", first: "", then: "-OOM command not allowed\r\n", want: "is full"},
		{name: "is down", first: "-CLUSTERDOWN The cluster is down\r\n", then: "-MASTERDOWN Link with MASTER is down\r\n", want: "has lost its master"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			ctx, cancel := context.WithCancelCause(t.Context())
			defer cancel(nil)
			var attempts atomic.Int64
			f := clustertest.StartFakeRedis(t, func(command []string) string {
				switch {
				case !strings.EqualFold(command[0], "INFO"):
					return clustertest.OK(command)
				case attempts.Add(1) < 3:
					return c.first
				}
				return c.then
			})
			config := joinConfig(f.Addr)
			waits := 0
			config.OnWait = func(err error) {
				if waits++; waits == 5 {
					cancel(errors.New("enough"))
				}
			}
			if c.first == "-READONLY You can't write against a read only replica.\r\n" {
				f.Answer = func(command []string) string {
					switch strings.ToUpper(command[0]) {
					case "INFO":
						return clustertest.Bulk(clustertest.GoodInfo)
					case "EVALSHA":
						if attempts.Add(1) < 3 {
							return c.first
						}
						return c.then
					}
					return clustertest.OK(command)
				}
			}
			_, err := Join(ctx, config)
			if err == nil || errors.Is(err, ErrUnfit) != c.unfit || !strings.Contains(err.Error(), c.want) {
				t.Fatal(err)
			}
			if want := map[bool]int{true: 2, false: 5}[c.unfit]; waits != want {
				t.Errorf("it waited %d times, want %d", waits, want)
			}
		})
	}
}

// A certificate that is untrusted or has the wrong name needs an operator.
func TestJoinWithUntrustedRedisCertificate(t *testing.T) {
	t.Parallel()
	server := httptest.NewTLSServer(nil)
	defer server.Close()
	server.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, 0)
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	for name, kind := range map[string]redis.UniversalOptions{"one": {}, "Redis Cluster": {IsClusterMode: true}, "Sentinels": {MasterName: "m"}} {
		config := joinConfig(server.Listener.Addr().String())
		config.OnWait = func(err error) {
			if strings.Contains(err.Error(), "certificate") { // a handshake may also time out before it shows one
				t.Errorf("%s: it waits for %v", name, err)
			}
		}
		config.Redis.IsClusterMode, config.Redis.MasterName = kind.IsClusterMode, kind.MasterName
		config.Redis.TLSConfig = &tls.Config{RootCAs: x509.NewCertPool()} // the system's take long to load
		if _, err := Join(t.Context(), config); !errors.Is(err, ErrUnfit) || !strings.Contains(err.Error(), "is not trusted") {
			t.Errorf("%s: %v", name, err)
		}
		if err := TrustOnly(config.Redis, ca); err != nil {
			t.Fatal(err)
		}
		config.Redis.TLSConfig.ServerName = "redis.internal"
		if _, err := Join(t.Context(), config); !errors.Is(err, ErrUnfit) || !strings.Contains(err.Error(), "for another name") {
			t.Errorf("%s: %v", name, err)
		}
	}
	if err := TrustOnly(&redis.UniversalOptions{}, ca); err == nil {
		t.Error("accepted a CA without TLS")
	}
	if err := TrustOnly(&redis.UniversalOptions{TLSConfig: &tls.Config{}}, []byte("-----BEGIN CERTIFICATE")); err == nil {
		t.Error("accepted an incomplete certificate")
	}
}

// Join does not wait for a port that is in use.
func TestJoinWithPortInUse(t *testing.T) {
	t.Parallel()
	addr := clustertest.StartRealRedis(t)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	for field, change := range map[string]func(*Config){
		"PeerListen":   func(c *Config) { c.PeerListen = l.Addr().String() },
		"GossipListen": func(c *Config) { c.GossipListen = l.Addr().String() },
	} {
		config := joinConfig(addr)
		change(&config)
		config.OnWait = func(err error) { t.Errorf("it waits for %v", err) }
		if _, err := Join(t.Context(), config); err == nil || !strings.Contains(err.Error(), field) || errors.Is(err, ErrUnfit) {
			t.Error(err)
		}
	}
}

// A node started before its Redis joins once Redis is up. New connections use the current password.
func TestJoinWaitsForRedisToStart(t *testing.T) {
	clustertest.NoLeaks(t)
	redistest.Need(t)
	addr := clustertest.FreeAddr(t)
	config := joinConfig(addr)
	config.Redis.Password = "old"
	credentials := NewCredentials(config.Redis)
	waits := 0
	config.OnWait = func(err error) {
		if waits++; waits == 2 {
			if !strings.Contains(err.Error(), "redis at "+addr+" cannot be reached") {
				t.Error(err)
			}
			credentials.Set("", "new")
			t.Cleanup(redistest.Start(t, addr, t.TempDir(), "--appendonly", "yes", "--requirepass", "new").Kill)
		}
	}
	node, err := Join(t.Context(), config)
	if err != nil {
		t.Fatal(err)
	}
	if waits < 2 || !node.Ready() {
		t.Errorf("after %d waits the node is ready: %v", waits, node.Ready())
	}
	if err := node.Leave(t.Context(), protocol.CloseRestart); err != nil {
		t.Error(err)
	}
	credentials.Set("", "wrong")
	if _, err := Join(t.Context(), config); !errors.Is(err, ErrUnfit) || !strings.Contains(err.Error(), "refuses the user or the password") {
		t.Error(err)
	}
}

// A user without access to Weft's keys, or a Redis that evicts rooms, needs an operator.
func TestJoinWithUnfitRedis(t *testing.T) {
	t.Parallel()
	addr := clustertest.StartRealRedis(t, "--user", "weft", "on", ">secret", "~other:*", "+@all", "--maxmemory", "100mb")
	admin := clustertest.Dial(t, addr)
	config := joinConfig(addr)
	config.Redis.Username, config.Redis.Password = "weft", "secret"
	if _, err := Join(t.Context(), config); !errors.Is(err, ErrUnfit) || !strings.Contains(err.Error(), "~weft:*") {
		t.Error(err)
	}
	for _, rule := range []string{"~weft:*", "-hset", "+hset", "-zadd", "+zadd", "-xrevrange", "+xrevrange", "-hexists", "+hexists", "-setnx", "+setnx", "-srandmember", "+srandmember", "-multi"} {
		if err := admin.Do(t.Context(), "acl", "setuser", "weft", rule).Err(); err != nil {
			t.Fatal(err)
		}
		if rule[0] == '-' { // the first denies a direct command, the second one used in a script
			if _, err := Join(t.Context(), config); !errors.Is(err, ErrUnfit) || !strings.Contains(err.Error(), "run "+rule[1:]+", which Weft needs: allow it with ACL SETUSER weft +"+rule[1:]) {
				t.Fatalf("%s: %v", rule, err) // a node that has joined would keep the next one waiting
			}
		}
	}
	if err := admin.ConfigSet(t.Context(), "maxmemory-policy", "allkeys-lru").Err(); err != nil {
		t.Fatal(err)
	}
	if _, err := Join(t.Context(), config); !errors.Is(err, ErrUnfit) || !strings.Contains(err.Error(), "noeviction") {
		t.Error(err)
	}
}
