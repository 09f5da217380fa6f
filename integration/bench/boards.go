package main

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/weftsync/weft/integration/local"
)

// A board of ordinary size has three people, of whom one edits.
const boardComponents, boardEditsPerSecond = 1728, 4

func boardsFlags(flags *flag.FlagSet, o *options) func() error {
	flags.StringVar(&o.weft, "weft", "../bin/weft", "the weft program")
	o.onlyFlag(flags, []string{"edits", "crash"})
	flags.IntVar(&o.rounds, "rounds", 3, "how often the edits are measured with each storage")
	flags.IntVar(&o.boards, "boards", 100, "the number of boards; the crash has ten times as many")
	flags.DurationVar(&o.duration, "duration", time.Minute, "the measured time of one run; below a minute it lacks the checkpoints")
	flags.StringVar(&o.postgres, "postgres", "", "URL of an empty database, to measure a log in Postgres too")
	return func() error {
		return errors.Join(inRange("rounds", o.rounds, 1, 100), inRange("boards", o.boards, 1, 1000), inRange("duration", o.duration, time.Second, time.Hour))
	}
}

// runBoards measures the cost of one node's storage, and its start after a crash.
func runBoards(t *trial) {
	if t.selects("edits") {
		compareStorages(t)
	}
	if t.selects("crash") {
		t.run("crash", measureCrash)
	}
}

type boardsRun struct {
	Report
	written float64 // bytes that the node has written to disk for each edit
}

func compareStorages(t *trial) {
	storages := []server{{name: "memory", args: []string{"--store", "memory"}}, {name: "data folder"}}
	if t.postgres != "" {
		_, err := runWeft(t.ctx, t.weft, nil, "archive", "init", "--archive-url", t.postgres)
		t.check(err)
		storages = append(storages, server{name: "Postgres", args: []string{"--archive-url", t.postgres}})
	}
	runs := map[string][]boardsRun{}
	for round := range t.rounds {
		for _, s := range alternately(round, storages) {
			s.weft = t.weft
			t.run(s.name, func(t *trial) { runs[s.name] = append(runs[s.name], editBoards(t, s.start(t, t.tempDir()))) })
		}
	}
	cpu := func(r boardsRun) float64 { return r.Server.CPUSeconds }
	fmt.Println("| storage | CPU | against memory | written per edit | ack p50 | ack p99 |\n|---|--:|--:|--:|--:|--:|")
	for _, s := range storages {
		cell := func(format string, value func(boardsRun) float64) string {
			return fmt.Sprintf(format, medianOf(runs[s.name], value))
		}
		printRow(s.name, cell("%.2f s", cpu), fmt.Sprintf("%.2f ×", medianOf(runs[s.name], cpu)/medianOf(runs["memory"], cpu)),
			cell("%.1f kB", func(r boardsRun) float64 { return r.written / 1000 }),
			cell("%.2f ms", func(r boardsRun) float64 { return r.Ack.P50 }), cell("%.2f ms", func(r boardsRun) float64 { return r.Ack.P99 }))
	}
}

func loadBoards(t *trial, node *local.Node, boards int, args ...string) (report Report) {
	text, err := runLoad(t.ctx, t.weft, []string{secretVariable}, node, append([]string{"--rooms", fmt.Sprint(boards), "--writers", "1",
		"--rate", fmt.Sprint(boardEditsPerSecond), "--components", fmt.Sprint(boardComponents), "--pid", fmt.Sprint(node.PID())}, args...)...)
	t.check(err)
	t.check(json.Unmarshal(text, &report))
	return report
}

func editBoards(t *trial, node *local.Node) boardsRun {
	const warmup = 2 * time.Second
	written := func() float64 { return numberAfter(readProc(fmt.Sprint(node.PID(), "/io")), "\nwrite_bytes: ") }
	loadBoards(t, node, t.boards, "--clients", "3", "--duration", "3s")
	t.sleep(3 * time.Second)
	before := written()
	report := loadBoards(t, node, t.boards, "--clients", "3", "--no-seed", "--warmup", warmup.String(), "--duration", t.duration.String())
	if report.DeliveredShare < 1 {
		t.failf("only %.1f %% was delivered", 100*report.DeliveredShare)
	}
	return boardsRun{report, (written() - before) / float64(t.boards*boardEditsPerSecond) / (report.Seconds + warmup.Seconds())}
}

// measureCrash kills a node on which every board has changes that are only in the log.
func measureCrash(t *trial) {
	data, boards := t.tempDir(), 10*t.boards
	file := func(n int) string { return filepath.Join(data, fmt.Sprintf("load-%d.json", n)) }
	_, err := runWeft(t.ctx, t.weft, nil, "load", "--write-snapshot", file(0), "--components", fmt.Sprint(boardComponents))
	t.check(err)
	for n := 1; n < boards; n++ {
		t.check(os.Link(file(0), file(n)))
	}
	node := server{name: "weft", weft: t.weft, args: []string{"--save-interval", "1h"}}.start(t, data)
	report := loadBoards(t, node, boards, "--clients", "1", "--no-seed", "--duration", min(t.duration/2, 30*time.Second).String())
	size := t.metrics(node)["weft_wal_bytes"]
	node.Kill()
	began := time.Now()
	t.check(node.Start(t.ctx))
	ready := time.Since(began)
	t.await("every board to be saved", 100*time.Millisecond, 10*time.Minute, func() bool { return t.metrics(node)["weft_wal_bytes"] == 0 })
	fmt.Printf("\nAfter a kill with %d boards and a log of %.0f MB, the node served after %.1f s, and had saved every board after %.1f s. "+
		"Before the kill, it had %.1f MB of resident memory per board.\n", boards, size/1e6, ready.Seconds(), time.Since(began).Seconds(), float64(report.Server.RSSPeak)/1e6/float64(boards))
}
