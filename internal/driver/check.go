package driver

import (
	"context"

	"github.com/weftsync/weft/internal/memory/budget"
)

// Check runs an archive's check of a room's history; see room.Archive. Checks are samples that nothing depends on, so one
// for which there is no memory is left out.
func Check(ctx context.Context, check func(context.Context, func(bytes int) error), b *budget.Budget, maxDocumentBytes int) {
	var grant *budget.Grant
	check(ctx, func(bytes int) (err error) {
		grant, err = b.Acquire(ctx, budget.Ask{Class: budget.Optional, For: budget.Work, Bytes: 2 * budget.LoadedSize(bytes, maxDocumentBytes)})
		return err
	})
	grant.Release()
}
