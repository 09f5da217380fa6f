package main

import (
	"context"
	"fmt"
	"os"
	"runtime/debug"
	"time"

	"github.com/weftsync/weft/integration/local"
)

const (
	tailWarmUp = 2 * time.Second
	// idleRest is long enough for a node to return the memory that the joins have freed.
	idleRest = 6 * time.Second
)

// tailFigures are the figures of one round. They are of the nodes only, not of Redis.
var tailFigures = []struct {
	name, format string
	target       float64 // the largest ratio to the other build; 0 for none
}{
	{"p50 of a delivery", "%.2f ms", 0}, {"p99 of a delivery", "%.2f ms", 0.65}, {"CPU per edit", "%.0f µs", 1},
	{"allocations per edit", "%.0f", 0}, {"bytes allocated per edit", "%.0f", 0}, {"collections per node and minute", "%.0f", 0},
	{"resident memory of a node", "%.0f MiB", 0},
}

// tailRuns holds the values of tailFigures for each round.
type tailRuns [][]float64

func (runs tailRuns) median(figure int) float64 {
	var values []float64
	for _, run := range runs {
		values = append(values, run[figure])
	}
	return median(values)
}

// tail measures the slowest delivery in a hundred, and its causes. Two builds take turns, round by
// round. The first also runs with each room's clients on one node, as behind a balancer that hashes.
func tail(ctx context.Context, o options) (t table, err error) {
	defer debug.SetGCPercent(debug.SetGCPercent(800)) // the clients' own collections would add to the tail
	builds := []string{o.weft}
	if o.against != "" {
		builds = append(builds, o.against)
	}
	var spreadOut [2]tailRuns
	var hashed tailRuns
	for round := range o.rounds {
		for k := range builds {
			n := (k + round) % len(builds)
			b, stop, err := startSettled(ctx, o, builds[n], 0)
			if err != nil {
				return t, err
			}
			err = b.tailRound(ctx, false, &spreadOut[n])
			if err == nil && n == 0 {
				err = b.tailRound(ctx, true, &hashed)
			}
			if stop(); err != nil {
				return t, err
			}
		}
	}
	on := fmt.Sprintf("%d rooms × %d clients × %d patches/s, two clients of each room at each node", sharedRooms, sharedClients, time.Second/sharedEvery)
	for n, f := range tailFigures {
		t.ratio("tail: "+f.name, f.format, spreadOut[0].median(n), spreadOut[1].median(n), f.target, on)
		on = "the same run"
	}
	for n, f := range tailFigures[:3] {
		t.ratio("tail, a room's clients on one node: "+f.name, f.format, hashed.median(n), spreadOut[0].median(n), 0, "against this build with the clients spread")
	}
	var idle [2]float64
	for n, weft := range builds {
		if idle[n], err = idleSocket(ctx, weft, o.idle); err != nil {
			return t, err
		}
	}
	t.ratio("tail: resident memory of an idle socket", "%.2f KiB", idle[0], idle[1], 1, fmt.Sprintf("%d sockets on one node, 10 to a room", o.idle))
	return t, nil
}

// ratio adds a value and, unless other is 0, its ratio to other.
func (t *table) ratio(figure, format string, value, other, target float64, on string) {
	r := row{figure: figure, one: fmt.Sprintf(format, value), on: on}
	if other != 0 {
		r.one += fmt.Sprintf(" against "+format+": %.2f", other, value/other)
		if target != 0 {
			r.target, r.met = fmt.Sprintf("≤ %g of 0.3", target), within(value/other, target)
		}
	}
	t.rows = append(t.rows, r)
}

// tailRound measures once, in new rooms, and adds the figures to runs.
func (b *bench) tailRound(ctx context.Context, hashed bool, runs *tailRuns) error {
	var at []placement
	for room := range sharedRooms {
		for n := range sharedClients {
			if hashed {
				n = room // the owner is another node for two rooms in three
			}
			at = append(at, placement{fmt.Sprintf("room-%v-%d", hashed, room), b.node(n)})
		}
	}
	clients, err := b.place(ctx, at)
	if err != nil {
		return err
	}
	defer leaveAll(clients)
	if _, err := writeFor(ctx, clients, documentPatch, sharedEvery, tailWarmUp); err != nil {
		return err
	}
	before, err := b.summedMetrics(ctx)
	if err != nil {
		return err
	}
	deliveriesOf(clients)
	cpu := b.nodesCPU()
	sent, err := writeFor(ctx, clients, documentPatch, sharedEvery, b.duration)
	if err != nil {
		return err
	}
	cpu = b.nodesCPU() - cpu
	var waits spread
	waits.add(deliveriesOf(clients))
	after, err := b.summedMetrics(ctx)
	if err != nil {
		return err
	}
	edits, nodes := float64(sent), float64(len(b.cluster.Nodes))
	grown := func(metric string) float64 { return after[metric] - before[metric] }
	*runs = append(*runs, []float64{
		1e3 * waits.percentile(50).Seconds(), 1e3 * waits.percentile(99).Seconds(), 1e6 * cpu.Seconds() / edits,
		grown("go_memstats_mallocs_total") / edits, grown("go_memstats_alloc_bytes_total") / edits, grown("go_gc_duration_seconds_count") / nodes / b.duration.Minutes(),
		after["process_resident_memory_bytes"] / nodes / (1 << 20),
	})
	return nil
}

// summedMetrics adds up the unlabeled metrics of all nodes.
func (b *bench) summedMetrics(ctx context.Context) (map[string]float64, error) {
	all := map[string]float64{}
	for _, n := range b.cluster.Nodes {
		m, err := metricsOf(ctx, n)
		if err != nil {
			return nil, err
		}
		for name, v := range m {
			all[name] += v
		}
	}
	return all, nil
}

// idleSocket returns by how many KiB an idle socket adds to the resident memory of a standalone node.
func idleSocket(ctx context.Context, weft string, count int) (float64, error) {
	dir, err := os.MkdirTemp("", "weft-bench-cluster-")
	if err != nil {
		return 0, err
	}
	defer func() { _ = os.RemoveAll(dir) }() // the system cleans up what is left
	node, err := local.NewSingle(weft, dir, "--dev")
	if err != nil {
		return 0, err
	}
	if err := node.Start(ctx); err != nil {
		return 0, err
	}
	defer node.Stop()
	before, at := rssOf(node.PID()), make([]placement, count)
	for n := range at {
		at[n] = placement{fmt.Sprint("room-", n/10), node}
	}
	clients, err := new(bench).place(ctx, at)
	if err != nil {
		return 0, err
	}
	defer leaveAll(clients)
	err = pause(ctx, idleRest)
	return (rssOf(node.PID()) - before) / float64(count) / 1024, err
}
