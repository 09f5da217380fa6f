package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redis/go-redis/v9"
	"golang.org/x/sync/errgroup"

	"github.com/weftsync/weft/cluster/internal/archiver"
	"github.com/weftsync/weft/cluster/internal/edge"
	"github.com/weftsync/weft/cluster/internal/nodeenv"
	"github.com/weftsync/weft/cluster/internal/redishealth"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/memory/cost"
	"github.com/weftsync/weft/internal/storage/writebehind"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store/archive"
)

// attach makes sure that the archive and Redis belong together, and marks the archive as in use.
func (n *Node) attach(ctx context.Context) error {
	c := &n.config
	if err := archiver.Admit(ctx, &nodeenv.Env{Env: c.env, Log: c.Logger, Clients: n.clients, Keys: schema.Keys{Prefix: c.Prefix}}, c.archive); err != nil {
		return redishealth.ExplainAt(ctx, c.Redis, err)
	}
	leads := func() bool {
		i := n.current.Load()
		return i != nil && i.ownership.Owns(0)
	}
	claim := writebehind.Claim{Node: c.NodeName, ClusterID: c.ClusterID, Spelling: c.env.Spelling}
	hold, err := archiver.Acquire(ctx, c.archive, n.clients.Control, schema.Keys{Prefix: c.Prefix}, claim, leads)
	if errors.Is(err, archive.ErrUnfit) {
		return &localError{err}
	} else if err == nil {
		c.archiveLease = hold
	}
	return err
}

// close releases the resources that all of the node's incarnations share. The last node of a cluster releases its
// lease on the archive.
func (n *Node) close(ctx context.Context, last bool) error {
	if hold := n.config.archiveLease; hold != nil {
		if err := hold.Close(ctx, last); err != nil {
			n.config.Logger.Warn("the archive still names this cluster, so the next start takes some seconds longer", "error", err)
		}
	}
	return n.clients.Close()
}

// UsesArchive reports whether the cluster in a Redis under a prefix ([Config.Prefix]) has a
// [Config.Storage], which may then have rooms that Redis lacks. It is false again after [Node.Warm].
func UsesArchive(ctx context.Context, o *redis.UniversalOptions, prefix string) (bool, error) {
	id, err := ArchiveID(ctx, o, prefix)
	return id != "", err
}

// ArchiveStatus implements [room.Host].
func (n *Node) ArchiveStatus() (room.ArchiveStatus, bool) {
	if a := n.current.Load().archiver; a != nil {
		return a.Status(), true
	}
	return room.ArchiveStatus{}, false
}

// archiveUnreadError is the error for a request that needed the archive, and has changed nothing.
func archiveUnreadError(err error) error {
	if errors.Is(err, room.ErrNotListed) {
		return err
	} else if errors.Is(err, room.ErrDamaged) {
		return &room.NotAsked{Why: err}
	}
	return &room.NotAsked{Why: fmt.Errorf("%w: %v", driver.ErrArchiveUnread, err)} //nolint:errorlint // the archive's timeout must not look like the caller's
}

// readCold answers a read of a room that is only in the archive, or an event, which nobody hears there, without loading
// the room into Redis. It returns nil and no error for any other room.
func (n *Node) readCold(ctx context.Context, id string, q *request.Request) (*request.Answer, error) {
	requested := time.Now()
	if cold, err := n.isCold(ctx, id); !cold {
		return nil, err
	}
	if q.Kind == request.AskArchive {
		return new(request.Answer), nil
	}
	var s *room.Snapshot
	var err error
	switch {
	case q.Kind == request.AskSay || q.Kind == request.AskBans && q.Whole: // see [driver.Host.Standing]
		s, err = n.outlineOf(ctx, id, requested)
	case q.Kind == request.AskRestore || q.Kind == request.AskRevert: // see [Node.reserve]
		s, err = n.fetchCold(ctx, id)
	default:
		s, err = n.fetchCold(cost.Reading(ctx, 0), id)
	}
	if cost.IsRefusal(err) {
		return nil, err
	}
	if err != nil {
		return nil, archiveUnreadError(err)
	}
	effects := engine.NewState(s, n.config.Limits).Apply(engine.Event{Kind: engine.Asked, Request: q, Now: meta.Clock(n.Now())})
	a := effects[len(effects)-1].Answer
	return a, a.Err()
}

// listTimeout is how long the archive may take to list or describe a page of rooms.
const listTimeout = 10 * time.Second

// addCold adds to infos those of the given rooms that the archive has, including deleted ones.
func (n *Node) addCold(ctx context.Context, infos map[string]room.Info, ids []string) error {
	if n.config.archive == nil || len(ids) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	summaries, err := n.config.archive.Summaries(ctx, ids)
	if err != nil {
		return archiveUnreadError(err)
	}
	for id, s := range summaries {
		if info, ok := meta.ListEntry(s.Info, s.Exists); ok {
			infos[id] = info
		}
	}
	return nil
}

// recoverRoom applies to a room those changes in s that Redis has lost.
func (i *incarnation) recoverRoom(ctx context.Context, id string, s *room.Snapshot) error {
	q, err := request.NewRecover(s)
	if err != nil {
		return err
	}
	_, err = sendRequest(ctx, func() *edge.Edge { return i.edge }, id, q)
	return err
}

// eraseGone empties a room that the application has removed from its storage, and closes its sockets.
func (i *incarnation) eraseGone(ctx context.Context, id string) error {
	_, err := sendRequest(ctx, func() *edge.Edge { return i.edge }, id, driver.EraseGone())
	return err
}

