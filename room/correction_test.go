package room

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
)

// The published client ignores the correction that comes with the answer to its reconnect.
func TestCorrectionOfOfflineEditsIsRepeated(t *testing.T) {
	const truth, cursor = `{"k":{"_exists":true,"x":1}}`, `"ephemeralPatches":[{"c":{"_exists":true}}]`
	for name, next := range map[string]string{"a cursor move": cursor, "the same edit": `"documentPatches":[{"k":{"x":2}}]`} {
		t.Run(name, func(t *testing.T) {
			managed(t, Config{}, func(t *testing.T, m *Manager) {
				writer, _ := connect(t, m, "r", "writer", ReadWrite)
				receive(writer, `{"type":"patch","messageId":"m","documentPatches":[`+truth+`]}`)
				reader, socket := connect(t, m, "r", "reader", ReadOnly)
				receive(reader, `{"type":"reconnect","protocolVersion":2,"lastTimestamp":0,"documentPatches":[{"k":{"x":2}}]}`)
				corrections := 0
				socket.onSend = func(text string) { corrections += strings.Count(text, truth) }
				receive(reader, `{"type":"patch","messageId":"a",`+next+`} `)
				receive(reader, `{"type":"patch","messageId":"b",`+cursor+`}`)
				if corrections != 1 {
					t.Errorf("%d corrections, want 1", corrections)
				}
			})
		})
	}
}

// A reader's page may start with any number of components, and ends up showing the room's.
func TestLargeInitialStateIsCorrected(t *testing.T) {
	for name, c := range map[string]struct{ components, keyLen, textLen int }{
		"more keys than are owed":    {500, 10, 1},
		"longer than is parsed":      {1500, 10, 720},
		"more keys than are skimmed": {1500, 720, 1},
	} {
		key := func(i int) string { return fmt.Sprintf(`"%0*d/text"`, c.keyLen, i) }
		var entries []string
		for i := range c.components {
			entries = append(entries, fmt.Sprintf(`%s:{"_exists":true,"t":%q}`, key(i), strings.Repeat("x", c.textLen)))
		}
		state := `"documentPatches":[{` + strings.Join(entries, ",") + `}]`
		actual := key(c.components-1) + `:{"_exists":true,"t":"new"}`
		offline := `{"type":"reconnect","protocolVersion":2,"lastTimestamp":1,` + state + `}`
		for how, story := range map[string][2]string{
			"as a patch":             {reconnectAt(0), patchWith(state)},
			"offline, then again":    {offline, patchWith(state)},
			"offline, then a cursor": {offline, patchWith(selected)},
		} {
			t.Run(name+"/"+how, func(t *testing.T) {
				managed(t, Config{}, func(t *testing.T, m *Manager) {
					writer, _ := connect(t, m, "r", "writer", ReadWrite)
					receive(writer, patchWith(`"documentPatches":[{`+actual+`}]`))
					reader, socket := connect(t, m, "r", "reader", ReadOnly)
					receive(reader, story[0])
					synctest.Wait()
					socket.take()
					receive(reader, story[1])
					synctest.Wait()
					got := strings.Join(socket.take(), "\n")
					if !strings.HasPrefix(got, ack("1")) || strings.Count(got, actual) != 1 || len(socket.closed()) > 0 {
						t.Errorf("received %.200s, closed with %v", got, socket.closed())
					}
				})
			})
		}
	}
}
