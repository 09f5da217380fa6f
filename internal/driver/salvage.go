package driver

import (
	"context"
	"errors"
	"fmt"

	"github.com/weftsync/weft/internal/engine/request"
)

// errExistsDamaged refuses a creation. Applications create a room "if absent" on every visit, and their
// template must neither replace the work nor preempt a repair from a backup.
var errExistsDamaged = fmt.Errorf("%w, but %w (see `weft archive repair`)", request.ErrExists, request.ErrDamaged)

// salvageAndRetry retries a request that a room has refused as damaged, if it replaces or erases the room's content and
// so does not depend on what is lost. The room's history keeps what could be read.
func (h Host) salvageAndRetry(ctx context.Context, room string, r *request.Request, damage error) (*request.Answer, error) {
	if r.Kind.Unguarded() == request.AskCreate {
		if errors.Is(damage, ErrDamagedInRedis) {
			return nil, fmt.Errorf("%w, but %w (see `weft restore`)", request.ErrExists, ErrDamagedInRedis)
		}
		return nil, errExistsDamaged
	}
	replaces := r.Kind == request.AskErase || r.Kind == request.AskRestore && r.Keys == nil && !r.OnlyDeleted
	if h.Salvage == nil || !replaces || r.DryRun || r.If != nil {
		return nil, damage
	}
	if err := h.Salvage(ctx, room); err != nil {
		return nil, errors.Join(damage, err)
	}
	return h.Ask(ctx, room, r)
}

// ErrDamagedInRedis is a [request.ErrDamaged] for a room whose checkpoint in a cluster's Redis is corrupt.
var ErrDamagedInRedis error = damagedInRedis{}

type damagedInRedis struct{}

func (damagedInRedis) Error() string        { return "the room is damaged in Redis" }
func (damagedInRedis) Is(target error) bool { return target == request.ErrDamaged }
