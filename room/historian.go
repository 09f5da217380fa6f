package room

import (
	"context"

	"github.com/weftsync/weft/room/history"
)

// Historian is the part of a [Host] that knows the earlier states of its rooms.
type Historian interface {
	// History returns [history.ErrNoHistory] unless the host's storage is an archive. It does no I/O.
	History() (*history.History, error)
}

// History implements [Historian].
func (m *Manager) History() (*history.History, error) {
	if m.history == nil {
		return nil, history.ErrNoHistory
	}
	return m.history, nil
}

func (m *Manager) newHistory() *history.History {
	c := &m.config
	if c.storage.Archive == nil {
		return nil
	}
	flush := func(ctx context.Context, id string) error {
		if err := m.Flush(ctx, id); err != nil {
			return &history.UnreadError{Why: err}
		}
		return nil
	}
	return history.New(c.storage.History, m.Driver(), flush, c.Limits.MaxDocumentBytes)
}
