package main

import (
	"context"
	"fmt"
	"time"
)

const (
	sharedRooms   = 50
	sharedClients = 6 // per room: two on each node
	sharedEvery   = 200 * time.Millisecond
	deliveryCPU   = 100 // µs, all nodes plus Redis
	deliveryRedis = 15  // µs
)

// delivery measures the cost and latency of delivering an update to another client, in rooms whose
// clients are spread over all nodes.
func (b *bench) delivery(ctx context.Context) error {
	rooms, err := b.newRooms(ctx, b.node(0), sharedRooms/3)
	if err != nil {
		return err
	}
	for n := 1; n < 3; n++ {
		more, err := b.newRooms(ctx, b.node(n), (sharedRooms+n)/3)
		if err != nil {
			return err
		}
		rooms = append(rooms, more...)
	}
	var at []placement
	for _, room := range rooms {
		for n := range sharedClients {
			at = append(at, placement{room, b.node(n)})
		}
	}
	clients, err := b.place(ctx, at)
	if err != nil {
		return err
	}
	defer leaveAll(clients)
	var waits, acks spread
	var all, redis, written []float64
	commands := ""
	for round := range b.rounds + 1 {
		d := b.duration
		if round == 0 {
			d = time.Second // to warm up
		}
		before, err := b.redisUse(ctx)
		if err != nil {
			return err
		}
		nodes := b.nodesCPU()
		sent, err := writeFor(ctx, clients, documentPatch, sharedEvery, d)
		if err != nil {
			return err
		}
		after, err := b.redisUse(ctx)
		if err != nil {
			return err
		}
		cpu := 1e6 * (after.cpu - before.cpu)
		delivered, acked := deliveriesOf(clients), waitsOf(clients)
		if round == 0 || len(delivered) == 0 {
			continue
		}
		n := float64(len(delivered))
		redis = append(redis, cpu/n)
		all = append(all, (cpu+1e6*(b.nodesCPU()-nodes).Seconds())/n)
		written = append(written, (after.kept-before.kept)/float64(sent))
		commands = after.commandsSince(before, sent)
		waits.add(delivered)
		acks.add(acked)
	}
	on := fmt.Sprintf("%d rooms × %d clients × %d patches/s, two clients of each room at each node", len(rooms), sharedClients, time.Second/sharedEvery)
	b.table.times("an update reaches the others", waits, 1600*time.Microsecond, 6*time.Millisecond, on)
	b.table.times("the acks meanwhile", acks, 0, 0, "the same run")
	b.table.value("CPU for each update that reaches somebody", fmt.Sprintf("%.0f µs", median(all)), fmt.Sprintf("≤ %d µs", deliveryCPU),
		within(median(all), deliveryCPU), "the same run, nodes and Redis together")
	b.table.value("Redis's part of that", fmt.Sprintf("%.1f µs", median(redis)), fmt.Sprintf("≤ %d µs", deliveryRedis),
		within(median(redis), deliveryRedis), "the same run")
	b.table.value("append-only file for each edit", fmt.Sprintf("%.0f bytes", median(written)), "", noTarget, "the same run, checkpoints too; an edit is a message of 130 bytes")
	b.table.note("Redis for each of these patches, calls and time of the commands: %s", commands)
	return nil
}

// deliveriesOf collects and resets the clients' delivery latencies.
func deliveriesOf(clients []*client) (all []time.Duration) {
	for _, c := range clients {
		c.mu.Lock()
		all = append(all, c.delivered...)
		c.delivered = nil
		c.mu.Unlock()
	}
	return all
}
