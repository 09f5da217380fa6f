package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"path/filepath"
	"time"

	"github.com/weftsync/weft/integration/local"
	"github.com/weftsync/weft/internal/flow"
)

const sizeSockets = 10_000

// measureSize measures what the manual's sizing needs. It has one round, because memory hardly varies.
func measureSize(r *rig) {
	r.needOpenFiles(sizeSockets + 2500) // enough for either end of the sockets
	for _, b := range r.builds {
		fmt.Printf("\nMemory and storage, %s:\n\n| what | takes | measured as |\n|---|--:|---|\n", b.name)
		sizeMemory(r.trial, b.weft)
		r.run("edits", func(t *trial) { sizeEdits(t, b.weft) })
	}
}

// sizeMemory opens the same number of sockets twice: ten per room, then one per room. The difference is
// the cost of the rooms.
func sizeMemory(t *trial, weft string) {
	var crowded, alone, kernel float64
	t.run("ten sockets per room", func(t *trial) { crowded, kernel = memoryPerSocket(t, weft, 10) })
	t.run("one socket per room", func(t *trial) { alone, _ = memoryPerSocket(t, weft, 1) })
	perRoom := (alone - crowded) * sizeSockets / (sizeSockets - sizeSockets/10)
	perSocket := crowded - perRoom/10
	kib := func(bytes float64) string { return fmt.Sprintf("%.1f KiB", bytes/1024) }
	printRow("an idle socket, of the process", kib(perSocket), fmt.Sprintf("resident memory, %d sockets, 10 to a room", sizeSockets))
	printRow("an idle socket, of the kernel", kib(kernel), "slab and socket buffers of both ends, halved")
	printRow("a room in memory, small", kib(perRoom), "the same sockets, one to a room")
}

// memoryPerSocket returns the process and kernel memory of an idle socket, in bytes.
func memoryPerSocket(t *trial, weft string, perRoom int) (process, kernel float64) {
	node := t.startSingle(weft)
	report, growth := growthUnderLoad(t, kernelMemory, 500*time.Millisecond, node, "--workload", "idle",
		"--rooms", fmt.Sprint(sizeSockets/perRoom), "--clients", fmt.Sprint(perRoom), "--duration", "20s", "--pid", fmt.Sprint(node.PID()))
	return float64(report.Server.RSSPerConnection), growth / 2 / sizeSockets
}

// sizeEdits sends 1000 edits a second to one node of a cluster.
func sizeEdits(t *trial, weft string) {
	c := t.startCluster(local.Config{Weft: weft, Nodes: 2})
	redisMemory := func() float64 { return t.infoNumber(c.redis.InfoMap(t.ctx, "memory"), "Memory", "used_memory") }
	file := folderSize(c.config.Dir)
	report, memory := growthUnderLoad(t, redisMemory, time.Second, c.node(0), "--workload", "document",
		"--rooms", "50", "--clients", "2", "--writers", "1", "--rate", "20", "--warmup", "0s", "--duration", "20s")
	scale := 1000 / report.DeliveriesPerSecond / report.Seconds // each edit has one receiver
	printRow("Redis memory under 1000 edits/s", fmt.Sprintf("%.1f MiB", memory/(1<<20)), "50 rooms × 20 edits/s for 20 s on 2 nodes, at the peak")
	printRow("append-only file for 1000 edits/s", fmt.Sprintf("%.1f MiB/s", scale*(folderSize(c.config.Dir)-file)/(1<<20)),
		"the same run, before Redis rewrites the file")
}

// growthUnderLoad runs `weft load` while it polls a gauge. It returns the report, and the gauge's peak above its first value.
func growthUnderLoad(t *trial, gauge func() float64, every time.Duration, node *local.Node, args ...string) (report Report, growth float64) {
	before, peak := gauge(), 0.0
	watch := func(ctx context.Context) {
		for flow.Sleep(ctx, every, nil) {
			peak = max(peak, gauge())
		}
	}
	t.withBackground(watch, func() {
		text, err := runLoad(t.ctx, t.weft, nil, node, args...)
		t.check(err)
		t.check(json.Unmarshal(text, &report))
	})
	if report.DeliveredShare > 0 && report.DeliveredShare < 0.99 {
		t.failf("only %.0f %% was delivered: this machine is too busy to measure on", 100*report.DeliveredShare)
	}
	return report, peak - before
}

func folderSize(dir string) (bytes float64) {
	_ = filepath.WalkDir(dir, func(_ string, d fs.DirEntry, err error) error {
		if err == nil && d.Type().IsRegular() {
			if i, err := d.Info(); err == nil {
				bytes += float64(i.Size())
			}
		}
		return nil
	})
	return bytes
}
