package cluster

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/weftsync/weft/cluster/internal/edge"
	"github.com/weftsync/weft/cluster/internal/gossip"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/memory/budget"
	"github.com/weftsync/weft/internal/memory/cost"
	"github.com/weftsync/weft/internal/storage/filestore"
	"github.com/weftsync/weft/room"
)

var _ room.Host = (*Node)(nil)

// Requests reach a room's owner through the log, like session messages, so an acknowledged change
// is visible to everyone. Only rooms that no node has in memory are read from Redis.

// largeRequestBytes is the size at which a request of any kind has to wait for space in Redis.
const largeRequestBytes = 16 << 10

// Driver implements [room.Host].
func (n *Node) Driver() driver.Host {
	c := &n.config
	return driver.Host{
		Env: c.env, Ask: n.request, Reserve: n.reserve, Resident: n.resident, Limits: c.Limits.Limits, Rules: c.Rules,
		Salvage: n.salvage, HasSpace: c.storage.HasSpace, Files: n.files(), Archive: n.archiveNow,
		EvictIdle: c.env.Memory.NoteShortage, Peers: peers{n}, Findings: n.findings, Node: n, Cluster: n,
	}
}

// files returns the files in the archive or in a backend of their own, or nil. Other storages are not made for several nodes.
func (n *Node) files() *filestore.Store {
	if own := n.config.storage.Files; own != nil && own.InArchive() && n.config.env.SeparateFiles == nil {
		return own
	}
	return n.config.env.SeparateFiles
}

// request sends a request to a room.
func (n *Node) request(ctx context.Context, id string, q *request.Request) (*request.Answer, error) {
	if err := n.current.Load().archiver.CheckSafe(ctx); err != nil {
		return nil, err
	}
	release, err := n.claimSpace(ctx, id, q)
	if err != nil {
		return nil, err
	}
	defer release()
	if leavesCold(q) {
		if a, err := n.readCold(ctx, id, q); a != nil || err != nil {
			return a, err
		}
	}
	a, err := sendRequest(ctx, func() *edge.Edge { return n.current.Load().edge }, id, q)
	if errors.Is(err, errNotAnswered) && errors.As(err, new(*room.NotAsked)) {
		return nil, cmp.Or(n.damageError(ctx, id), err)
	}
	if a != nil {
		a.Info.ID, a.Info.Owner = id, n.ownerOf(id)
	}
	return a, err
}

// sendRequest sends a request through the log. Idempotent requests are retried if the answer is lost, through the
// edge that via returns at that time.
func sendRequest(ctx context.Context, via func() *edge.Edge, id string, q *request.Request) (*request.Answer, error) {
	it := replog.Item{Kind: replog.ItemRequest, Room: id, Text: q.Encode(), MayCreateRoom: q.Begins()}
	if len(q.Text) > largeRequestBytes {
		q.Text = it.Text[len(it.Text)-len(q.Text):] // one copy stays while the owner works, which may be this node
	}
	it.Urgent = (!q.Kind.Adds() || isErasure(ctx)) && q.Kind != request.AskRecover && it.Size() < largeRequestBytes
	again := q.Kind.Reads() && q.Kind != request.AskSay || request.Moderates(q) || q.Key != "" || q.DryRun
	for sent := false; ; {
		resume := budget.Rest(ctx)
		r, err := via().Query(ctx, it, q.Kind == request.AskRead)
		resume()
		switch {
		case errors.Is(err, ErrNoAnswer) && again:
			sent = true
			continue
		case err != nil && sent: // regardless of how the last attempt failed
			return nil, fmt.Errorf("%w; then: %v", ErrNoAnswer, err) //nolint:errorlint // wrapping err would wrongly tell the caller that nothing has changed
		case err != nil:
			return nil, err
		case !r.Found && string(r.Answer) == replog.NotLoaded && !sent:
			return nil, &room.NotAsked{Why: errNotAnswered}
		case !r.Found:
			return nil, errNotAnswered
		case r.Document != nil:
			if err := cost.ReserveParse(ctx, r.Document); err != nil {
				return nil, err
			}
			s, err := room.ParseSnapshot(r.Document)
			return &request.Answer{Snapshot: s}, err
		}
		a := new(request.Answer)
		if err := json.Unmarshal(r.Answer, a); err != nil {
			return nil, err
		}
		return a, a.Err()
	}
}

var errNotAnswered = errors.New("the room failed or cannot be loaded; see the log of the node that owns it")

// ownerOf returns the name of the node that last sent output for the room's partition.
func (n *Node) ownerOf(id string) string {
	return gossip.NameOf(n.current.Load().edge.OwnerOf(replog.PartitionOf(id)))
}

// Info implements [room.Host].
func (n *Node) Info(ctx context.Context, id string) (room.Info, error) {
	infos, err := n.infos(ctx, []string{id}, false)
	switch {
	case err != nil:
		return room.Info{}, err
	case len(infos) == 0:
		return room.Info{}, cmp.Or(n.damageError(ctx, id), room.ErrNoRoom) // its head may be lost
	case !infos[0].Damaged:
		return infos[0], nil
	}
	// Only a load shows whether the room has been repaired since it was listed.
	a, err := n.request(ctx, id, &request.Request{Kind: request.AskInfo})
	if err != nil {
		return room.Info{}, err
	}
	return a.Info, nil
}

