package room

import (
	"bytes"
	"context"
	"encoding/json"
	"log/slog"
	"strings"
	"testing"

	"github.com/weftsync/weft/internal/engine/rules"
)

// joinAsModule returns a function that sends an edit as the browser module does, and returns the room's answer.
func joinAsModule(t *testing.T, m *Manager, p Permission) (edit func(id, members string) string) {
	t.Helper()
	s, socket := connect(t, m, "r", "page", p)
	receive(s, `{"type":"reconnect","protocolVersion":2,"lastTimestamp":0,"weft":1}`)
	return func(id, members string) string {
		socket.take()
		receive(s, `{"type":"patch","messageId":"`+id+`",`+members+`}`)
		return strings.Join(socket.take(), "\n")
	}
}

const createNote = `"documentPatches":[{"a/note":{"_exists":true,"text":"Plan"}}]`

func TestStaleEditIsOnlyCounted(t *testing.T) {
	var log logs
	c := Config{Logger: slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug}))}
	managed(t, c, func(t *testing.T, m *Manager) {
		edit := joinAsModule(t, m, ReadWrite)
		edit("tab.1", createNote)
		before := log.String()
		got := edit("tab.2", `"documentPatches":[{"a/note":{"text":"Mine"}}],"expect":{"a/note":{"text":"Other"}}`)
		if want := `{"type":"ack","messageId":"tab.2","timestamp":1,"applied":[],"stale":["a/note"],"receipt":1}`; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
		edit("tab.2", `"documentPatches":[{"a/note":{"text":"Mine"}}],"expect":{"a/note":{"text":"Plan"}}`)
		if s := m.Stats(); s.StaleEdits != 1 || s.Violations != 0 {
			t.Errorf("%d stale edits and %d violations", s.StaleEdits, s.Violations)
		}
		if after := log.String(); after != before {
			t.Errorf("logged %s", after[len(before):])
		}
	})
}

func TestConditionsSurviveFilterAndRules(t *testing.T) {
	filter := func(_ context.Context, _ SessionInfo, patches json.RawMessage) (json.RawMessage, error) {
		return bytes.ReplaceAll(patches, []byte("rude"), []byte("kind")), nil
	}
	urls := rules.New(rules.Config{URLs: []rules.Field{{Component: "note", Name: "url"}}})
	for _, fields := range []string{`"text":"rude"`, `"text":"kind","url":"javascript:x"`, `"text":"rude","url":"javascript:x"`} {
		managed(t, Config{FilterPatch: filter, Rules: urls}, func(t *testing.T, m *Manager) {
			edit, patches := joinAsModule(t, m, ReadWrite), `"documentPatches":[{"a/note":{`+fields+`}}],`
			edit("tab.1", createNote)
			for _, condition := range []string{`"expect":{"a/note":{"text":"Other"}}`, `"after":"tab.2"`, `"first":1`} {
				if got := edit("tab.3", patches+condition); !strings.Contains(got, `"timestamp":1,"applied":[],"stale":`) || strings.Contains(got, "refused") {
					t.Errorf("%s with %s: %s", fields, condition, got)
				}
			}
			got := edit("tab.3", patches+`"expect":{"a/note":{"text":"Plan"}},"after":"tab.1","first":2`)
			if !strings.Contains(got, `"timestamp":2,"applied":[{"a/note":{"text":"kind"}}]`) {
				t.Errorf("%s with conditions that hold: %s", fields, got)
			}
		})
	}
}

// If the socket closed instead, the page would send the edit again on every new one.
func TestLongConditionalEditOfAReaderIsRefused(t *testing.T) {
	managed(t, Config{}, func(t *testing.T, m *Manager) {
		got := joinAsModule(t, m, ReadOnly)("tab.1", createNote+`,"expect":{"a/note":{"text":"`+strings.Repeat("x", 1<<20)+`"}}`)
		if !strings.Contains(got, `"refused":[{"key":"a/note","rule":"readonly"`) {
			t.Errorf("got %q", got)
		}
	})
}
