// Package shorttext writes errors, durations and sizes briefly, for logs, health checks and terminals, and reads such durations.
package shorttext

import (
	"bytes"
	"fmt"
	"strings"
	"time"
)

// Truncate truncates s to n bytes, adding an ellipsis if it was longer.
func Truncate(s string, n int) string {
	if len(s) > n {
		return strings.ToValidUTF8(s[:n], "") + "…"
	}
	return s
}

// MaxError is how much of an error [OneLine] keeps, in bytes.
const MaxError = 300

// OneLine returns an error on one line, without repeated lines and within [MaxError].
func OneLine(err error) string {
	var text []byte
	seen := map[string]bool{"": true}
	for line := range strings.Lines(err.Error()) {
		line = strings.TrimSpace(line)
		if seen[line] {
			continue
		}
		seen[line] = true
		if bytes.HasSuffix(text, []byte(":")) {
			text = append(text, ' ')
		} else if len(text) > 0 {
			text = append(text, "; "...)
		}
		text = append(text, line...)
	}
	return Elide(string(text), MaxError)
}

// Elide keeps n bytes of an error's text, and puts an ellipsis for the middle. A wrapped error begins with what has
// failed, and ends with the reason.
func Elide(s string, n int) string {
	if len(s) <= n {
		return s
	}
	head := n * 2 / 5
	return Truncate(s, head) + strings.ToValidUTF8(s[len(s)-(n-head):], "")
}

// Duration writes 1m rather than 1m0s.
func Duration(d time.Duration) string {
	if d > year && d%year == 0 {
		return fmt.Sprintf("%dy", d/year)
	}
	s := d.String()
	if strings.HasSuffix(s, "m0s") {
		s = strings.TrimSuffix(s, "0s")
	}
	if strings.HasSuffix(s, "h0m") {
		s = strings.TrimSuffix(s, "0m")
	}
	return s
}

// Bytes writes a size with its unit and at most four digits, or exactly if it is below 1 KiB.
func Bytes(size int64) string {
	switch n := float64(size); {
	case n >= 1<<30:
		return fmt.Sprintf("%.4g GiB", n/(1<<30))
	case n >= 1<<20:
		return fmt.Sprintf("%.4g MiB", n/(1<<20))
	case n >= 1<<10:
		return fmt.Sprintf("%.4g KiB", n/(1<<10))
	}
	return fmt.Sprintf("%d bytes", size)
}
