// Package envtest builds Env values for tests.
package envtest

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/lease"
	"github.com/weftsync/weft/cluster/internal/nodeenv"
	"github.com/weftsync/weft/cluster/internal/redishealth"
	"github.com/weftsync/weft/cluster/internal/redisx"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/driver"
)

// Offline returns an Env with no reachable Redis and no lease. It ends with the test or when cancel
// is called.
func Offline(t *testing.T) (l *nodeenv.Env, cancel context.CancelFunc) {
	t.Helper()
	client := redis.NewClient(&redis.Options{Addr: "127.0.0.1:1", Dialer: func(context.Context, string, string) (net.Conn, error) {
		return nil, errors.New("there is no Redis here")
	}, DialerRetries: 1, MaxRetries: -1})
	t.Cleanup(func() { _ = client.Close() })
	l = &nodeenv.Env{
		Env: driver.NewEnv("test", nil),
		ID:  "test.1", Start: time.Now(), Log: slog.New(slog.DiscardHandler), Keys: schema.Keys{Prefix: "weft:"},
		Clients: redisx.Clients{Appending: client, Emitting: client, Storing: client, Reading: client, Control: client},
		Ended:   make(chan error, 1),
	}
	l.Ctx, cancel = context.WithCancel(t.Context())
	t.Cleanup(cancel)
	l.Outages = redishealth.NewOutageLog(l.Log)
	l.Lease = lease.New(lease.Config{ID: l.ID, Keys: l.Keys, Control: client})
	l.Headroom = redishealth.NewHeadroom(redishealth.HeadroomConfig{Appending: client, Keys: l.Keys})
	return l, cancel
}
