package room

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// Short messages still get CPU time, however many long ones are waiting to be parsed.
func TestLongMessagesTakeTurns(t *testing.T) {
	managed(t, Config{}, func(t *testing.T, m *Manager) {
		s, socket := connect(t, m, "r", "c", ReadWrite)
		socket.take()
		for range cap(m.inbound.parsing) {
			m.inbound.parsing <- struct{}{}
		}
		m.tasks.Go(func() {
			long, _ := connect(t, m, "other", "c", ReadWrite)
			receive(long, fmt.Sprintf(`{"type":"patch","messageId":"m","documentPatches":[{"k":{"_exists":true,"t":%q}}]}`, strings.Repeat("x", 20<<10)))
		})
		synctest.Wait()
		receive(s, `{"type":"patch","messageId":"m","documentPatches":[{"k":{"_exists":true}}]}`)
		wantSent(t, socket, ack("1"))
		if r := existing(t, m, "other"); r.Snapshot().Timestamp() != 0 {
			t.Error("a message of 20 KiB did not wait for its turn")
		}
		for range cap(m.inbound.parsing) {
			<-m.inbound.parsing
		}
		synctest.Wait()
		if r := existing(t, m, "other"); r.Snapshot().Timestamp() != 1 {
			t.Error("its turn never came")
		}
	})
}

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
