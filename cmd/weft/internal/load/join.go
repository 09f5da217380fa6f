package load

import (
	"context"
	"strconv"
	"sync"
	"time"

	"github.com/weftsync/weft/internal/flow"
)

// maxJoins limits concurrent joins. Further joins are counted as skipped, since the server is then
// further behind than any join time could show.
const maxJoins = 4

// joins adds a new client to the rooms, round-robin, every JoinInterval from p.start to p.end. It
// returns when the last join has completed or timed out, or ctx is done.
func joins(ctx context.Context, cfg *Config, rec *recorder, rx *receivers, p plan) {
	var wait sync.WaitGroup
	defer wait.Wait()
	under := flow.NewSemaphore(maxJoins)
	for i := 0; ; i++ {
		at := p.start + int64(i)*int64(cfg.JoinInterval)
		if at >= p.end || sleepUntil(ctx, rec, at) != nil {
			return
		}
		if !under.TryAcquire() {
			rec.fail("join skipped")
			continue
		}
		wait.Go(func() {
			defer under.Release()
			join(ctx, cfg, rec, rx, roomID(cfg, i%cfg.Rooms), i, rec.inWindow(at))
		})
	}
}

// join measures one fresh join, from the dial until everything up to `synced` has been received.
func join(ctx context.Context, cfg *Config, rec *recorder, rx *receivers, room string, i int, measured bool) {
	ctx, cancel := context.WithTimeout(ctx, cfg.JoinTimeout)
	defer cancel()
	id := room + "-join" + strconv.Itoa(i)
	began := time.Now()
	c, err := dial(ctx, cfg, rec, rx, room, id, hello(cfg, id, false), false, nil)
	if err != nil {
		rec.fail("join: " + reason(err))
		return
	}
	defer c.close()
	if err := c.sync(ctx); err != nil {
		rec.fail("join: " + err.Error())
		return
	}
	if measured {
		rec.join.record(int64(time.Since(began)))
	}
}
