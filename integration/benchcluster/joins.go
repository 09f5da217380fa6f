package main

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/weftsync/weft/internal/canvas"
)

const (
	largeRoom    = 45 // MB
	joinsAtATime = 10
	besideEvery  = 20 * time.Millisecond // per client in the other rooms
	besideRooms  = 20
	joinsAddP99  = 30 * time.Millisecond
)

// joins measures the effect on other clients when ten clients join a large room at once through a
// node that does not own it.
func (b *bench) joins(ctx context.Context) error {
	rooms, err := b.newRooms(ctx, b.node(0), 1)
	if err != nil {
		return err
	}
	if err := b.fill(ctx, placement{rooms[0], b.node(0)}, largeRoom); err != nil {
		return err
	}
	var at []placement
	for n := range besideRooms {
		others, err := b.newRooms(ctx, b.node(n), 1)
		if err != nil {
			return err
		}
		at = append(at, placement{others[0], b.node(n / 2)})
	}
	elsewhere, err := b.place(ctx, at)
	if err != nil {
		return err
	}
	defer leaveAll(elsewhere)
	if err := pause(ctx, idleAfter); err != nil { // until the large room is saved
		return err
	}
	var without, with, took spread
	var kept, moved []float64
	for range b.rounds {
		start, err := b.redisUse(ctx)
		if err != nil {
			return err
		}
		alone, err := writeFor(ctx, elsewhere, documentPatch, besideEvery, b.duration/2)
		if err != nil {
			return err
		}
		without.add(waitsOf(elsewhere))
		before, err := b.redisUse(ctx)
		if err != nil {
			return err
		}
		writing, stop := context.WithCancel(ctx)
		var all sync.WaitGroup
		var sent int64
		all.Go(func() { sent = writeAll(writing, elsewhere, documentPatch, besideEvery) })
		times, err := b.joinAtOnce(ctx, placement{rooms[0], b.node(1)})
		stop()
		all.Wait()
		if err != nil {
			return err
		}
		if err := drain(ctx, elsewhere); err != nil {
			return err
		}
		after, err := b.redisUse(ctx)
		if err != nil {
			return err
		}
		with.add(waitsOf(elsewhere))
		took.add(times)
		// Assume that edits in other rooms cost the same as without the joins.
		perJoin := func(start, before, after float64) float64 {
			edits := (before - start) / float64(max(1, alone)) * float64(sent)
			return max(0, after-before-edits) / joinsAtATime / 1024
		}
		kept = append(kept, perJoin(start.kept, before.kept, after.kept))
		moved = append(moved, perJoin(start.moved, before.moved, after.moved))
	}
	on := fmt.Sprintf("%d at once, of a room of %d MB, through another node than its owner", joinsAtATime, largeRoom)
	b.table.times("a join of a large room", took, 0, 0, on)
	b.table.times("acks in other rooms without that", without, 0, 0, fmt.Sprintf("%d rooms × %d patches/s", besideRooms, time.Second/besideEvery))
	b.table.times("acks in other rooms meanwhile", with, 0, without.percentile(99)+joinsAddP99, "the same")
	const less = "the same, without what the edits elsewhere cost"
	b.table.value("what a join writes into the append-only file", fmt.Sprintf("%.0f KiB", median(kept)), "nothing of the room", within(median(kept), 100), less)
	b.table.value("what a join moves through Redis", fmt.Sprintf("%.0f KiB", median(moved)), "", noTarget, less)
	return nil
}

// fill adds the given number of megabytes to a room.
func (b *bench) fill(ctx context.Context, at placement, megabytes int) error {
	clients, err := b.place(ctx, []placement{at})
	if err != nil {
		return err
	}
	defer leaveAll(clients)
	c := clients[0]
	for n := range megabytes {
		text := canvas.Patch(strconv.Itoa(n), fmt.Sprintf(`[{"text/%d":{"_exists":true,"text":%q}}]`, n, strings.Repeat("x", 1<<20)))
		c.mu.Lock()
		c.asked[n] = time.Now()
		c.mu.Unlock()
		if err := c.conn.Send(ctx, text); err != nil {
			return err
		}
		if err := drain(ctx, clients); err != nil {
			return err
		}
	}
	waitsOf(clients)
	return nil
}

// joinAtOnce has several clients join a room concurrently and returns how long each took.
func (b *bench) joinAtOnce(ctx context.Context, at placement) ([]time.Duration, error) {
	times, errs := make([]time.Duration, joinsAtATime), make([]error, joinsAtATime)
	var all sync.WaitGroup
	for n := range joinsAtATime {
		all.Go(func() {
			began := time.Now()
			c, err := join(ctx, at.node, at.room, "joiner"+strconv.Itoa(n))
			times[n], errs[n] = time.Since(began), err
			if err == nil {
				c.leave()
			}
		})
	}
	all.Wait()
	for _, err := range errs {
		if err != nil {
			return nil, err
		}
	}
	return times, nil
}
