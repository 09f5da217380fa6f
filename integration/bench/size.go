package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"path/filepath"
	"time"

	"github.com/weftsync/weft/integration/local"
	"github.com/weftsync/weft/internal/flow"
)

const sizeSockets = 10_000

func sizeFlags(flags *flag.FlagSet, o *options) func() error {
	o.clusterProcessFlags(flags)
	return func() error { return nil }
}

// runSize measures figures for capacity planning: memory per socket and per room, including kernel
// memory, and the load that edits put on Redis.
func runSize(t *trial) {
	t.needOpenFiles(sizeSockets + 1000) // enough for either end of the sockets
	fmt.Println("| what | takes | measured as |\n|---|--:|---|")
	t.check(errors.Join(runTrial(t.ctx, t.options, sizeMemory), runTrial(t.ctx, t.options, sizeEdits)))
}

// sizeMemory opens the same number of sockets twice: ten per room, then one per room. The difference is
// the cost of the rooms.
func sizeMemory(t *trial) {
	var crowded, alone, kernel float64
	t.run("ten sockets per room", func(t *trial) { crowded, kernel = memoryPerSocket(t, 10) })
	t.run("one socket per room", func(t *trial) { alone, _ = memoryPerSocket(t, 1) })
	perRoom := (alone - crowded) * sizeSockets / (sizeSockets - sizeSockets/10)
	perSocket := crowded - perRoom/10
	kib := func(bytes float64) string { return fmt.Sprintf("%.1f KiB", bytes/1024) }
	printRow("an idle socket, of the process", kib(perSocket), fmt.Sprintf("resident memory, %d sockets, 10 to a room", sizeSockets))
	printRow("an idle socket, of the kernel", kib(kernel), "slab and socket buffers of both ends, halved")
	printRow("a room in memory, small", kib(perRoom), "the same sockets, one to a room")
	printRow("sockets in 1 GiB", fmt.Sprintf("%.0f", (1<<30)/(perSocket+kernel+perRoom/10)), "ten to a room")
}

// memoryPerSocket returns the process and kernel memory of an idle socket, in bytes.
func memoryPerSocket(t *trial, perRoom int) (process, kernel float64) {
	node := t.startSingle(t.weft)
	report, growth := growthUnderLoad(t, kernelMemory, 500*time.Millisecond, node, "--workload", "idle",
		"--rooms", fmt.Sprint(sizeSockets/perRoom), "--clients", fmt.Sprint(perRoom), "--duration", "20s", "--pid", fmt.Sprint(node.PID()))
	return float64(report.Server.RSSPerConnection), growth / 2 / sizeSockets
}

// sizeEdits sends 1000 edits a second to one node of a cluster.
func sizeEdits(t *trial) {
	c := t.startCluster(local.Config{Weft: t.weft, Nodes: 2})
	redisMemory := func() float64 { return t.infoNumber(c.redis.InfoMap(t.ctx, "memory"), "Memory", "used_memory") }
	redisCPU, nodesCPU, file := cpuTime(c.Redis.PID()), c.nodesCPU(), folderSize(c.config.Dir)
	report, memory := growthUnderLoad(t, redisMemory, time.Second, c.node(0), "--workload", "document",
		"--rooms", "50", "--clients", "2", "--writers", "1", "--rate", "20", "--warmup", "0s", "--duration", "20s")
	scale := 1000 / report.DeliveriesPerSecond / report.Seconds // each edit has one receiver
	percent := func(cpu time.Duration) string { return fmt.Sprintf("%.1f %% of a core", 100*scale*cpu.Seconds()) }
	printRow("Redis CPU for 1000 edits/s", percent(cpuTime(c.Redis.PID())-redisCPU), "50 rooms × 20 edits/s for 20 s, 2 nodes, append-only file")
	printRow("node CPU for 1000 edits/s", percent(c.nodesCPU()-nodesCPU), "the same run, both nodes together, one receiver each")
	printRow("Redis memory under 1000 edits/s", fmt.Sprintf("%.1f MiB", memory/(1<<20)), "the same run: rooms, logs and streams, the most of it")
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
