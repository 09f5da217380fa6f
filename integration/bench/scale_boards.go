package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/weftsync/weft/integration/replay"
	"github.com/weftsync/weft/internal/wire/canvas"
)

// boardCost is what one board takes of a node.
type boardCost struct {
	loadMillis float64 // of CPU
	heapKB     float64
}

// recentUse is longer than the time for which a cluster hands a room that was used to its next owner, who would load it at once.
const recentUse = 6 * time.Second

// measureBoards has a node that has just started load boards, from Redis or from their files.
func measureBoards(r *rig) {
	all := alternate(r, r.withEachBuild(r.cluster(1), r.single()), func(s *stage) boardCost {
		node, boards := s.nodes[0], float64(s.boards)
		timestamps := s.timestampsOf(s.fill(s.boards*replay.RoomSize, 0))
		if !s.setup.isSingle {
			s.sleep(recentUse)
		}
		node.Stop()
		s.check(node.Start(s.ctx))
		s.awaitRooms(0)
		heapBefore, _ := nodesMemory(s.trial, s.nodes)
		// Only the first page of a room loads it. All that the second one costs is left out.
		first := s.rejoin(timestamps)
		second := s.rejoin(timestamps)
		heapAfter, _ := nodesMemory(s.trial, s.nodes)
		s.awaitRooms(s.boards)
		cost := boardCost{millis(first-second) / boards, (heapAfter - heapBefore) / 1000 / boards}
		s.progress("%.1f ms (a further page: %.1f ms) and %.0f kB for a board", cost.loadMillis, millis(second)/boards, cost.heapKB)
		return cost
	})
	load := column[boardCost]{"the node's CPU for a load, ms", "%.1f", func(c boardCost) float64 { return c.loadMillis }}
	heap := column[boardCost]{"heap, kB", "%.0f", func(c boardCost) float64 { return c.heapKB }}
	printTable(fmt.Sprintf("Each of %d boards that a node loads, from Redis or from its file:", r.boards), all, nil, load, heap)
	printBuildRatios("CPU for a board's load", all, load.value)
	printBuildRatios("a board's heap", all, heap.value)
}

// awaitRooms allows for a metric that is updated only now and then.
func (s *stage) awaitRooms(want int) {
	s.await(fmt.Sprintf("the node to have %d rooms in memory", want), 250*time.Millisecond, 20*time.Second,
		steadyFor(time.Second, func() bool { return s.metrics(s.nodes...)["weft_rooms"] == float64(want) }))
}

func (s *stage) timestampsOf(rooms []string) map[string]int64 {
	timestamps := map[string]int64{}
	for _, room := range rooms {
		body, err := adminGet(s.ctx, s.nodes[0], "/v1/rooms/"+room)
		s.check(err)
		var info struct{ Timestamp int64 }
		s.check(json.Unmarshal([]byte(body), &info))
		timestamps[room] = info.Timestamp
	}
	return timestamps
}

// rejoin has a page come back to each room, and returns the node's CPU time. The pages are up to date, so no board is sent.
func (s *stage) rejoin(timestamps map[string]int64) time.Duration {
	const maxBytes = 10_000
	node := s.nodes[0]
	ctx, cancel := context.WithTimeout(s.ctx, 3*time.Minute)
	defer cancel()
	before := cpuTime(node.PID())
	for room, timestamp := range timestamps {
		client := replay.NewUUID()
		conn, err := canvas.DialWithRetry(ctx, canvas.URL("ws://"+node.Addr, room, client, studentToken(room, client)))
		s.check(err)
		s.check(conn.Send(ctx, strings.Replace(canvas.Hello, ":0}", fmt.Sprintf(":%d}", timestamp), 1)))
		size, err := conn.DiscardUntil(ctx, "synced")
		s.check(errors.Join(err, conn.Leave()))
		if size > maxBytes {
			s.failf("a page that was up to date got %d bytes of %s", size, room)
		}
	}
	return cpuTime(node.PID()) - before
}
