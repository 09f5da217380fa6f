package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/weftsync/weft/integration/local"
	"github.com/weftsync/weft/integration/replay"
	"github.com/weftsync/weft/internal/flow"
)

const (
	bulkTimesRedis  = 10 // how much larger the boards are than Redis's memory
	bulkConcurrency = 4  // of the migration
)

func bulkFlags(flags *flag.FlagSet, o *options) func() error {
	o.clusterProcessFlags(flags)
	flags.IntVar(&o.redisMiB, "redis-mib", 64, "Redis's maxmemory")
	flags.DurationVar(&o.delay, "delay", 20*time.Millisecond, "added to each archive call")
	return func() error {
		return errors.Join(atLeast("redis-mib", o.redisMiB, 16), atLeast("delay", o.delay, time.Nanosecond))
	}
}

// runBulk measures what an import and a migration that are much larger than Redis cost the people who edit in another room.
func runBulk(t *trial) {
	board, err := replay.Board()
	t.check(err)
	boards := bulkTimesRedis*t.redisMiB<<20/len(board) + 1
	folder := t.tempDir()
	for n := range boards {
		t.check(os.WriteFile(filepath.Join(folder, roomName(n)+".json"), board, 0o600))
	}
	c := startBulkCluster(t)
	editors := t.connect(c.spread("another customer's", len(c.Nodes)))

	fmt.Printf("%d boards of %d kB, in a Redis of %d MiB. %s\n\n", boards, len(board)/1000, t.redisMiB, describeMachine())
	fmt.Println("| job | takes | Redis's peak | ack p99 in another room | longest ack (goal: under 1 s) |\n|---|--:|--:|--:|--:|")
	measure := func(name string, job func()) {
		var peak float64
		began := time.Now()
		t.sendDuring(traffic{editors, documentPatch, 50 * time.Millisecond}, func() {
			t.withBackground(c.watchRedis(&peak), job)
		})
		acks := editors.take().acks
		printRow(name, fmt.Sprintf("%.0f s", time.Since(began).Seconds()), fmt.Sprintf("%.0f MiB", peak/(1<<20)),
			fmt.Sprintf("%.1f ms", millis(percentile(acks, 99))), fmt.Sprintf("%.0f ms", millis(slices.Max(acks))))
		c.bucket.record(t.delay) // drops the recorded calls
	}
	measure("`weft import`", func() {
		_, err := runWeft(t.ctx, t.weft, nil, "import", folder, "--api-url", "http://"+c.node(0).Admin)
		t.check(err)
	})
	measure("a change to each board", func() {
		t.parallel(boards, bulkConcurrency, func(n int) {
			document := "/v1/rooms/" + roomName(n) + "/document"
			c.request(n, http.MethodGet, document, nil)
			c.request(n, http.MethodPatch, document, []byte(`{"documentPatches":[{"SINGLETON/migrated":{"_exists":true}}]}`))
		})
	})
}

// startBulkCluster starts a cluster with default settings, an archive and a limited Redis.
func startBulkCluster(t *trial) *archiveCluster {
	c := &archiveCluster{archived: true}
	c.cluster = t.startCluster(local.Config{Weft: t.weft, Args: []string{"--archive-url", t.serveBucket(&c.bucket)}})
	c.check(c.redis.ConfigSet(c.ctx, "maxmemory", fmt.Sprint(t.redisMiB<<20)).Err())
	c.settle()
	c.bucket.record(t.delay)
	return c
}

// watchRedis returns a task that raises peak to Redis's use of memory, in bytes.
func (c *archiveCluster) watchRedis(peak *float64) func(context.Context) {
	return func(ctx context.Context) {
		for flow.Sleep(ctx, 100*time.Millisecond, nil) {
			*peak = max(*peak, numberAfter(c.redis.Info(ctx, "memory").Val(), "used_memory:"))
		}
	}
}
