package main

import (
	"errors"
	"flag"
	"fmt"
	"time"

	"github.com/weftsync/weft/integration/local"
	"github.com/weftsync/weft/internal/testutil/s3test"
	"github.com/weftsync/weft/store/archive/archivetest"
)

// archivePart is a part of the archive suite. It runs once without the archive and once with it, in each
// round if it is timed. The figures that need the archive come last.
type archivePart struct {
	name    string
	timed   bool
	measure func(*archiveCluster) []figure
}

var archiveParts = []archivePart{{"boards", false, measureColdBoards}, {"rooms", false, measureSmallRooms}, {"edits", true, measureEdits}}

func archiveFlags(flags *flag.FlagSet, o *options) func() error {
	o.clusterProcessFlags(flags)
	o.onlyFlag(flags, collect(archiveParts, func(p archivePart) string { return p.name }))
	flags.IntVar(&o.rounds, "rounds", 1, "how often the edits are measured; the table has the medians")
	flags.IntVar(&o.boards, "boards", 2000, "copies of the board; without the archive, each takes 0.7 MB in Redis")
	flags.IntVar(&o.rooms, "rooms", 2000, "small rooms; ten times as many are measured too")
	flags.DurationVar(&o.delay, "delay", 50*time.Millisecond, "added to each archive call while times and round trips are measured")
	flags.DurationVar(&o.interval, "interval", 10*time.Second, "the nodes' --archive-interval")
	flags.DurationVar(&o.duration, "duration", 20*time.Second, "how long the edits are measured; best a multiple of the interval")
	return func() error {
		return errors.Join(atLeast("rounds", o.rounds, 1), atLeast("boards", o.boards, 1), atLeast("rooms", o.rooms, listLimit),
			atLeast("delay", o.delay, time.Nanosecond), atLeast("interval", o.interval, time.Second), atLeast("duration", o.duration, o.interval))
	}
}

// runArchive compares a cluster with an archive to a cluster without. The archive is a stand-in for S3 in
// this process, which counts and delays the calls.
func runArchive(t *trial) {
	fmt.Printf("%s. Three nodes, Redis, the archive and the clients share the machine.\n\n", describeMachine())
	fmt.Println("| measure | without the archive | with it | ratio | goal |\n|---|--:|--:|--:|---|")
	for _, p := range archiveParts {
		if !t.selects(p.name) {
			continue
		}
		var without, with [][]figure
		for round := 0; round == 0 || p.timed && round < t.rounds; round++ {
			t.run(p.name, func(t *trial) { without = append(without, p.measure(startArchiveCluster(t, p, false))) })
			t.run(p.name, func(t *trial) { with = append(with, p.measure(startArchiveCluster(t, p, true))) })
		}
		printComparison(medianFigures(without), medianFigures(with))
	}
}

// printComparison prints a row for each figure. A value of zero is not compared.
func printComparison(without, with []figure) {
	for n, f := range with {
		var baseline, ratio string
		if n < len(without) {
			baseline = without[n].text()
			if without[n].value > 0 && f.value > 0 {
				ratio = fmt.Sprintf("%.3g", f.value/without[n].value)
			}
		}
		printRow(f.name, baseline, f.text(), ratio, f.goal)
	}
}

// archiveCluster is a cluster with the bucket of its archive. Without an archive, the bucket stays empty.
type archiveCluster struct {
	*cluster
	archived bool
	bucket   bucket
}

func startArchiveCluster(t *trial, p archivePart, archived bool) *archiveCluster {
	c := &archiveCluster{archived: archived}
	args := []string{"--room-idle-timeout", "1s"}
	if archived {
		args = append(args, "--archive-url", t.serveBucket(&c.bucket), "--archive-interval", t.interval.String())
		if !p.timed { // every partition then looks for unused rooms each second, instead of each minute
			args = append(args, "--cold-after", "2s")
		}
	}
	c.cluster = t.startCluster(local.Config{Weft: t.weft, Args: args})
	c.settle()
	c.sleep(time.Second) // to warm up
	return c
}

// serveBucket makes a bucket an archive until the trial ends, and returns its URL.
func (t *trial) serveBucket(b *bucket) string {
	s3, err := s3test.Start(archivetest.Intercepted{Backend: &b.objects, Around: b.around})
	t.check(err)
	t.cleanup(s3.Close)
	_, err = runWeft(t.ctx, t.weft, nil, "archive", "init", "--archive-url", s3.ArchiveURL())
	t.check(err)
	return s3.ArchiveURL()
}

// awaitIdle waits until a condition has held for a second. Archiving thousands of rooms can take minutes.
func (c *archiveCluster) awaitIdle(event string, holds func() bool) {
	c.await(event, 200*time.Millisecond, 10*time.Minute, steadyFor(time.Second, holds))
}
