package driver

import (
	"context"
	"errors"
	"fmt"

	"github.com/weftsync/weft/internal/engine"
)

// Export implements room.Exporter for a host that sends requests to its rooms with ask.
//
// In a cluster that is being upgraded, the room's owner may not know [Request.Whole]. It then
// answers as to any read: with no record, or with a refusal that has no detail.
func Export(ctx context.Context, h interface {
	Bans(context.Context, string) ([]engine.Ban, error)
}, id string, ask func(context.Context, string, *engine.Request) (*engine.Answer, error)) (*engine.Snapshot, error) {
	a, err := ask(ctx, id, &engine.Request{Kind: engine.AskRead, Whole: true})
	if errors.Is(err, engine.ErrNoRoom) && a.Detail == "" {
		return nil, fmt.Errorf("%w, and those cannot export a deleted room", engine.ErrUpgrading)
	}
	if err != nil {
		return nil, err
	}
	if a.Snapshot.Record() != nil {
		return a.Snapshot.WithBans(a.Snapshot.Bans()), nil
	}
	bans, err := h.Bans(ctx, id)
	s, _ := a.Snapshot.WithRecord([]byte(`{"created":true}`)) // valid
	return s.WithBans(bans), err
}
