package cluster

import (
	"strings"
	"testing"
	"time"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/room"
)

// Every node lists all nodes, and soon their counts too.
func TestNodesKnowOfEachOther(t *testing.T) {
	t.Parallel()
	redis := clustertest.StartRealRedis(t)
	var nodes []*Node
	began := time.Now().Truncate(time.Second)
	for _, name := range []string{"a", "b"} {
		nodes = append(nodes, startNode(t, redis, func(c *Config) {
			c.NodeName, c.Version = name, "v1 of "+name+strings.Repeat("x", 50)
			for _, other := range nodes {
				c.Join = []string{other.current.Load().gossip.Address().String()}
			}
		}))
	}
	session, err := nodes[0].Connect(t.Context(), "r", room.ConnectOptions{Socket: discardSocket{}, Client: "c", Grant: room.Grant{Permission: room.ReadWrite}})
	if err != nil {
		t.Fatal(err)
	}
	defer session.Leave()
	for via, n := range nodes {
		poll.Until(t, "the totals to match", func() bool {
			list, err := n.Nodes(t.Context())
			if err != nil || len(list) != 2 {
				return false
			}
			for k, info := range list {
				name := []string{"a", "b"}[k]
				if info.Name != name || !strings.HasPrefix(info.ID, name+".") || info.State != driver.NodeActive ||
					info.Version != "v1 of "+name+strings.Repeat("x", 50) || info.StartedAt.Before(began) {
					t.Fatalf("node %d says %+v", via, info)
				}
			}
			owners, err := n.Owners(t.Context())
			if err != nil || len(owners) != replog.Partitions {
				t.Fatalf("%d owners, %v", len(owners), err)
			}
			one, two := list[0], list[1]
			for _, info := range list {
				if count(owners, info.ID) != info.Partitions {
					return false
				}
			}
			return one.Partitions+two.Partitions == replog.Partitions && one.Rooms+two.Rooms == 1 && one.Sockets == 1 && two.Sockets == 0
		})
	}
}

func count(list []string, what string) (n int) {
	for _, s := range list {
		if s == what {
			n++
		}
	}
	return n
}
