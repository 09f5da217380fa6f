package cluster

import (
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/testutil/poll"
)

// A message breaks the engine just after a trim, before the owner learns of the trim. Changes made
// after the checkpoint must survive.
func TestBrokenRoomRecoversAfterLogTrim(t *testing.T) {
	t.Parallel()
	r := clustertest.StartRollbackRedis(t)
	k, p := schema.Keys{Prefix: "weft:"}, replog.PartitionOf("room")
	position := func() string { return r.HGet(t.Context(), k.Base(p), "position").Val() }
	saves := blockCommands(func(cmd redis.Cmder) bool {
		const loadKeys = 3
		args := cmd.Args()
		return strings.HasPrefix(cmd.Name(), "eval") && args[2] != loadKeys && slices.Contains(args, any(k.Partition(p, "r:room")))
	})
	var broken sync.Once
	n := startNode(t, r.Addr, func(c *Config) {
		c.beforeApply = func(e engine.Event) {
			if !isBomb(e) {
				return
			}
			broken.Do(func() {
				before := position()
				saves.release()
				_ = poll.Wait(t.Context(), func() bool { return position() != before })
				panic("the engine broke")
			})
		}
	})
	n.current.Load().Storing.AddHook(saves)
	w := visit(t, n, "room", "w")
	w.drawn("saved")
	poll.Receive(t, "a save", saves.reached)
	w.drawn("logged")
	w.drawn("bomb")
	w.drawn("after")
	v := visit(t, n, "room", "v")
	for _, key := range []string{"saved", "logged", "bomb", "after"} {
		if !v.has(`"` + key + `"`) {
			t.Errorf("%s was acknowledged and is lost", key)
		}
	}
	if w.closeReason() != nil || strings.Count(strings.Join(w.frames, "\n"), `"ack"`) != 4 {
		t.Errorf("its writer got %q, %v", w.frames, w.closeReason())
	}
}
