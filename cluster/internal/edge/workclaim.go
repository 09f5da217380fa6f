package edge

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/memory/budget"
)

// ClaimWork waits until a room's owner has reserved memory for an API request; see [replog.WorkClaim]. It returns the
// errors of a [budget.Refusable] ask for the owner. Unless there is an error, the caller calls end once the room has
// answered. Otherwise the room may still be at work, and the claim is left to expire.
func (e *Edge) ClaimWork(ctx context.Context, roomID string, held, more int) (end func(), err error) {
	id := e.lastClaimID.Add(1)
	end = func() {
		ending, cancel := context.WithTimeout(e.env.Ctx, admissionTimeout)
		defer cancel()
		_, _ = e.roundTrip(ending, replog.WorkQuery(roomID, replog.WorkClaim{ID: id}), false) // the claim expires anyway
	}
	query := replog.WorkQuery(roomID, replog.WorkClaim{ID: id, Held: held, More: more})
	for wait := (flow.Backoff{}); ctx.Err() == nil; wait.Wait(ctx) {
		r, err := e.roundTrip(ctx, query, false)
		if errors.Is(err, ErrNoAnswer) {
			continue
		}
		if err != nil {
			end()
			return nil, err
		}
		var a replog.WorkAnswer
		_ = json.Unmarshal(r.Answer, &a) // an empty answer grants the claim
		switch {
		case a.Limit != 0:
			return nil, &budget.TooLargeError{Need: a.Need, Limit: a.Limit}
		case a.Short:
			return nil, budget.ErrShort
		case !a.Busy:
			return end, nil
		}
	}
	end()
	return nil, ctx.Err()
}
