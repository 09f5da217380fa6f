package room

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestEditWaitsForAFolderWithoutBlockingItsSender(t *testing.T) {
	folder := t.TempDir()
	isLogged := func(text string) (found bool) {
		names, _ := filepath.Glob(filepath.Join(folder, "*"))
		for _, name := range names {
			data, _ := os.ReadFile(name)
			found = found || strings.Contains(string(data), text)
		}
		return found
	}
	managed(t, Config{Storage: newDatabase(), WAL: folder}, func(t *testing.T, m *Manager) {
		ada, adas := connect(t, m, "r", "ada", ReadWrite)
		_, bobs := connect(t, m, "r", "bob", ReadWrite)
		m.logPause = func() time.Duration { return 10 * time.Second }
		receive(ada, put)
		pass(time.Second)
		adas.take()
		bobs.take()
		adas.onSend = func(text string) {
			if text == ack("2") && !isLogged("second") {
				t.Error("the ack has come before the write")
			}
		}
		const head, from = `{"type":"patch","messageId":"m",`, `{"type":"patch","clientId":"ada",`
		const edit, cursor = `"documentPatches":[{"second":{"_exists":true}}]`, `"ephemeralPatches":[{"ada/C":{"_exists":true}}]}`

		began := time.Now()
		receive(ada, head+edit+"}")
		receive(ada, head+cursor)
		if waited := time.Since(began); waited != 0 { // the clock is virtual
			t.Errorf("the sender has waited for %v", waited)
		}
		pass(50 * time.Millisecond)
		wantSent(t, bobs) // a short wait keeps the order
		pass(200 * time.Millisecond)
		wantSent(t, bobs, from+cursor)
		wantSent(t, adas)

		pass(10 * time.Second)
		wantSent(t, adas, ack("2"), ack("2"))
		wantSent(t, bobs, from+edit+`,"timestamp":2}`)
	})
}
