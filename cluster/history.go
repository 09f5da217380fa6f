package cluster

import (
	"context"
	"errors"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/room/history"
)

// History implements [room.Historian], for a node whose [Config.Storage] is an archive.
func (n *Node) History() (*history.History, error) {
	if n.history == nil {
		return nil, history.ErrNoHistory
	}
	return n.history, nil
}

func (n *Node) newHistory() *history.History {
	c := &n.config
	if c.storage.History == nil || c.storage.Archive != nil { // an archive's writer is for one node
		return nil
	}
	archive := func(ctx context.Context, id string) error {
		err := n.archiveNow(ctx, id)
		if errors.Is(err, driver.ErrDamagedInRedis) {
			return nil // the archive has all that is left, and the operator needs it to choose a version
		}
		return err
	}
	return history.New(c.storage.History, n.Driver(), archive, c.Limits.MaxDocumentBytes)
}

// archiveNow makes a room's owner write it to the archive, and waits for that.
func (n *Node) archiveNow(ctx context.Context, id string) error {
	a, err := n.request(ctx, id, &request.Request{Kind: request.AskArchive})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	if err := n.awaitArchived(ctx, id, a.Info.Timestamp, func() error { return nil }); err != nil {
		return &history.UnreadError{Why: err}
	}
	return nil
}
