package doctor

import (
	"context"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster"
)

func TestAnOutageOfRedisIsNamedOnce(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l.Close()
	options := &redis.UniversalOptions{Addrs: []string{l.Addr().String()}, MaxRetries: -1, DialerRetries: 1}
	_, down := cluster.Examine(t.Context(), options)
	if down == nil {
		t.Fatal("something answers at the closed port")
	}
	notes := []string{"the lease is not valid: " + down.Error(), "nodes: it is not known whether any has died or hung: " + down.Error(), "another fault: mend it"}
	c := Config{Redis: options, Timeout: time.Minute, Ready: func(context.Context) (bool, []string, error) { return false, notes, nil }}
	faults := func() (texts []string) {
		for _, f := range Run(t.Context(), c) {
			if f.Level > OK {
				texts = append(texts, f.Text)
			}
		}
		return texts
	}

	want := []string{"redis at " + l.Addr().String() + " cannot be reached", "the server is not ready", "another fault"}
	if got := faults(); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	c.Redis = nil
	if got := faults(); !slices.Contains(got, "the lease is not valid") {
		t.Errorf("without a check of Redis, the server's cause is missing: %q", got)
	}
}
