package cluster

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/weftsync/weft/cluster/internal/archiver"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/storage"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
)

// reconcileArchive prepares a Redis for an archive whose rooms came from another one. If nodes without the
// archive have used it, they have created some of those rooms again, starting empty. An owner would serve these as they
// are, and could mistake them for later states and archive them. So they first get the archive's content.
func (n *Node) reconcileArchive(ctx context.Context, onWait func(error)) error {
	c, keys := &n.config, schema.Keys{Prefix: n.config.Prefix}
	if c.archive == nil {
		return nil
	}
	if foreign, err := archiver.HasForeignRooms(ctx, n.clients.Control, keys, c.archive, c.env.Spelling); err != nil || !foreign {
		return err
	}
	if used, err := archiver.Used(ctx, n.clients.Control, keys); err != nil || !used {
		return err
	}
	if err := archiver.Void(ctx, n.clients.Control, keys); err != nil {
		return err
	}
	// This incarnation has no archive, so it writes nothing there. It has no clients either.
	merger := &Node{config: *c, clients: n.clients, outlines: newOutlines()}
	merger.config.Storage, merger.config.archive, merger.config.NodeName = nil, nil, c.NodeName+"-merging"
	merger.config.storage = storage.Describe(nil)
	merger.plain = merger.Driver()
	i, err := startIncarnation(ctx, &merger.config, n.clients, &merger.stats, driver.NodeActive, onWait)
	if errors.Is(err, ErrUnfit) {
		return nil // another node has finished meanwhile, or the next incarnation is refused too
	} else if err != nil {
		return err
	}
	merger.current.Store(i)
	c.Logger.Warn("nodes without the archive have used this Redis; the rooms that they began get the archive's content before this node serves")
	if err = merger.mergeAll(ctx, c.archiveLease); err != nil {
		err = fmt.Errorf("merge the archive's rooms with those in Redis: %w", err)
	}
	_, left := i.leave(ctx, protocol.CloseRestart, new(driver.Requests))
	return errors.Join(err, left)
}

// mergeAll merges the archived copy of each room in Redis into that room.
func (n *Node) mergeAll(ctx context.Context, from archiver.Lease) error {
	const listLimit, maxConcurrent = 100, 8
	i := n.current.Load()
	for all := newRoomIDs(i, "", "", listLimit); ; {
		ids, err := all.next(ctx, listLimit)
		if err != nil || len(ids) == 0 {
			return err
		}
		g, ctx := errgroup.WithContext(ctx)
		g.SetLimit(maxConcurrent)
		for _, id := range ids {
			g.Go(func() error {
				r, err := from.Fetch(ctx, id, nil)
				if r != nil {
					err = n.merge(ctx, id, r.Snapshot)
				}
				if errors.Is(err, room.ErrBadSnapshot) { // it must not keep all other rooms closed
					i.Log.Error("a damaged room is not merged with the archive", "room", id, "error", err)
				} else if err != nil {
					return fmt.Errorf("room %q: %w", id, err)
				}
				return nil
			})
		}
		if err := g.Wait(); err != nil {
			return err
		}
	}
}

// merge treats the archived room as changes that Redis has lost. That does nothing if the room has
// counted past the archive's timestamp, or was created from a document. So it then adds the components
// whose keys the room does not have.
func (n *Node) merge(ctx context.Context, id string, archived *room.Snapshot) error {
	i := n.current.Load()
	if err := i.recoverRoom(ctx, id, archived); err != nil {
		return err
	}
	now, err := n.Export(ctx, id)
	if errors.Is(err, room.ErrNoRoom) || err == nil && now.Deleted() {
		return nil
	} else if err != nil {
		return err
	}
	rest, err := missingFrom(now, archived)
	if err != nil || rest == nil {
		return err
	}
	return i.recoverRoom(ctx, id, rest)
}

// missingFrom returns the components and tombstones of archived whose keys s lacks, as a document that is
// ahead of s. It returns nil if there are none.
func missingFrom(s, archived *room.Snapshot) (*room.Snapshot, error) {
	var has, rest struct {
		Timestamp  int64                      `json:"timestamp"`
		State      map[string]json.RawMessage `json:"state"`
		Timestamps map[string]json.RawMessage `json:"timestamps"`
		Authors    json.RawMessage            `json:"authors,omitempty"`
	}
	read := func(s *room.Snapshot, into any) error {
		text, _ := s.MarshalJSON() // it cannot fail
		return json.Unmarshal(text, into)
	}
	if err := errors.Join(read(s, &has), read(archived, &rest)); err != nil {
		return nil, err
	}
	known := func(key string, _ json.RawMessage) bool { return has.State[key] != nil }
	maps.DeleteFunc(rest.State, known)
	maps.DeleteFunc(rest.Timestamps, known)
	if len(rest.State) == 0 {
		return nil, nil
	}
	rest.Timestamp = max(rest.Timestamp, s.Timestamp()+1, meta.Clock(time.Now()))
	for _, f := range s.Forgotten() {
		rest.Timestamp = max(rest.Timestamp, f.Before)
	}
	var text bytes.Buffer
	e := json.NewEncoder(&text)
	e.SetEscapeHTML(false)
	if err := e.Encode(rest); err != nil {
		return nil, err
	}
	return room.ParseSnapshot(text.Bytes())
}
