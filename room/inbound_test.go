package room

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"time"
)

// Clients that keep reconnecting with the same error do not flood the log.
func TestClientErrorLogIsRateLimited(t *testing.T) {
	var log bytes.Buffer
	managed(t, Config{Logger: slog.New(slog.NewTextHandler(&log, nil))}, func(t *testing.T, m *Manager) {
		for range 1000 {
			s, socket := connect(t, m, "r", "c", ReadOnly)
			receive(s, "null")
			if len(socket.closed()) == 0 {
				t.Fatal("the client that sent null was not closed")
			}
		}
		if n := strings.Count(log.String(), "is malformed"); n == 0 || n > 10 {
			t.Errorf("a thousand client errors logged %d lines", n)
		}
		time.Sleep(time.Minute)
		log.Reset()
		s, _ := connect(t, m, "r", "c", ReadOnly)
		receive(s, "null")
		if !strings.Contains(log.String(), "count=1001") {
			t.Errorf("the log does not say how many there were: %s", &log)
		}
	})
}
