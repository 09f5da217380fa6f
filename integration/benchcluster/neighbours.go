package main

import (
	"context"
	"fmt"
	"strconv"
	"syscall"

	"github.com/cespare/xxhash/v2"
)

const (
	neighbours    = 12
	neighbourSize = 9 // MB
)

// takeoverBesideLargeRooms measures how long small rooms wait after their owner is killed, when
// their partition also has large rooms.
func (b *bench) takeoverBesideLargeRooms(ctx context.Context) error {
	var killed spread
	for round := range b.rounds {
		if err := b.killBesideLargeRooms(ctx, round, &killed); err != nil {
			return fmt.Errorf("beside large rooms: %w", err)
		}
	}
	killed.pool()
	b.table.times("kill -9 to the next ack, beside large rooms", killed, 0, afterKill,
		fmt.Sprintf("%d small rooms in one partition with %d rooms of %d MB, each with a session on the dead node and on another", takenRooms, neighbours, neighbourSize))
	return nil
}

func (b *bench) killBesideLargeRooms(ctx context.Context, round int, to *spread) error {
	victim := b.node(round)
	rooms, err := b.newRooms(ctx, victim, 1)
	if err != nil {
		return err
	}
	for len(rooms) < neighbours+takenRooms {
		b.rooms++
		name := "room-" + strconv.Itoa(b.rooms)
		if xxhash.Sum64String(name)%partitions == xxhash.Sum64String(rooms[0])%partitions {
			rooms = append(rooms, name)
		}
	}
	var writers, watchers []placement
	for i, room := range rooms {
		survivor := placement{room, b.node(round + 1 + i%2)}
		// The next owner has to remove the dead node's session from every room.
		watchers = append(watchers, placement{room, victim})
		if i >= neighbours {
			writers = append(writers, survivor)
			continue
		}
		watchers = append(watchers, survivor)
		if err := b.fill(ctx, placement{room, victim}, neighbourSize); err != nil {
			return err
		}
	}
	clients, err := b.place(ctx, append(writers, watchers...))
	if err != nil {
		return err
	}
	defer leaveAll(clients)
	if err := pause(ctx, idleAfter); err != nil { // until the large rooms are saved
		return err
	}
	return b.lose(ctx, victim, clients[:len(writers)], syscall.SIGKILL, to)
}
