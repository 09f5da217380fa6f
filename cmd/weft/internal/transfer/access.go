package transfer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/room"
)

// An import adds bans and revocations, and lengthens them, but never lifts one: those that were made after the backup
// are still needed.

// Revocations is a revocation list. Its methods match those of [revoke.List].
type Revocations interface {
	All(ctx context.Context) (map[string]time.Time, error)
	Set(ctx context.Context, name string, until time.Time) error
}

// expiryTolerance is how much earlier a ban or a revocation may end than its original, because a server is sent a
// duration and has its own clock.
const expiryTolerance = time.Minute

// missing returns those of wanted that are in effect at the time from, and that held lacks or ends
// too early.
func missing(wanted, held map[string]time.Time, from time.Time) map[string]time.Time {
	lacks := maps.Clone(wanted)
	maps.DeleteFunc(lacks, func(name string, until time.Time) bool {
		return !until.After(from) || until.Sub(held[name]) <= expiryTolerance
	})
	return lacks
}

// missingMeasures is [missing] for bans and grants. A grant that is in effect is never replaced, since it may be the
// later decision.
func missingMeasures(wanted, held []room.Measure, from time.Time) []room.Measure {
	bySlot := meta.BySlot(held)
	return slices.DeleteFunc(slices.Clone(wanted), func(m room.Measure) bool {
		has := bySlot[meta.SlotOf(m)]
		return m.Until <= meta.Clock(from) || has != nil && (m.Until-has.Until <= meta.Ticks(expiryTolerance) || !m.Ban && has.Until > meta.Clock(time.Now()))
	})
}

// measuresToImport returns the bans and grants of s that are in effect at the time from and that a room lacks.
func measuresToImport(ctx context.Context, to Rooms, id string, s *room.Snapshot, from time.Time) ([]room.Measure, error) {
	wanted := missingMeasures(document.MeasuresOf(s), nil, from)
	if len(wanted) == 0 {
		return nil, nil
	}
	held, err := to.Measures(ctx, id)
	return missingMeasures(wanted, held, from), err
}

// importMeasures gives a room the bans and grants of s, and reports whether it lacked any.
func importMeasures(ctx context.Context, to Rooms, id string, s *room.Snapshot, dryRun bool) (lacked bool, err error) {
	lacks, err := measuresToImport(ctx, to, id, s, time.Now())
	var refused error // a grant with an unknown role must not block the other measures
	for _, m := range lacks {
		if left := time.Until(meta.FromClock(m.Until)); err == nil && !dryRun && left > 0 {
			if err = to.Moderate(ctx, id, m, left); errors.Is(err, room.ErrBadMeasure) {
				refused, err = fmt.Errorf("a ban or grant of %q is left out: %w", m.Client+m.Subject, err), nil
			}
		}
	}
	if err != nil {
		return false, fmt.Errorf("its bans are left out: %w", err)
	}
	return len(lacks) > 0, refused
}

// importRevocations adds the revocations of one list to another, and returns how many it lacked.
func importRevocations(ctx context.Context, from, to Revocations, o ImportOptions) (int, error) {
	wanted, err := from.All(ctx)
	if err != nil || len(wanted) == 0 {
		return 0, err
	}
	held, err := to.All(ctx)
	if err != nil {
		return 0, err
	}
	lacks := missing(wanted, held, time.Now())
	if o.DryRun {
		return len(lacks), nil
	}
	if err := setAll(ctx, to, lacks); err != nil || !o.Verify {
		return len(lacks), err
	}
	if held, err = to.All(ctx); err == nil && len(missing(wanted, held, time.Now().Add(expiryTolerance))) > 0 {
		err = errors.New("the revocations that were read back differ from those in the folder")
	}
	return len(lacks), err
}

// maxConcurrentRevocations is how many revocations are set concurrently. A data folder saves them together.
const maxConcurrentRevocations = 32

func setAll(ctx context.Context, to Revocations, ends map[string]time.Time) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(maxConcurrentRevocations)
	for name, until := range ends {
		g.Go(func() error { return to.Set(ctx, name, until) })
	}
	return g.Wait()
}
