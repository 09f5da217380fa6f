package meta

import "time"

// Clock converts t to the engine's time: units of 10 µs since 1970. A room that may have
// lost changes resumes its timestamps from this value, which is higher than any it can have issued.
// To reach it, the room would have had to apply 100,000 messages every second since 1970, or since
// it last resumed from a Clock value.
func Clock(t time.Time) int64 { return t.UnixMicro() / 10 }

// FromClock converts a [Clock] value to a time.
func FromClock(c int64) time.Time { return time.UnixMicro(c * 10).UTC() }

// Ticks converts a duration to [Clock] units.
func Ticks(d time.Duration) int64 { return int64(d / (10 * time.Microsecond)) }

// Second is one second in [Clock] units.
const Second = 100_000

// MaxTimestamp is JavaScript's largest safe integer.
const MaxTimestamp = 1<<53 - 1
