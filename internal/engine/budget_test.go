package engine

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weftsync/weft/internal/engine/enginetest"
	"github.com/weftsync/weft/internal/engine/output"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/testutil/race"
)

// Each message is short, and names much stored content. Its writer reconnects after every message.
func TestShortEntriesDoNotCauseLargeBroadcasts(t *testing.T) {
	race.Skip(t)
	const delta = `{"__buf":1,"len":3000,"runs":[]}`
	text := `{"_exists":true,"text":"` + strings.Repeat("x", 60_000) + `"}`
	object := `{` + times(3000, func(i int) string { return fmt.Sprintf(`"%d":0.123456789`, i) }) + `}`
	ten := func(entry string) string { return `{` + times(10, each(entry)) + `}` }
	arrows := `{"a/b":{"_exists":true},` + times(3000, each(`"arrow#/arrow":{"_exists":true,"to":"a"}`)) + `}`
	for name, c := range map[string]struct {
		stored  string
		patches []string
		refused string // by the writer's node
	}{
		"a singleton's deletion": {stored: ten(`"SINGLETON/#":` + text), patches: []string{ten(`"SINGLETON/#":{"_exists":false}`)}},
		"a new version": {
			stored:  ten(`"e#/b":` + text),
			patches: []string{ten(`"e#/b":{"_exists":true,"_version":"a"}`), ten(`"e#/b":{"_exists":true,"_version":"b"}`)},
		},
		"a refused field": {
			stored:  ten(`"e#/b":` + text),
			patches: []string{ten(`"e#/b":{"_exists":true}`)},
			refused: ten(`"e#/b":{` + string(rules.OnlyFields.Name) + `:0,"text":0}`),
		},
		"deltas on an object": {
			stored:  `{"a/b":{"_exists":true,"list":` + object + `}}`,
			patches: []string{times(100, each(`{"a/b":{"_exists":true,"list":`+delta+`}},{"a/b":{"_exists":false}}`))},
		},
		"links that come back": {stored: arrows, patches: []string{`{"a/b":{"_exists":false}}`, `{"a/b":{"_exists":true}}`}},
		"links that dangle":    {stored: arrows, patches: []string{`{"a/b":{"_exists":false}}`}},
	} {
		t.Run(name, func(t *testing.T) {
			s := classroom(t)
			s.edits("ada", c.stored)
			allowed := output.Reserve
			for i := range 30 {
				s.reconnectAs("ada", "teacher", s.state.doc.Timestamp(), ``)
				message := patchMessage("documentPatches", c.patches[i%len(c.patches)])
				m := enginetest.Message(t, message)
				m.Correct = *enginetest.Patches(t, c.refused)
				const reconnect = 100
				allowed += maxAmplification * (reconnect + len(message))
				for _, e := range s.state.Apply(Event{Kind: Received, Session: "ada", Message: m, Limits: &s.limits}) {
					if e.To != "ada" {
						allowed -= e.Frame.Len()
					}
				}
				if allowed < 0 {
					t.Fatalf("after message %d, another client has got %d bytes too many", i+1, -allowed)
				}
			}
		})
	}
}

func TestOnlyItsWriterGetsALargeSingletonBack(t *testing.T) {
	s := newScenario(t, `{"SINGLETON/s":{"_exists":true,"text":"`+strings.Repeat("x", 20_000)+`"}}`)
	s.reconnect("ada", 1, ``)
	s.edits("ada", `{"SINGLETON/s":{"_exists":false}}`)
	s.wantSent("", `[{}]`)
	s.wantSent("ada", `{"SINGLETON/s":{"_exists":true,"text":"xx`)
}
