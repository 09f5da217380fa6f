package redisx

import (
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/clustertest"
)

func TestPoolsAddUpToTheLimit(t *testing.T) {
	for conns := MinConns; conns < 100; conns++ {
		s := divide(conns)
		if sum := s.renewing + s.appending + s.control + s.emitting + s.storing + s.reading; sum != conns || s.reading <= blockingReads {
			t.Errorf("%d connections are divided into %+v", conns, s)
		}
	}
}

func TestRenewalsDoNotWaitForOtherPools(t *testing.T) {
	f := clustertest.StartFakeRedis(t, clustertest.OK)
	c := NewClients(&redis.UniversalOptions{Addrs: []string{f.Addr}}, MinConns)
	defer c.Close()
	for _, client := range []redis.UniversalClient{c.Control, c.Appending, c.Emitting, c.Storing} {
		only := client.(*redis.Client).Conn()
		defer only.Close()
		if err := only.Ping(t.Context()).Err(); err != nil {
			t.Fatal(err)
		}
	}
	if err := c.Renewing.Ping(t.Context()).Err(); err != nil {
		t.Error(err)
	}
}

func TestAServerWithoutHelloIsNotAskedAgain(t *testing.T) {
	f := clustertest.StartFakeRedis(t, clustertest.OK)
	client := connect(t, &redis.UniversalOptions{Addrs: []string{f.Addr}}, ClientWrite)
	for range 5 {
		if err := client.Ping(t.Context()).Err(); err != nil {
			t.Fatal(err)
		}
	}
	if n := f.Count("HELLO"); n != 2 {
		t.Errorf("HELLO was sent %d times, want the handshake and one question", n)
	}
}
