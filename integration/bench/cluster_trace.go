package main

import (
	"fmt"
	"os"
	"slices"

	"github.com/weftsync/weft/integration/local"
	"github.com/weftsync/weft/integration/replay"
)

const (
	traceTarget  = 0.6  // of the other build's CPU
	masterTarget = 0.45 // the busiest of three masters, against a single master
)

// traceRun is one replay of the editor's recording, and its cost.
type traceRun struct {
	replay.Result
	nodesCPU, otherCPU float64   // seconds
	redisCPU, commands []float64 // of each Redis server
}

// The costs are in µs of CPU per frame.
func (r traceRun) cost(seconds float64) float64 { return 1e6 * seconds / float64(r.Frames) }
func (r traceRun) nodesCost() float64           { return r.cost(r.nodesCPU) }
func (r traceRun) redisCost() float64           { return r.cost(sum(r.redisCPU)) }
func (r traceRun) totalCost() float64           { return r.nodesCost() + r.redisCost() }

// replayOnCluster replays the recording on a new cluster. With 0 masters, Redis is a plain server.
func replayOnCluster(t *trial, out *table, weft string, masters int) (run traceRun) {
	t.run(weft, func(t *trial) {
		c := startSettled(t, out, local.Config{Weft: weft, Masters: masters})
		conns := collect(c.RedisServers(), t.dialRedis)
		run.redisCPU, run.commands = make([]float64, len(conns)), make([]float64, len(conns))
		sign := -1.0 // the first mark is subtracted from the second
		mark := func() {
			run.nodesCPU += sign * c.nodesCPU().Seconds()
			run.otherCPU += sign * t.otherCPU().Seconds()
			for n, server := range c.RedisServers() {
				run.commands[n] += sign * t.infoNumber(conns[n].InfoMap(t.ctx), "Stats", "total_commands_processed")
				run.redisCPU[n] += sign * cpuTime(server.PID()).Seconds()
			}
			sign = 1
		}
		var err error
		run.Result, err = replay.Run(t.ctx, replay.Config{
			Servers: collect(c.Nodes, func(n *local.Node) string { return "ws://" + n.Addr }),
			Token:   func(string) string { return "any" },
			Rooms:   t.users / replay.RoomSize, Duration: t.duration, Mark: mark,
		})
		t.check(err)
	})
	others := max(0, run.otherCPU) / t.duration.Seconds()
	fmt.Fprintf(os.Stderr, "trace, %s: nodes %.0f µs and Redis %.0f µs per frame; other programs used %.2f cores\n", weft, run.nodesCost(), run.redisCost(), others)
	out.noteNoise("trace, "+weft, others)
	return run
}

// addTrace adds the medians of one build's rounds.
func addTrace(out *table, o options, runs []traceRun) {
	const same = "the same run"
	rate := medianOf(runs, func(r traceRun) float64 { return float64(r.Frames) }) / o.duration.Seconds()
	commands := medianOf(runs, func(r traceRun) float64 { return sum(r.commands) / float64(r.Frames) })
	delivered := medianOf(runs, func(r traceRun) float64 { return r.Delivered })
	cost := func(micros float64) string { return fmt.Sprintf("%.1f µs", micros) }
	out.value("trace: CPU of the nodes per frame", cost(medianOf(runs, traceRun.nodesCost)), noTarget,
		fmt.Sprintf("%d users in rooms of %d on the 500-shape board, %.0f frames/s", o.users, replay.RoomSize, rate))
	out.value("trace: CPU of Redis per frame", cost(medianOf(runs, traceRun.redisCost)), noTarget, same)
	out.value("trace: Redis commands per frame", fmt.Sprintf("%.2f", commands), noTarget, "including those of scripts")
	out.value("trace: delivered", fmt.Sprintf("%.2f %%", 100*delivered), noTarget, same)
	var edits, cursors, all latencies
	for _, r := range runs {
		edits.add(r.Edits)
		cursors.add(r.Cursors)
		all.add(r.All())
	}
	out.times("trace: delivery of edits", edits, 0, 0, same)
	out.times("trace: delivery of cursors", cursors, 0, 0, same)
	out.times("trace: delivery of both", all, 0, 0, same)
}

// measureTrace measures the editor's recording. Two builds take turns, round by round.
func measureTrace(t *trial, out *table) {
	var runs [2][]traceRun
	for round := range t.rounds {
		for n, weft := range inTurns(round, t.builds()) {
			runs[n] = append(runs[n], replayOnCluster(t, out, weft, 0))
		}
	}
	addTrace(out, t.options, runs[0])
	if t.against != "" {
		var other table
		addTrace(&other, t.options, runs[1])
		out.compare(other)
		ratio := medianOf(runs[0], traceRun.totalCost) / medianOf(runs[1], traceRun.totalCost)
		out.value("trace: CPU ÷ the other build's", fmt.Sprintf("%.2f", ratio), target{goal: fmt.Sprintf("≤ %g × release 0.2", traceTarget)}, "nodes and Redis together")
	}
}

// measureMasters replays the recording on a Redis Cluster of one master and of three.
func measureMasters(t *trial, out *table) {
	var oneMaster, threeMasters []traceRun
	for range t.rounds {
		oneMaster = append(oneMaster, replayOnCluster(t, out, t.weft, 1))
		threeMasters = append(threeMasters, replayOnCluster(t, out, t.weft, 3))
	}
	goal, conditions := fmt.Sprintf("≤ %g", masterTarget), fmt.Sprintf("the trace, %d users; per frame of the whole cluster", t.users)
	compare := func(figure, unit string, value func(traceRun) float64) {
		one, three := medianOf(oneMaster, value), medianOf(threeMasters, value)
		out.value(figure, fmt.Sprintf("%.2f (%.2f against %.2f%s)", three/one, three, one, unit), newTarget(goal, three/one <= masterTarget), conditions)
	}
	compare("busiest of three masters ÷ one master: CPU", " µs", func(r traceRun) float64 { return r.cost(slices.Max(r.redisCPU)) })
	compare("busiest of three masters ÷ one master: commands", "", func(r traceRun) float64 { return slices.Max(r.commands) / float64(r.Frames) })
	share := medianOf(threeMasters, func(r traceRun) float64 { return slices.Max(r.redisCPU) / sum(r.redisCPU) })
	out.value("busiest master's share of the three's CPU", fmt.Sprintf("%.2f", share), newTarget(goal, share <= masterTarget), conditions)
	out.value("CPU of the nodes with three masters",
		fmt.Sprintf("%.1f µs (%.1f with one)", medianOf(threeMasters, traceRun.nodesCost), medianOf(oneMaster, traceRun.nodesCost)), noTarget, conditions)
}
