package rooms

import (
	"context"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/memory/cost"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store/archive/internal/format"
)

// reserveObjects reserves the memory to download a snapshot and the changes after it, if the read is for an API request.
func reserveObjects(ctx context.Context, base format.Snapshot, runs []format.Segment) error {
	return cost.ReserveRead(ctx, 0, func() int {
		bytes := 2 * base.Size // the text, and the least that it becomes
		for _, s := range runs {
			bytes += s.Size
		}
		return int(min(bytes, format.MaxObject))
	})
}

// reserveReplay reserves the memory to replay changes, if the read is for an API request.
func reserveReplay(ctx context.Context, doc *room.Snapshot, changes []room.Change) error {
	const perIndexed = 64
	bytes := 0
	for i := range changes {
		bytes += len(changes[i].Patches)
	}
	return cost.ReserveRead(ctx, document.ResidentMemoryOf(doc)+bytes, func() (most int) {
		for i := range changes {
			most = max(most, cost.OfPatches(changes[i].Patches).Replay())
		}
		return most + perIndexed*doc.Len()
	})
}