// pollUntil calls done, with backoff, until it reports true or an error, or ctx ends.
func pollUntil(ctx context.Context, done func() (bool, error)) error {
	for wait := (flow.Backoff{First: 5 * time.Millisecond, Max: time.Second}); ; wait.Wait(ctx) {
		if ok, err := done(); ok || err != nil {
			return err
		}
		if err := ctx.Err(); err != nil {
			return err
		}
	}
}

// awaitArchived returns once the archive has a room's given timestamp, or a later one. rejected is from
// [archiver.Archiver.WatchRejections].
func (n *Node) awaitArchived(ctx context.Context, id string, timestamp int64, rejected func() error) error {
	if timestamp <= 0 {
		return nil
	}
	return pollUntil(ctx, func() (bool, error) {
		summaries, err := n.config.archive.Summaries(ctx, []string{id})
		if summaries[id].Info.Timestamp >= timestamp {
			return true, err
		}
		return false, cmp.Or(err, rejected())
	})
}

// Erase implements [room.Host]. It removes the content from Redis and from [Config.Storage].
func (n *Node) Erase(ctx context.Context, id string, closedFor time.Duration, g room.Guard) error {
	a := n.current.Load().archiver
	rejected := a.WatchRejections(ctx, id)
	info, err := n.Driver().Erase(context.WithValue(ctx, erasureKey{}, true), id, closedFor, request.Guard(g))
	if err != nil {
		return err
	}
	var at time.Time // of the erasure's log entry
	if info.LastChange != nil {
		at = *info.LastChange
	}
	if err := n.awaitTrim(ctx, replog.PartitionOf(id), at); err != nil {
		return fmt.Errorf("the room is deleted, but Redis may still have its content: %w", err)
	}
	if n.config.archive == nil {
		return nil
	}
	if !a.UsesAppStorage() { // an application's storage need not keep what is left of the room
		err = n.awaitArchived(ctx, id, info.Timestamp, rejected)
	}
	if err == nil {
		err = errors.Join(n.config.archive.Sweep(ctx, id), n.awaitSettled(ctx, id, rejected))
	}
	if err != nil {
		return fmt.Errorf("the room is deleted, but the archive may still have its content: %w", err)
	}
	return nil
}

// awaitSettled returns once Redis knows that a deleted room is archived, or once the room exists again. Until then, a new
// owner would write the deletion again.
func (n *Node) awaitSettled(ctx context.Context, id string, rejected func() error) error {
	i := n.current.Load()
	return pollUntil(ctx, func() (bool, error) {
		dueSince, err := i.Control.ZMScore(ctx, i.Keys.Due(replog.PartitionOf(id)), id).Result()
		if err != nil || dueSince[0] == 0 {
			return true, err
		}
		if err := rejected(); err != nil && !errors.Is(err, room.ErrGone) {
			return true, err
		}
		_, err = n.Info(ctx, id)
		return err == nil, nil
	})
}

// awaitTrim returns once a log is trimmed up to the given time.
func (n *Node) awaitTrim(ctx context.Context, partition int, upto time.Time) error {
	i := n.current.Load()
	return pollUntil(ctx, func() (bool, error) {
		fields, err := i.Control.HMGet(ctx, i.Keys.Base(partition), "position").Result()
		if err != nil {
			return false, err
		}
		text, _ := fields[0].(string)
		position, _ := replog.ParseID(text)
		return int64(position.MS) >= upto.UnixMilli(), nil
	})
}

var errNoArchive = fmt.Errorf("this node has no archive: %w", errors.ErrUnsupported)

// Warm brings a page of the archive's rooms back to Redis, and stops rooms from going cold on all nodes.
// Call it with after = "", and then with each next, until that is empty. Nodes without the archive
// can then join. It returns [room.ErrNoSpace] if Redis is too small.
func (n *Node) Warm(ctx context.Context, after string) (rooms int, next string, err error) {
	const listLimit, maxConcurrent = 100, 8
	i := n.current.Load()
	if i.archiver == nil {
		return 0, "", errNoArchive
	}
	if after == "" {
		if err := i.archiver.StopCooling(ctx); err != nil {
			return 0, "", err
		}
	}
	ids, err := n.config.archive.IDs(ctx, room.ListOptions{After: after, Limit: listLimit})
	if err != nil {
		return 0, "", archiveUnreadError(err)
	}
	g, warming := errgroup.WithContext(ctx)
	g.SetLimit(maxConcurrent)
	for _, id := range ids {
		g.Go(func() error {
			if i.Headroom.Of(warming, replog.PartitionOf(id)).Scarce(0) {
				return room.ErrNoSpace
			}
			if _, err := n.request(warming, id, &request.Request{Kind: request.AskInfo}); err != nil && !errors.Is(err, room.ErrNoRoom) {
				return fmt.Errorf("room %q: %w", id, err)
			}
			return nil
		})
	}
	if err := g.Wait(); err != nil {
		return 0, "", err
	}
	if len(ids) == listLimit {
		return listLimit, ids[listLimit-1], nil
	}
	return len(ids), "", i.archiver.AllWarm(ctx)
}

// Cool lets rooms go cold again after [Node.Warm].
func (n *Node) Cool(ctx context.Context) error {
	if a := n.current.Load().archiver; a != nil {
		return a.ResumeCooling(ctx)
	}
	return errNoArchive
}
