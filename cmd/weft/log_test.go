package main

import (
	"errors"
	"log/slog"
	"strings"
	"testing"
)

// Client-controlled values, such as the room id, must not flood the log.
func TestLogTruncatesLongValues(t *testing.T) {
	long := strings.Repeat("r", 55_000)
	for _, format := range []string{"text", "json"} {
		lines := newLogLines()
		log := newLogger(lines, "info", format)
		log.With("room", long).Warn("x", "error", errors.New("load "+long), slog.Group("g", "id", long), "count", 3)
		got := lines.String()
		if len(got) > 4*maxLogged || strings.Count(got, "…") != 3 || !strings.Contains(got, "count") || !strings.Contains(got, "load rrr") {
			t.Errorf("%s, %d bytes: %.300s", format, len(got), got)
		}
		log.Error("x", stackKey, long)
		if len(lines.String()) < len(long) {
			t.Error("the stack was truncated")
		}
	}
}
