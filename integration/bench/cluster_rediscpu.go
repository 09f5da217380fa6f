package main

import (
	"fmt"
	"time"
)

// measureRedisCPU measures a frame's cost to Redis when its writer, the room's owner and another client
// are on three different nodes. It also measures a room full of moving cursors.
func measureRedisCPU(c *cluster, out *table) {
	const (
		rooms        = 250
		every        = 50 * time.Millisecond // one writer per room: 5000 a second in total
		cursors      = 20
		cursorEvery  = time.Second / 60
		frameTarget  = 60 // µs of Redis's CPU
		cursorTarget = 30 // the same, for one frame in a room of moving cursors
	)
	idle := c.usageDuring(func() { c.sleep(c.duration) })
	out.value("Redis CPU without any client", fmt.Sprintf("%.1f %% of a core", 100*idle.redisCPU/idle.seconds), noTarget,
		"three nodes that own nothing but empty rooms")

	var writers, viewers []placement
	for n := range rooms {
		room := c.newRoomAt(c.node(n))
		writers = append(writers, placement{room, c.node(n + 1)})
		viewers = append(viewers, placement{room, c.node(n + 2)})
	}
	group := c.connect(append(writers, viewers...))
	documents := sampleRounds(c, traffic{group[:rooms], documentPatch, every}, group[rooms:])
	presences := sampleRounds(c, traffic{group[:rooms], presencePatch, every}, group[rooms:])
	group.leave()
	c.sleep(quietAfter)

	group = c.connect(c.spread(c.newRoomAt(c.node(0)), cursors))
	moving := sampleRounds(c, traffic{group, presencePatch, cursorEvery}, group)

	conditions := fmt.Sprintf("%d rooms × %d/s; writer, owner and another client at three nodes", rooms, time.Second/every)
	addRedisCost(out, "Redis CPU per patch at 5000/s", "a patch at 5000/s", documents, frameTarget, conditions)
	out.times("ack through another node at 5000/s", documents.acks(), 0, 0, "the same run")
	addRedisCost(out, "Redis CPU per presence frame at 5000/s", "a presence frame at 5000/s", presences, frameTarget, conditions)
	addRedisCost(out, "Redis CPU of 20 cursors × 60/s", "a frame of 20 cursors × 60/s", moving, cursorTarget, "1 room, its clients spread over three nodes")
}

// addRedisCost adds a row for the median cost of a frame, and a note that lists the frame's commands.
func addRedisCost(out *table, figure, frame string, rounds samples, limit float64, conditions string) {
	perFrame := medianOf(rounds, func(s sample) float64 { return 1e6 * s.redisCPU / s.sent })
	percent := medianOf(rounds, func(s sample) float64 { return 100 * s.redisCPU / s.seconds })
	rate := medianOf(rounds, func(s sample) float64 { return s.sent / s.seconds })
	nodes := medianOf(rounds, func(s sample) float64 { return 1e6 * s.nodesCPU / s.sent })
	out.value(figure, fmt.Sprintf("%.1f µs (%.0f %% of a core at %.0f/s; the nodes: %.0f µs)", perFrame, percent, rate, nodes),
		atMostMicros(perFrame, limit), conditions)
	out.note("Redis for %s, calls and time of the commands (those of scripts within evalsha and again by themselves): %s", frame, rounds.commands())
}
