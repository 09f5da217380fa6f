package pacing

import (
	"fmt"
	"time"

	"github.com/weftsync/weft/internal/overload"
	"github.com/weftsync/weft/room/protocol"
)

// pace is the time that the browser module leaves between two messages. Zero stands for the module's own, quickest pace.
type pace struct{ presence, edits time.Duration }

const (
	// perCursor keeps the moves that a page receives below 670 a second, or about 110 kB.
	perCursor = 1500 * time.Microsecond
	// quickest is the pace of both clients in a small room on a quiet node.
	quickest = 30 * time.Millisecond
)

// forCrowd returns the time between a cursor's moves in a room with so many cursors, or 0 if it need not slow down.
func forCrowd(cursors int) time.Duration {
	return unlessQuickest(min((time.Duration(cursors) * perCursor).Truncate(quickest), overload.SlowestPresence))
}

func unlessQuickest(d time.Duration) time.Duration {
	if d <= quickest {
		return 0
	}
	return d
}

func paceFor(level *overload.Level, sessions int) pace {
	crowd := forCrowd(sessions)
	return pace{presence: max(level.Presence, crowd), edits: max(level.Edits, unlessQuickest(crowd/3))}
}

func (p pace) frame() protocol.Frame {
	const format = `{"type":"pace","presence":%d,"edits":%d}`
	// A page that sends a little less often than the node lets through is not held up a second time.
	presence := max(p.presence+grace/2, quickest)
	return protocol.NewFrame(fmt.Appendf(nil, format, presence.Milliseconds(), max(p.edits, quickest).Milliseconds()))
}
