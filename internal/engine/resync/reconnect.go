package resync

import (
	"math"

	"github.com/weftsync/weft/internal/engine/document"
)

// A client reconnects with the last timestamp that it has seen. The room cannot check that claim, which may be any number, or NaN.

// Agreed returns up to which timestamp a client agrees with the room, and whether the client has also seen
// changes that the room lacks. That is the case if its timestamp is in a gap, or ahead of the room.
func Agreed(d *document.Document, timestamp float64, now int64) (agreed float64, lost bool) {
	agreed, lost = d.Gaps.Agreed(timestamp)
	if !lost && isAhead(d, timestamp, now) {
		return float64(d.Timestamp()), true
	}
	return agreed, lost
}

// SkipClaimed makes the room skip the timestamps that a writer claims to have seen, so that they are not issued again
// for other changes.
func SkipClaimed(d *document.Document, timestamp float64, now int64, underRoles bool) {
	if !needsGap(d, timestamp, now) {
		return
	}
	if underRoles {
		addUnverifiedGap(d, now, 0)
	} else {
		d.AddGap(now)
	}
}

// isAhead reports whether a timestamp is above the room's, and one that a counter could have reached.
func isAhead(d *document.Document, timestamp float64, now int64) bool {
	return timestamp == math.Trunc(timestamp) && float64(d.Timestamp()) < timestamp && timestamp < float64(now)
}

func needsGap(d *document.Document, timestamp float64, now int64) bool {
	return isAhead(d, timestamp, now) && timestamp >= float64(d.Next())
}
