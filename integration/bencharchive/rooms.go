package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/weftsync/weft/integration/replay"
)

const (
	smallRoom = `{"timestamp":1,"state":{"a/block":{"_exists":true,"position":[60,60],"size":[200,200]}}}`
	pageSize  = 100
	samples   = 9
)

func roomName(n int) string { return fmt.Sprintf("room-%06d", n) }

// fill creates the rooms from one number up to another. It returns Redis's memory once they are at
// rest: cold with the archive, and checkpointed without.
func (s *site) fill(ctx context.Context, from, to, atOnce int, snapshot []byte) (megabytes float64, err error) {
	// The file would only fill the disk, and its buffers would count as memory.
	if err := s.redis.ConfigSet(ctx, "appendonly", "no").Err(); err != nil {
		return 0, err
	}
	g, creating := errgroup.WithContext(ctx)
	g.SetLimit(atOnce)
	for n := from; n < to; n++ {
		g.Go(func() error {
			_, err := s.call(creating, n, http.MethodPut, "/v1/rooms/"+roomName(n), snapshot)
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return 0, err
	}
	want := int64(to)
	if s.s3 != nil {
		want = 0
	}
	err = await(ctx, "the rooms to come to rest", time.Second, func() bool { return s.sum(ctx, "ZCARD", "rooms") == want && s.sum(ctx, "XLEN", "log") == 0 })
	if err != nil {
		return 0, err
	}
	used, err := s.memory(ctx)
	return used / 1e6, err
}

// coldBoards measures what unused boards take, and what it takes to open one.
func (s *site) coldBoards(ctx context.Context) ([]figure, error) {
	snapshot, err := replay.Board()
	if err != nil {
		return nil, err
	}
	empty, err := s.memory(ctx)
	if err != nil {
		return nil, err
	}
	used, err := s.fill(ctx, 0, s.boards, 4, snapshot)
	if err != nil {
		return nil, err
	}
	stored, err := storedBytes(ctx, &s.bucket.objects)
	if err != nil {
		return nil, err
	}
	var times []time.Duration
	var trips, lists float64
	for n := range min(samples, s.boards) {
		s.bucket.record(s.delay)
		began := time.Now()
		conn, err := s.join(ctx, n, roomName(n), "visitor")
		if err != nil {
			return nil, err
		}
		defer conn.CloseNow() // a board that goes cold again would add calls
		times = append(times, time.Since(began))
		made := s.bucket.record(0)
		trips, lists = max(trips, made.inSequence()), lists+made.count("list")
	}
	figures := []figure{
		number("Redis memory without rooms", "", "%.2f MB", empty/1e6),
		number(fmt.Sprintf("Redis memory with %d unused boards", s.boards), "a ratio of at most 0.01 for 2000", "%.2f MB", used),
		percentile("opening an unused board, p50", "", times, 50),
	}
	if s.s3 == nil {
		return figures, nil
	}
	return append(figures,
		number("archive round trips in sequence to open it", "at most 3", "%.0f", trips),
		number("LISTs to open it", "none", "%.0f", lists),
		number("a board in the archive", "at most 120 kB", "%.1f kB", float64(stored)/float64(s.boards)/1000),
	), nil
}

// smallRooms measures Redis's memory and the room list, and again with ten times the rooms.
func (s *site) smallRooms(ctx context.Context) (figures []figure, err error) {
	made := 0
	for _, rooms := range []int{s.rooms, 10 * s.rooms} {
		used, err := s.fill(ctx, made, rooms, 32, []byte(smallRoom))
		if err != nil {
			return nil, err
		}
		made = rooms
		var times []time.Duration
		s.bucket.record(s.delay)
		for n := range samples {
			took, err := s.listPage(ctx, n, n*(rooms-pageSize)/samples)
			if err != nil {
				return nil, err
			}
			times = append(times, took)
		}
		requests := float64(len(s.bucket.record(0))) / samples
		const same = "the same for both sizes"
		figures = append(figures,
			number(fmt.Sprintf("Redis memory with %d unused small rooms", rooms), same, "%.2f MB", used),
			percentile(fmt.Sprintf("a page of %d in the list, p50 (%d rooms)", pageSize, rooms), same, times, 50),
			number(fmt.Sprintf("archive requests for that page (%d rooms)", rooms), same, "%.0f", requests))
	}
	return figures, nil
}

// listPage times the page that begins with a given room.
func (s *site) listPage(ctx context.Context, node, first int) (time.Duration, error) {
	path := fmt.Sprintf("/v1/rooms?limit=%d", pageSize)
	if first > 0 {
		path += "&after=" + roomName(first-1)
	}
	began := time.Now()
	text, err := s.call(ctx, node, http.MethodGet, path, nil)
	if err != nil {
		return 0, err
	}
	took := time.Since(began)
	var page struct{ Items []struct{ ID string } }
	if err := json.Unmarshal(text, &page); err != nil {
		return 0, err
	}
	if len(page.Items) != pageSize || page.Items[0].ID != roomName(first) {
		return 0, fmt.Errorf("GET %s: %d rooms, want %d from %s", path, len(page.Items), pageSize, roomName(first))
	}
	return took, nil
}
