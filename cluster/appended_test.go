package cluster

import (
	"fmt"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/clustertest"
)

// An owner that receives appended batches from the edges does not wait for Redis.
func TestEdgesForwardAppendsToOwners(t *testing.T) {
	t.Parallel()
	r := clustertest.StartForgetfulRedis(t)
	owner, edge, name := pair(t, r.Addr, nil, nil)
	w := visit(t, edge, name, "w")
	w.drawn("first")
	clustertest.Eventually(t, "the link", func() bool { return linked(edge) })
	w.drawn("told") // from here on the owner need not read the log
	reads := holdCommands(func(cmd redis.Cmder) bool { return cmd.Name() == "xread" })
	owner.life.Load().Reading.AddHook(reads)
	defer reads.release()
	<-reads.reached
	for n := range 20 {
		w.drawn(fmt.Sprint("k", n))
	}
}
