package engine

import (
	"math"
	"slices"
	"strconv"
	"time"
)

// Forgotten is a range of timestamps, strictly between After and Before, that a room may have
// issued and then lost, for example in a crash. The current room has issued none of them: the
// change that follows After gets Before. A client that reports one of them has therefore seen
// changes the room has lost, and agrees with the room only up to After.
type Forgotten struct{ After, Before int64 }

// maxForgotten is how many ranges a room keeps. Beyond that, two are merged; see joined.
const maxForgotten = 64

// Clock converts t to the form used by [Event]: units of 10 µs since 1970. A room that may have
// lost changes resumes its timestamps from this value, which is higher than any it can have issued.
// To reach it, the room would have had to apply 100,000 messages every second since 1970, or since
// it last resumed from a Clock value.
func Clock(t time.Time) int64 { return t.UnixMicro() / 10 }

// clockSecond is one second in [Clock] units.
const clockSecond = 100_000

// forget records that all timestamps between the current one and now may already have been issued.
func (d *Document) forget(now int64) { d.forgotten = forgetting(d.forgotten, d.timestamp, now) }

// Forget records that the room may have issued and lost timestamps, all of them lower than now, a
// [Clock] value.
func (s *State) Forget(now int64) { s.doc.forget(now) }

// Forget returns a copy of s which records that the room may have issued later timestamps, all of
// them lower than now, a [Clock] value.
func (s *Snapshot) Forget(now int64) *Snapshot {
	t := *s
	t.forgotten = forgetting(s.forgotten, s.timestamp, now)
	return &t
}

// resumeMargin is how far a room skips if the clock is behind it: more changes than can have been lost.
const resumeMargin = 60 * clockSecond

// Resume is [Snapshot.Forget] for a clock that may be behind those that the room has had.
func (s *Snapshot) Resume(now int64) *Snapshot {
	reached := s.timestamp
	for _, f := range s.forgotten {
		reached = max(reached, f.Before)
	}
	if now <= reached+1 {
		now = reached + resumeMargin
	}
	return s.Forget(now)
}

// forgetting returns list with the range from the room's current timestamp to now added.
func forgetting(list []Forgotten, timestamp, now int64) []Forgotten {
	if now <= timestamp+1 || now > maxTimestamp/2 {
		return list
	}
	list = slices.Clone(list) // a snapshot may share it
	if n := len(list); n > 0 && list[n-1].After == timestamp {
		list[n-1].Before = max(list[n-1].Before, now)
		return list
	}
	list = append(list, Forgotten{timestamp, now})
	if len(list) > maxForgotten {
		list = joined(list)
	}
	return list
}

// joined merges the two adjacent ranges with the smallest gap. Timestamps in the gap then count as
// forgotten, so a client that reconnects with one sends and receives more than necessary. Dropping
// a range instead would lose changes held only by the clients that have been offline longest.
func joined(list []Forgotten) []Forgotten {
	between := func(i int) int64 { return list[i+1].After - list[i].Before }
	least := 0
	for i := range len(list) - 2 { // never the last, which says what the next timestamp is
		if between(i) <= between(least) { // prefer the latest, in case a client keeps creating such ranges
			least = i
		}
	}
	list[least].Before = list[least+1].Before
	return slices.Delete(list, least+1, least+2)
}

// passes reports whether the next change skips timestamps.
func (d *Document) passes() bool {
	n := len(d.forgotten)
	return n > 0 && d.forgotten[n-1].After == d.timestamp
}

// next is the timestamp of the next change.
func (d *Document) next() int64 {
	if d.passes() {
		return d.forgotten[len(d.forgotten)-1].Before
	}
	return d.timestamp + 1
}

// count advances the timestamp for the next change.
func (d *Document) count() { d.timestamp = d.next() }

// mayHaveGiven reports whether a timestamp ahead of the document's could have been issued and
// forgotten, that is, whether a counter could have reached it by now.
func mayHaveGiven(timestamp float64, now int64) bool {
	return timestamp == math.Trunc(timestamp) && timestamp < float64(now)
}

// agrees returns how far a client that reports timestamp agrees with the document: up to timestamp
// itself, unless it is in a forgotten range.
func (d *Document) agrees(timestamp float64) (since float64, forgot bool) {
	for _, f := range d.forgotten {
		if timestamp > float64(f.After) && timestamp < float64(f.Before) {
			return float64(f.After), true
		}
	}
	return timestamp, false
}

// agree returns how far a reconnecting client agrees with the room, and whether
// it has also seen changes the room lacks. That is the case if its timestamp is in a forgotten range or
// ahead of the room. Recording a new forgotten range changes the room, so only a client with write
// permission can trigger it.
func (s *State) agree(w *write) (since float64, lost bool) {
	last := w.LastTimestamp
	ahead := last > float64(s.doc.timestamp) && mayHaveGiven(last, w.now)
	if ahead && !w.reads && last >= float64(s.doc.next()) {
		s.doc.forgetFor(w) // avoid reissuing these timestamps for other changes
	}
	if !w.reads && w.role == nil && (!w.limits.has(edition4) || s.doc.provesLoss(last)) {
		s.doc.believe(last, w.now)
	}
	since, lost = s.doc.agrees(last)
	if ahead && !lost {
		return float64(s.doc.timestamp), true
	}
	return since, lost
}

// Forgotten returns the ranges of timestamps that may have been issued and lost, in order. The
// caller must not modify the result.
func (s *Snapshot) Forgotten() []Forgotten { return s.forgotten }

// appendForgotten appends the "forgotten" member if there are any ranges. The published server
// ignores it.
func (s *Snapshot) appendForgotten(b []byte) []byte {
	if len(s.forgotten) == 0 {
		return b
	}
	b = append(b, `,"forgotten":[`...)
	for i, f := range s.forgotten {
		b = append(comma(b, i == 0), '[')
		b = strconv.AppendInt(b, f.After, 10)
		b = strconv.AppendInt(append(b, ','), f.Before, 10)
		b = append(b, ']')
	}
	return append(b, ']')
}

// FromClock converts a [Clock] value to a time.
func FromClock(c int64) time.Time { return time.UnixMicro(c * 10).UTC() }
