package history

import (
	"fmt"
	"time"

	"github.com/weftsync/weft/internal/engine/meta"
)

// Moment names a state of a room: the one after the last change up to a timestamp or a time, or a named
// version. The zero Moment is the present, or the beginning where a span begins.
type Moment struct {
	// Version is the id of a version, or its name. Of several with that name, it is the last one saved.
	Version string

	unit  unit
	value int64
}

type unit int

const (
	timestamps unit = iota + 1
	times           // [meta.Clock] values
)

// Timestamp returns the moment at which a room had a timestamp.
func Timestamp(n int64) Moment { return Moment{unit: timestamps, value: n} }

// Time returns the moment at a time.
func Time(t time.Time) Moment { return Moment{unit: times, value: meta.Clock(t)} }

// IsZero reports whether m is the zero Moment.
func (m Moment) IsZero() bool { return m == Moment{} }

func (m Moment) isTime() bool { return m.unit == times }

// Before reports whether m is a timestamp or a time that is earlier than p.
func (m Moment) Before(p Point) bool {
	return m.unit == timestamps && m.value < p.Timestamp || m.unit == times && m.value < meta.Clock(p.Time)
}

// After reports whether m is a timestamp or a time that is later than p.
func (m Moment) After(p Point) bool {
	return m.unit == timestamps && m.value > p.Timestamp || m.unit == times && m.value > meta.Clock(p.Time)
}

// after reports whether both moments have the same unit, and m is the later one.
func (m Moment) after(other Moment) bool { return m.unit == other.unit && m.value > other.value }

// Point is a state of a room: its timestamp, and the time of the change that led to it.
type Point struct {
	Timestamp int64
	Time      time.Time
}

// PointAt returns the point with a timestamp and a meta.Clock value.
func PointAt(timestamp, clock int64) Point { return Point{timestamp, meta.FromClock(clock).UTC()} }

// GoneError means that a moment is older than what is kept.
type GoneError struct{ Oldest Point }

func (e *GoneError) Error() string {
	return fmt.Sprintf("the room's history does not go back that far; its oldest moment is timestamp %d, at %s",
		e.Oldest.Timestamp, e.Oldest.Time.UTC().Format(time.RFC3339Nano))
}

// Span selects the changes between two moments, both included. A version stands for its timestamp.
type Span struct{ From, To Moment }

// Has reports whether a change is in the span, which must not name versions.
func (s Span) Has(c *Change) bool {
	p := PointAt(c.Timestamp, c.Time)
	return s.Overlaps(p, p)
}

// Overlaps reports whether the span, which must not name versions, has anything from first to last.
func (s Span) Overlaps(first, last Point) bool { return !s.From.After(last) && !s.To.Before(first) }
