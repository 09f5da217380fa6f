package pacing

import (
	"fmt"
	"time"

	"github.com/weftsync/weft/internal/observe/overload"
	"github.com/weftsync/weft/internal/wire"
)

// pace is the time between two messages of a session.
type pace struct{ presence, edits time.Duration }

// intervalPerCursor keeps the moves that a page receives at about 1300 a second or fewer.
const intervalPerCursor = 1500 * time.Microsecond

const quickest = overload.QuickestPresence

// paceFor returns the pace in a room with so many moving cursors.
func paceFor(level *overload.Level, cursors int) pace {
	crowd := min((time.Duration(cursors) * intervalPerCursor).Truncate(quickest), overload.SlowestPresence)
	return pace{presence: max(quickest, level.Presence, crowd), edits: max(quickest, level.Edits, crowd/3)}
}

func (p pace) frame() wire.Frame {
	return wire.NewFrame(fmt.Appendf(nil, `{"type":"pace","presence":%d,"edits":%d}`, p.presence.Milliseconds(), p.edits.Milliseconds()))
}
