// Package lifetest builds Life values for tests.
package lifetest

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/fitness"
	"github.com/weftsync/weft/cluster/internal/headroom"
	"github.com/weftsync/weft/cluster/internal/lease"
	"github.com/weftsync/weft/cluster/internal/life"
	"github.com/weftsync/weft/cluster/internal/redisx"
	"github.com/weftsync/weft/cluster/internal/schema"
)

// Offline returns a Life with no reachable Redis and no lease. It ends with the test or when cancel
// is called.
func Offline(t *testing.T) (l *life.Life, cancel context.CancelFunc) {
	t.Helper()
	client := redis.NewClient(&redis.Options{Addr: "127.0.0.1:1", Dialer: func(context.Context, string, string) (net.Conn, error) {
		return nil, errors.New("there is no Redis here")
	}, DialerRetries: 1, MaxRetries: -1})
	t.Cleanup(func() { _ = client.Close() })
	l = &life.Life{
		ID: "test.1", Start: time.Now(), Log: slog.New(slog.DiscardHandler), Keys: schema.Keys{Prefix: "weft:"},
		Clients: redisx.Clients{Appending: client, Emitting: client, Storing: client, Reading: client, Control: client},
		Ended:   make(chan error, 1),
	}
	l.Ctx, cancel = context.WithCancel(t.Context())
	t.Cleanup(cancel)
	l.Trouble = fitness.NewTrouble(l.Log)
	l.Lease = lease.New(lease.Config{ID: l.ID, Keys: l.Keys, Control: client})
	l.Headroom = headroom.New(headroom.Config{Appending: client, Keys: l.Keys})
	return l, cancel
}
