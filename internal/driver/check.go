package driver

import (
	"context"

	"github.com/weftsync/weft/room/budget"
)

// Check runs an archive's check of a room's history within the memory budget; see room.Archive.
func Check(ctx context.Context, check func(context.Context, func(bytes int) error), b *budget.Budget, maxDocumentBytes int) {
	claim := b.Claim(budget.Loading)
	defer claim.Free()
	check(ctx, func(bytes int) error {
		if !claim.Grow(ctx.Done(), 2*budget.LoadedSize(bytes, maxDocumentBytes)) {
			return ctx.Err()
		}
		return nil
	})
}