// infos describes the given rooms in order, omitting any that do not exist, unless withDeleted asks for
// those that were deleted. It loads no rooms.
func (n *Node) infos(ctx context.Context, ids []string, withDeleted bool) ([]room.Info, error) {
	if err := n.current.Load().archiver.CheckSafe(ctx); err != nil {
		return nil, err
	}
	answers := make([]*request.Answer, len(ids)) // set for rooms in memory
	g, asking := errgroup.WithContext(ctx)
	g.SetLimit(maxConcurrentInfos)
	for at, id := range ids {
		g.Go(func() error {
			r, err := n.current.Load().edge.UrgentQuery(asking, replog.Item{Kind: replog.ItemPeek, Room: id})
			if err != nil || !r.Found {
				return err
			}
			answers[at] = new(request.Answer)
			return json.Unmarshal(r.Answer, answers[at])
		})
	}
	if err := g.Wait(); err != nil {
		return nil, err
	}
	stored := map[string]int{}
	for at, id := range ids {
		if answers[at] == nil {
			stored[id] = replog.PartitionOf(id)
		}
	}
	checkpoints, absent, err := n.current.Load().store.Infos(ctx, stored)
	if err == nil {
		err = n.addCold(ctx, checkpoints, absent)
	}
	if err != nil {
		return nil, err
	}
	damaged := n.current.Load().damaged.Among(ctx, ids)
	var infos []room.Info
	for at, id := range ids {
		info, ok := checkpoints[id]
		if a := answers[at]; a != nil {
			info, ok = meta.ListEntry(a.Info, a.Err() == nil)
		} else if damaged[id] {
			info, ok = room.Info{Damaged: true}, true
		}
		if ok && (withDeleted || !info.Deleted) {
			info.ID, info.Owner = id, n.ownerOf(id)
			infos = append(infos, info)
		}
	}
	return infos, nil
}

// maxConcurrentInfos limits the number of concurrent requests to owners.
const maxConcurrentInfos = 100

// Document implements [room.Host].
func (n *Node) Document(ctx context.Context, id string, keys ...string) (*room.Snapshot, error) {
	return n.Driver().Document(ctx, id, keys)
}

// Write implements [room.Host]. After [ErrNoAnswer], the change may have been applied or may be
// applied later. A write with a key is retried.
func (n *Node) Write(ctx context.Context, id string, w room.Write) (timestamp int64, err error) {
	return n.Driver().Write(ctx, id, request.Write(w))
}

// CreateGuarded implements [room.Host].
func (n *Node) CreateGuarded(ctx context.Context, id string, s *room.Snapshot, g room.Guard) (room.Info, error) {
	return n.Driver().CreateGuarded(ctx, id, s, request.Guard(g))
}

// DeleteGuarded implements [room.Host].
func (n *Node) DeleteGuarded(ctx context.Context, id string, closedFor time.Duration, g room.Guard) error {
	return n.Driver().DeleteGuarded(ctx, id, closedFor, request.Guard(g))
}

// Flush implements [room.Host]. Everything acknowledged is already in Redis. With a [Config.Storage], Flush also waits
// until the room is there.
func (n *Node) Flush(ctx context.Context, id string) error {
	if n.config.archive == nil {
		return nil
	}
	rejected := n.current.Load().archiver.WatchRejections(ctx, id)
	a, err := n.request(ctx, id, &request.Request{Kind: request.AskArchive})
	if errors.Is(err, room.ErrNoRoom) {
		return nil
	}
	if err == nil {
		ctx, cancel := context.WithTimeout(ctx, flushTimeout)
		defer cancel()
		err = n.awaitArchived(ctx, id, a.Info.Timestamp, rejected)
	}
	if errors.Is(err, room.ErrGone) {
		return fmt.Errorf("save room %q: %w", id, err)
	}
	if err != nil {
		return fmt.Errorf("save room %q, whose changes are safe in Redis: %w", id, err)
	}
	return nil
}

// flushTimeout bounds the wait for a storage that fails, like a manager's StorageTimeout.
const flushTimeout = 30 * time.Second

// List implements [room.Host].
func (n *Node) List(ctx context.Context, o room.ListOptions) (rooms []room.Info, more bool, err error) {
	limit := driver.ListLimit(o.Limit)
	for {
		some, err := n.roomIDs(ctx, room.ListOptions{Prefix: o.Prefix, After: o.After, Limit: limit + 1})
		if err != nil {
			return nil, false, err
		}
		infos, err := n.infos(ctx, some, o.Deleted)
		if err != nil {
			return nil, false, err
		}
		rooms = append(rooms, infos...)
		if len(rooms) > limit {
			return rooms[:limit], true, nil
		}
		if len(some) <= limit {
			return rooms, false, nil
		}
		o.After = some[limit]
	}
}

// Restore implements [room.Host]. After [ErrNoAnswer], the restore may have been applied or may be
// applied later. One with a key is retried.
func (n *Node) Restore(ctx context.Context, id string, r room.Restore) (room.Restored, error) {
	return n.Driver().Restore(ctx, id, request.Restore(r))
}
