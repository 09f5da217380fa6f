package call

import (
	"bytes"
	"encoding/json"
	"math"
	"time"
)

// year10000 is the first second that RFC 3339, and therefore JSON, cannot represent.
var year10000 = time.Date(10000, 1, 1, 0, 0, 0, 0, time.UTC)

// UnixSeconds parses a JSON number as a Unix time between 0 and the year 10000, with microsecond
// precision.
func UnixSeconds(raw json.RawMessage) (time.Time, bool) {
	var s *float64
	if json.Unmarshal(raw, &s) != nil || s == nil || *s < 0 || *s >= float64(year10000.Unix()) {
		return time.Time{}, false
	}
	whole, frac := math.Modf(*s)
	return time.Unix(int64(whole), int64(frac*1e6)*1e3), true
}

// NotNull returns raw, or nil if it is absent or null.
func NotNull(raw json.RawMessage) json.RawMessage {
	if len(raw) == 0 || bytes.Equal(raw, []byte("null")) {
		return nil
	}
	return raw
}
