package clientview

import (
	"slices"

	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/wire"
)

// The editor recomputes some numbers of an arrow whenever the arrow changes, even through a correction. If the client
// may not write those numbers and the room's numbers are out of date, edits and corrections alternate for ever. So the
// room stops correcting: the client keeps its numbers, which are right for its own screen. Only fast, identical updates
// of plain numbers count as a loop. A user's retries are slower, or contain arrays of coordinates.

// A loop is the same update loopThreshold times in a row, with pauses of at most maxLoopPause.
const loopThreshold, maxLoopPause = 4, 5 * meta.Second / 2

// repetition is a session's latest refused update of a component.
type repetition struct {
	hash  uint64
	times int
	at    int64
}

// countRejected notes a refused entry, and returns how often in a row the client has sent it. It returns 0 for an
// entry that cannot be part of a loop.
func (v *View) countRejected(p *wire.ComponentPatch) int {
	entity, _ := patch.EntityOf(string(p.Key))
	follows := func(link rules.FieldRef) bool { return v.room.doc.Live([]byte(entity+link.Suffix)) != nil }
	if p.Exists != wire.Updates || !slices.ContainsFunc(v.room.follows(), follows) {
		return 0
	}
	now := repetition{times: 1, at: v.room.Now}
	for _, f := range p.Fields {
		if c := f.Value[0]; c != '-' && (c < '0' || c > '9') && !patch.IsVersion(f) {
			return 0
		}
		now.hash += patch.Hash(f.Name, f.Value)
	}
	key := patch.Hash(p.Key, nil)
	if last := v.rejected[key]; last.hash == now.hash && now.at-last.at <= maxLoopPause {
		now.times = last.times + 1
	}
	if v.rejected == nil || len(v.rejected) >= maxTracked {
		v.rejected = map[uint64]repetition{}
	}
	v.rejected[key] = now
	return now.times
}

// dropLoops removes the entries of a loop from a reader's patch, so that they are not corrected.
func (v *View) dropLoops(w *patch.Write) {
	if v.room.follows() != nil && len(w.Document.Patches) > 0 {
		patch.Omit(&w.Document, func(p wire.ComponentPatch) bool { return v.Loops(&p) })
	}
}
