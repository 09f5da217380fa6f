package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/integration/replay"
)

const (
	smallRoom      = `{"timestamp":1,"state":{"a/block":{"_exists":true,"position":[60,60],"size":[200,200]}}}`
	listLimit      = 100
	archiveSamples = 9
)

func roomName(n int) string { return fmt.Sprintf("room-%06d", n) }

// measureColdBoards measures the memory of unused boards, and the cost of opening such a board.
func measureColdBoards(c *archiveCluster) []figure {
	board, err := replay.Board()
	c.check(err)
	empty := c.redisMegabytes()
	c.createRooms(0, c.boards, 4, board)
	used, stored := c.redisMegabytes(), storedBytes(c.trial, &c.bucket.objects)
	var times []time.Duration
	var trips, lists float64
	for n := range min(archiveSamples, c.boards) {
		c.bucket.record(c.delay)
		began := time.Now()
		visitor := c.join(placement{roomName(n), c.node(n)}, "visitor")
		c.cleanup(visitor.leave) // a board that goes cold again would add calls
		times = append(times, time.Since(began))
		made := c.bucket.record(0)
		trips, lists = max(trips, made.inSequence()), lists+made.count("list")
	}
	figures := []figure{
		{"Redis memory without rooms", "", "%.2f MB", empty},
		{fmt.Sprintf("Redis memory with %d unused boards", c.boards), "a ratio of at most 0.01 for 2000", "%.2f MB", used},
		{"opening an unused board, p50", "", "%.1f ms", millis(percentile(times, 50))},
	}
	if !c.archived {
		return figures
	}
	return append(figures,
		figure{"archive round trips in sequence to open it", "at most 3", "%.0f", trips},
		figure{"LISTs to open it", "none", "%.0f", lists},
		figure{"a board in the archive", "at most 120 kB", "%.1f kB", stored / float64(c.boards) / 1000},
	)
}

// measureSmallRooms measures Redis's memory and the room list, and again with ten times the rooms.
func measureSmallRooms(c *archiveCluster) (figures []figure) {
	created := 0
	for _, rooms := range []int{c.rooms, 10 * c.rooms} {
		c.createRooms(created, rooms, 32, []byte(smallRoom))
		created = rooms
		used := c.redisMegabytes()
		var times []time.Duration
		c.bucket.record(c.delay)
		for n := range archiveSamples {
			times = append(times, c.timeListPage(n, n*(rooms-listLimit)/archiveSamples))
		}
		requests := float64(len(c.bucket.record(0))) / archiveSamples
		const same = "the same for both sizes"
		figures = append(figures,
			figure{fmt.Sprintf("Redis memory with %d unused small rooms", rooms), same, "%.2f MB", used},
			figure{fmt.Sprintf("a page of %d in the list, p50 (%d rooms)", listLimit, rooms), same, "%.1f ms", millis(percentile(times, 50))},
			figure{fmt.Sprintf("archive requests for that page (%d rooms)", rooms), same, "%.0f", requests})
	}
	return figures
}

// createRooms creates the rooms from one number up to another. It returns once they are at rest: cold
// with the archive, and checkpointed without.
func (c *archiveCluster) createRooms(from, to, concurrency int, snapshot []byte) {
	// The append-only file would only fill the disk, and its buffers would count as memory.
	c.check(c.redis.ConfigSet(c.ctx, "appendonly", "no").Err())
	c.parallel(to-from, concurrency, func(n int) { c.request(from+n, http.MethodPut, "/v1/rooms/"+roomName(from+n), snapshot) })
	inRedis := int64(to)
	if c.archived {
		inRedis = 0
	}
	count := func(command, key string) int64 {
		return sum(collect(c.queryPartitions(command, key), func(reply *redis.Cmd) int64 { return reply.Val().(int64) }))
	}
	c.awaitIdle("the rooms to come to rest", func() bool { return count("ZCARD", "rooms") == inRedis && count("XLEN", "log") == 0 })
}

// redisMegabytes returns Redis's memory without the buffers of its connections.
func (c *archiveCluster) redisMegabytes() float64 {
	info := c.redis.InfoMap(c.ctx, "memory")
	return (c.infoNumber(info, "Memory", "used_memory") - c.infoNumber(info, "Memory", "mem_clients_normal")) / 1e6
}

// timeListPage times the page that begins with a given room.
func (c *archiveCluster) timeListPage(node, first int) time.Duration {
	path := fmt.Sprintf("/v1/rooms?limit=%d", listLimit)
	if first > 0 {
		path += "&after=" + roomName(first-1)
	}
	began := time.Now()
	text := c.request(node, http.MethodGet, path, nil)
	took := time.Since(began)
	var page struct{ Items []struct{ ID string } }
	c.check(json.Unmarshal(text, &page))
	if len(page.Items) != listLimit || page.Items[0].ID != roomName(first) {
		c.failf("GET %s: %d rooms, want %d from %s", path, len(page.Items), listLimit, roomName(first))
	}
	return took
}

// request calls the HTTP API. Like a backend, it retries after a 503.
func (c *archiveCluster) request(node int, method, path string, body []byte) []byte {
	for tries := 0; ; tries++ {
		request, err := http.NewRequestWithContext(c.ctx, method, "http://"+c.node(node).Admin+path, bytes.NewReader(body))
		c.check(err)
		request.Header.Set("Content-Type", "application/json")
		response, err := http.DefaultClient.Do(request)
		c.check(err)
		text, err := io.ReadAll(response.Body)
		_ = response.Body.Close()
		c.check(err)
		if response.StatusCode < http.StatusMultipleChoices {
			return text
		}
		if response.StatusCode != http.StatusServiceUnavailable || tries == 30 {
			c.failf("%s %s: %s: %s", method, path, response.Status, text)
		}
		c.sleep(time.Second)
	}
}
