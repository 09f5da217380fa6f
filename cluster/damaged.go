package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/weftsync/weft/cluster/internal/edge"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/storage"
	"github.com/weftsync/weft/room"
)

// damageError returns the error for a room that its owner cannot load because it is damaged, in Redis or in the archive,
// and nil for any other. The owner's reply does not say why.
func (n *Node) damageError(ctx context.Context, id string) error {
	if n.current.Load().damaged.Has(ctx, id) {
		return &room.NotAsked{Why: driver.ErrDamagedInRedis}
	}
	if _, err := n.readCold(ctx, id, &request.Request{Kind: request.AskInfo}); errors.Is(err, room.ErrDamaged) {
		return err
	}
	return nil
}

const (
	// recheckInterval is the pause between two rounds of [incarnation.recheckDamaged].
	recheckInterval = 10 * time.Second
	// recheckPauseFactor is how many times as long as a recheck has taken the next one waits, since it may read a large room.
	recheckPauseFactor = 10
)

// recheckDamaged keeps trying to load the damaged rooms of this node's partitions, until ctx ends. So a room whose keys an
// operator has repaired leaves the list, even if nobody opens it.
func (i *incarnation) recheckDamaged(ctx context.Context, interval time.Duration) {
	for flow.Sleep(ctx, interval, nil) {
		for id := range i.damaged.All(ctx) {
			if !i.ownership.Owns(replog.PartitionOf(id)) {
				continue
			}
			began := time.Now()
			i.recheck(ctx, id)
			if !flow.Sleep(ctx, recheckPauseFactor*time.Since(began), nil) {
				return
			}
		}
	}
}

func (i *incarnation) recheck(ctx context.Context, id string) {
	ctx, cancel := context.WithTimeout(ctx, driver.RequestTimeLimit)
	defer cancel()
	_, err := sendRequest(ctx, func() *edge.Edge { return i.edge }, id, &request.Request{Kind: request.AskInfo})
	if err == nil {
		i.damaged.Remove(ctx, id) // the load has done that, unless Redis failed just then
	}
}

// salvage makes a damaged room fit to be replaced. Its owner does the rest at the room's next load.
func (n *Node) salvage(ctx context.Context, id string) error {
	if archive := n.config.storage; archive.Kind == storage.Shared {
		if err := archive.Salvage(ctx, id); err != nil {
			return err
		}
	}
	damaged := n.current.Load().damaged
	if !damaged.Has(ctx, id) {
		return nil
	}
	return damaged.AllowReplacement(ctx, id)
}

// maxDamagedNamed is how many damaged rooms [Node.Troubles] names.
const maxDamagedNamed = 10

// damageTroubles describes the rooms that are damaged in Redis, one sentence each.
func (i *incarnation) damageTroubles() (list []string) {
	rooms := i.damaged.Rooms()
	for _, id := range rooms.First[:min(len(rooms.First), maxDamagedNamed)] {
		list = append(list, fmt.Sprintf("the room %q is damaged in Redis, and stays closed: restore it from the archive or a file, or erase it; see docs/recovery.md#a-room-is-damaged", id))
	}
	if more := rooms.Count - len(list); more > 0 {
		list = append(list, fmt.Sprintf("%d more rooms are damaged in Redis: `weft rooms` marks them", more))
	}
	return list
}
