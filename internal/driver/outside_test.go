package driver

import (
	"context"
	"encoding/json"
	"strings"
	"testing"

	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/wire"
)

type permittedSession struct {
	countingSession
	permission engine.Permission
}

func (s *permittedSession) Info() (info engine.SessionInfo, _ error) {
	info.Permission = s.permission
	return info, nil
}

// forwarded returns a session's message as the room's owner reads it.
func forwarded(t *testing.T, c InboundConfig, p engine.Permission, text string) *wire.Message {
	t.Helper()
	sent := []byte(text)
	m, err := wire.NewParser(c.Limits).Parse(NewInbound(t.Context(), withCPU(c)).Receive(&permittedSession{permission: p}, new(Intake), sent))
	if err != nil || m.Kind == wire.Ignored || string(sent) != text {
		t.Fatalf("%.200s was dropped or modified: %v", text, err)
	}
	return m
}

func TestInternalMembersOfASessionAreIgnored(t *testing.T) {
	const presence = `[{"weft:tell":{"weft:only":"\u0077"}}]`
	for _, members := range []string{
		`"weft:tell":[{"e/c":{"weft:only":0,"f":0}}]`,
		`"weft:tellAll" : true`,
		`"\u0077eft:tell":[{"e/c":{}}], "weft\u003AtellAll":true`,
		`"weft:tell":[],"\ud800":{"a":1,"a":2},"weft:tell":[{"e/c":{}}]`,
		`"weft:tell":7`,
	} {
		for _, rest := range []string{`"patch"`, `"reconnect","protocolVersion":2`, `"patch","pad":"` + strings.Repeat("x", wire.LongestParsed) + `"`} {
			for _, p := range []engine.Permission{engine.ReadWrite, engine.ReadOnly} {
				m := forwarded(t, InboundConfig{}, p, ` {`+members+`,"ephemeralPatches":`+presence+`,"type":`+rest+`}`)
				if m.Correct.Raw != nil || m.CorrectAll || string(m.Presence.Raw) != presence {
					t.Errorf("%s in %.20s, %s: the owner reads %s, %v and %s", members, rest, p, m.Correct.Raw, m.CorrectAll, m.Presence.Raw)
				}
			}
		}
	}
}

func TestFieldOfASessionIsNoInternalMark(t *testing.T) {
	c := InboundConfig{FilterPatch: func(context.Context, engine.SessionInfo, json.RawMessage) (json.RawMessage, error) {
		return []byte(`[{"e/c":{"_exists":true}}]`), nil
	}}
	for _, p := range []engine.Permission{engine.ReadWrite, engine.ReadOnly} {
		m := forwarded(t, c, p, `{"type":"patch","documentPatches":[{"e/c":{"weft\u003aonly":0,"f":0}}]}`)
		if !strings.HasPrefix(string(m.Correct.Raw), `[{"e/c":{"f":0}}`) {
			t.Errorf("%s: the owner is asked for %s", p, m.Correct.Raw)
		}
	}
}

func TestBackendsPatchesBringNoInternalMember(t *testing.T) {
	if _, err := request.NewWrite(request.Write{Patches: []byte(`[{"e/c":{}}],"weft:tell":[{"e/c":{}}]`)}, wire.Limits{}); err == nil {
		t.Error("the write is accepted")
	}
}

func withCPU(c InboundConfig) InboundConfig {
	c.CPU = flow.NewCPU(1)
	return c
}
