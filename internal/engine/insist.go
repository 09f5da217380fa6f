package engine

import (
	"slices"

	"github.com/weftsync/weft/internal/rules"
	"github.com/weftsync/weft/room/protocol"
)

// An editor computes some numbers of an arrow again whenever they change, as by a correction. If it may not
// write them and the room's are out of date, that goes on for ever. So the room gives in: the page keeps its
// numbers, which are right for what it shows. People repeat themselves too, but more slowly, or with points.

// A page insists if it sends the same update that often, with at most that long a pause.
const insistsAfter, insistsWithin = 4, 5 * clockSecond / 2

// repetition is a session's latest refused update of a component.
type repetition struct {
	hash  uint64
	times int
	at    int64
}

// insists notes a refused entry, and reports whether it is to go uncorrected.
func (s *State) insists(w *write, p *protocol.ComponentPatch) bool {
	entity, _ := entityOf(string(p.Key))
	follows := func(spot rules.Spot) bool { return s.doc.liveComponent([]byte(entity+spot.Suffix)) != nil }
	if p.Exists != protocol.Updates || !slices.ContainsFunc(w.limits.follows(), follows) {
		return false
	}
	now := repetition{times: 1, at: w.now}
	for _, f := range p.Fields {
		if c := f.Value[0]; c != '-' && (c < '0' || c > '9') && !isVersion(f) {
			return false
		}
		now.hash += hashOf(f.Name, f.Value)
	}
	x, key := w.by, hashOf(p.Key, nil)
	if last := x.repeated[key]; last.hash == now.hash && now.at-last.at <= insistsWithin {
		now.times = last.times + 1
	}
	if x.repeated == nil || len(x.repeated) >= maxTold {
		x.repeated = map[uint64]repetition{}
	}
	x.repeated[key] = now
	return now.times >= insistsAfter
}

// dropInsisted takes those entries out of a reader's patch.
func (s *State) dropInsisted(w *write) {
	if w.limits.follows() != nil && len(w.Document.Patches) > 0 {
		omit(&w.Document, func(p protocol.ComponentPatch) bool { return s.insists(w, &p) })
	}
}
