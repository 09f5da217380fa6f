package driver

import (
	"context"
	"errors"

	"github.com/weftsync/weft/internal/engine"
)

// Salvager is a storage that can make a damaged room fit to be opened. An archive is one.
type Salvager interface {
	Salvage(ctx context.Context, room string) error
}

// overDamage sends a request that a room has refused as damaged once more, if it replaces or erases the
// room's content and so does not depend on what is lost. The room's history keeps what could be read.
func (h Host) overDamage(ctx context.Context, room string, r *engine.Request, damage error) (*engine.Answer, error) {
	storage, salvages := h.Storage.(Salvager)
	creates := r.Kind.Unguarded() == engine.AskCreate
	// A creation without a document only makes sure of the room. It must not preempt a repair from a backup.
	replaces := creates && r.Text != nil || r.Kind == engine.AskErase || r.Kind == engine.AskRestore && r.Keys == nil && !r.OnlyDeleted
	if !salvages || !replaces || r.DryRun || r.If != nil {
		return nil, damage
	}
	if err := storage.Salvage(ctx, room); err != nil {
		return nil, errors.Join(damage, err)
	}
	a, err := h.Ask(ctx, room, r)
	if !creates || !errors.Is(err, engine.ErrExists) {
		return a, err
	}
	// Something was salvaged. If that is later than the document, the room exists as any other does.
	guarded := a.Guarded
	salvaged, infoErr := h.Ask(ctx, room, &engine.Request{Kind: engine.AskInfo})
	if infoErr != nil {
		return nil, infoErr
	}
	if s, bad := engine.ParseSnapshot(r.Text); bad != nil || 0 < s.Timestamp() && s.Timestamp() < salvaged.Info.Timestamp {
		return a, err
	}
	if a, err = h.Ask(ctx, room, &engine.Request{Kind: engine.AskRestore, Text: r.Text, Subject: r.Subject, User: r.User}); a != nil {
		a.Guarded = guarded
	}
	return a, err
}
