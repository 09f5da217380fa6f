package cluster

import (
	"cmp"
	"context"
	"time"

	"github.com/weftsync/weft/cluster/internal/redishealth"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/memory/cost"
	"github.com/weftsync/weft/room"
)

const (
	// spaceTimeout is how long a request waits for space. It spans the archiving and the cooling of an idle room, and leaves
	// the request half of the API's time.
	spaceTimeout      = driver.RequestTimeLimit / 2
	spacePollInterval = 50 * time.Millisecond
	// spaceReportTime is how long a refusal for lack of space is among the node's findings.
	spaceReportTime = time.Minute
	// unknownSize is assumed for a cold room if its storage cannot tell.
	unknownSize = 256 << 10
)

// erasureKey marks the context of an erasure, which first creates an empty room if there are only files.
type erasureKey struct{}

func isErasure(ctx context.Context) bool { return ctx.Value(erasureKey{}) != nil }

// leavesCold reports whether [Node.readCold] answers a request for a cold room.
func leavesCold(q *request.Request) bool {
	return q.Kind == request.AskRead || q.Kind == request.AskBans || q.Kind == request.AskArchive || q.Kind == request.AskSay || q.DryRun
}

// neverWaits reports whether a request deletes, erases or moderates, and so must not wait for space.
func neverWaits(ctx context.Context, q *request.Request) bool {
	return request.Moderates(q) || q.Kind.Unguarded() == request.AskDelete || isErasure(ctx)
}

// claimSpace keeps a backend's request from taking the memory in Redis that clients' edits need. With an archive, the request
// waits for idle rooms to go cold, if that makes enough space. The caller must call release once the request is answered.
func (n *Node) claimSpace(ctx context.Context, id string, q *request.Request) (release func(), err error) {
	i := n.current.Load()
	server := i.Headroom.Of(ctx, replog.PartitionOf(id))
	appended := int64(len(q.Text))
	nothingGoesCold := i.nothingGoesCold()
	switch {
	case nothingGoesCold && q.TakesSpace() && server.Scarce(appended):
		n.stats.refusedForSpace.Store(new(time.Now()))
		return nil, room.ErrNoSpace
	case nothingGoesCold, leavesCold(q):
		return func() {}, nil
	case server.MaxMemory() == 0 && !server.Full(): // nothing is known about its limit
		return func() {}, nil
	}
	stored, isCold := n.coldSize(ctx, id)
	switch {
	case neverWaits(ctx, q):
		return n.overdraw(ctx, server, id, stored)
	case !isCold && !q.TakesSpace(), appended+stored == 0:
		return func() {}, nil
	case !server.CouldHold(appended, stored):
		return nil, room.ErrNoSpace
	}
	return n.awaitSpace(ctx, server, appended, stored)
}

// claimSpaceToJoin is [Node.claimSpace] for a session. Only a backend's waits, like any request that loads the room.
func (n *Node) claimSpaceToJoin(ctx context.Context, id, session string) (release func(), err error) {
	if !engine.IsBackend(session) {
		return func() {}, nil
	}
	return n.claimSpace(ctx, id, &request.Request{Kind: request.AskInfo})
}

// lacksCheckpoint reports whether Redis answers that it has no checkpoint of a room.
func (n *Node) lacksCheckpoint(ctx context.Context, id string) bool {
	positions, err := n.current.Load().store.Positions(ctx, replog.PartitionOf(id), []string{id})
	return err == nil && positions[0] == ""
}

// isCold reports whether a room is nowhere but in the archive, if it exists at all.
func (n *Node) isCold(ctx context.Context, id string) (bool, error) {
	i := n.current.Load()
	if i.archiver == nil {
		return false, nil
	}
	if !n.lacksCheckpoint(ctx, id) { // after an error, the log waits for Redis
		n.outlines.Remove(id)
		return false, nil
	}
	// Its owner has it without a checkpoint if Redis has just lost that.
	r, err := i.edge.UrgentQuery(ctx, replog.Item{Kind: replog.ItemPeek, Room: id})
	return err == nil && !r.Found, err
}

// querySessions sends a query about a room's sessions, unless the room is cold and so has none.
func (n *Node) querySessions(ctx context.Context, it replog.Item) (*replog.Reply, error) {
	if cold, err := n.isCold(ctx, it.Room); cold || err != nil {
		return new(replog.Reply), err
	}
	return n.current.Load().edge.UrgentQuery(ctx, it)
}

// coldSize reports whether a room is missing from Redis, and then returns its size in the archive. What cannot be read counts
// as nothing, since the request itself then fails or waits.
func (n *Node) coldSize(ctx context.Context, id string) (bytes int64, isCold bool) {
	if !n.lacksCheckpoint(ctx, id) {
		return 0, false
	}
	if n.current.Load().archiver.UsesAppStorage() { // its summary would load the document
		if sizeOf := n.config.storage.StoredSize; sizeOf != nil {
			return sizeOf(id), true
		}
		return unknownSize, true
	}
	infos := map[string]room.Info{}
	_ = n.addCold(ctx, infos, []string{id})
	return int64(infos[id].Bytes), true
}

func (n *Node) awaitSpace(ctx context.Context, server *redishealth.Server, appended, stored int64) (release func(), err error) {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(n.config.spaceTimeout, spaceTimeout))
	defer cancel()
	saveTime := 2 * n.config.SaveInterval
	for {
		if release, ok := server.Claim(appended, stored, saveTime); ok {
			return release, nil
		}
		if cost.StandBy(ctx); !server.RequestCooling(appended, stored) || !flow.Sleep(ctx, spacePollInterval, nil) {
			n.stats.refusedForSpace.Store(new(time.Now()))
			return nil, &room.NotAsked{Why: driver.ErrRedisShort}
		}
	}
}

// overdraw admits a request that must not wait for space, and that brings stored bytes into Redis.
func (n *Node) overdraw(ctx context.Context, server *redishealth.Server, id string, stored int64) (release func(), err error) {
	if stored == 0 {
		return func() {}, nil
	}
	release, ok := server.Overdraw(ctx, stored, 2*n.config.SaveInterval, func(ctx context.Context) bool { return n.lacksCheckpoint(ctx, id) })
	if !ok {
		n.stats.refusedForSpace.Store(new(time.Now()))
		return nil, &room.NotAsked{Why: driver.ErrRedisShort}
	}
	return release, nil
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

// wantedSpace returns the most memory in Redis that a request waits for on any node.
func (i *incarnation) wantedSpace() (bytes int64) {
	for _, m := range i.members() {
		bytes = max(bytes, m.About.Wanted)
	}
	return bytes
}
