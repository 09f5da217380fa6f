package cluster

import (
	"context"
	"time"

	"github.com/weftsync/weft/cluster/internal/redishealth"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/room"
)

const (
	// spaceTimeout is how long a request waits for space. It spans the archiving and the cooling of an idle room, and leaves
	// the request half of the API's time.
	spaceTimeout      = driver.RequestTimeLimit / 2
	spacePollInterval = 50 * time.Millisecond
	// spaceReportTime is how long a refusal for lack of space is among the node's findings.
	spaceReportTime = time.Minute
)

// claimSpace keeps a backend's request from taking the memory in Redis that clients' edits need. With an archive, the request
// waits for idle rooms to go cold. The caller must call release once the request is answered.
func (n *Node) claimSpace(ctx context.Context, id string, q *request.Request) (release func(), err error) {
	i := n.current.Load()
	server := i.Headroom.Of(ctx, replog.PartitionOf(id))
	appended := int64(len(q.Text))
	nothingGoesCold := i.archiver == nil || i.archiver.Warmed()
	switch {
	case nothingGoesCold && q.TakesSpace() && server.Scarce(appended):
		n.stats.refusedForSpace.Store(new(time.Now()))
		return nil, room.ErrNoSpace
	case nothingGoesCold, !q.Kind.Adds(), q.DryRun:
		return func() {}, nil
	case server.MaxMemory() == 0 && !server.Full(): // nothing is known about its limit
		return func() {}, nil
	}
	stored, isCold := n.coldSize(ctx, id)
	switch {
	case !isCold && !q.TakesSpace():
		return func() {}, nil
	case appended+stored == 0: // an erasure creates an empty room if there are only files
		return func() {}, nil
	case !server.CouldHold(appended, stored):
		return nil, room.ErrNoSpace
	}
	return n.awaitSpace(ctx, server, appended, stored)
}

// coldSize reports whether a room is missing from Redis, and then returns its size in the archive. What cannot be read counts
// as nothing, since the request itself then fails or waits.
func (n *Node) coldSize(ctx context.Context, id string) (bytes int64, isCold bool) {
	positions, err := n.current.Load().store.Positions(ctx, replog.PartitionOf(id), []string{id})
	if err != nil || positions[0] != "" {
		return 0, false
	}
	infos := map[string]room.Info{}
	_ = n.addCold(ctx, infos, []string{id})
	return int64(infos[id].Bytes), true
}

func (n *Node) awaitSpace(ctx context.Context, server *redishealth.Server, appended, stored int64) (release func(), err error) {
	ctx, cancel := context.WithTimeout(ctx, spaceTimeout)
	defer cancel()
	saveTime := 2 * n.config.SaveInterval
	for {
		if release, ok := server.Claim(appended, stored, saveTime); ok {
			return release, nil
		}
		if !flow.Sleep(ctx, spacePollInterval, nil) {
			n.stats.refusedForSpace.Store(new(time.Now()))
			return nil, &room.NotAsked{Why: driver.ErrRedisShort}
		}
	}
}

// spaceFindings reports recent refusals, which begin long before Redis is full.
func (n *Node) spaceFindings() []driver.Finding {
	last := n.stats.refusedForSpace.Load()
	if last == nil || time.Since(*last) >= spaceReportTime {
		return nil
	}
	return []driver.Finding{{
		Effect: driver.BackendRefused, Cause: "Redis was too short of memory for a backend's request at " + last.UTC().Format(time.RFC3339),
		Advice: []string{"raise its maxmemory, delete rooms, or remove other data from it"},
	}}
}
