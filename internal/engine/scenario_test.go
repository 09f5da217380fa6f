package engine

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/enginetest"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/output"
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/wire"
)

// scenario drives a State one step at a time. After every step the state goes through a checkpoint, if handsOver is
// set.
type scenario struct {
	*testing.T
	state     *State
	now       int64
	sent      []string
	handsOver bool
	limits    Limits
}

// newScenario starts a scenario in a room whose first change is patch.
func newScenario(t *testing.T, entries string) *scenario {
	s := &scenario{T: t, state: NewState(nil, Limits{}), now: 1e14, limits: Limits{}.WithDefaults()}
	s.request(&request.Request{Kind: request.AskCreate})
	s.write(entries)
	return s
}

func (s *scenario) apply(e Event) (a *request.Answer) {
	s.now += 10
	e.Now, e.Limits, s.sent = s.now, &s.limits, nil
	for _, effect := range s.state.Apply(e) {
		if effect.Answer != nil {
			a = effect.Answer
		} else {
			s.sent = append(s.sent, effectsOf([]output.Effect{effect})...)
		}
	}
	if s.handsOver {
		snapshot, err := document.ParseSnapshot([]byte(enginetest.JSON(s, s.state.doc.Snapshot())))
		if err != nil {
			s.Fatal(err)
		}
		s.state = RestoreState(snapshot, s.state.Checkpoint(), Limits{})
	}
	return a
}

func (s *scenario) request(r *request.Request) *request.Answer {
	s.Helper()
	a := s.apply(Event{Kind: Asked, Request: r})
	if a.Err() != nil {
		s.Fatal(a.Err())
	}
	return a
}

func (s *scenario) write(patches string) {
	s.Helper()
	s.request(&request.Request{Kind: request.AskWrite, Text: []byte("[" + patches + "]")})
}

func (s *scenario) restore(state string) {
	s.Helper()
	s.request(&request.Request{Kind: request.AskRestore, Text: []byte(`{"timestamp":0,"state":` + state + `}`)})
}

// crash makes the room skip the timestamps that it may have lost.
func (s *scenario) crash() {
	s.now += 10 * meta.Second
	s.state.Forget(s.now)
}

func (s *scenario) send(page, format string, args ...any) {
	s.Helper()
	m, err := wire.NewParser(wire.Limits{}).Parse(fmt.Appendf(nil, format, args...))
	if err != nil {
		s.Fatal(err)
	}
	s.apply(Event{Kind: Received, Session: page, Message: m})
}

// reconnect connects a page that has seen last, with its offline edits.
func (s *scenario) reconnect(page string, last int64, offline string) {
	s.Helper()
	s.apply(Event{Kind: Join, Session: page, Client: page, Grant: Grant{Permission: ReadWrite}})
	s.send(page, `{"type":"reconnect","protocolVersion":2,"lastTimestamp":%d,"documentPatches":[%s]}`, last, offline)
}

func (s *scenario) edits(page, entries string) {
	s.Helper()
	s.send(page, `{"type":"patch","messageId":"%s-1","documentPatches":[%s]}`, page, entries)
}

func (s *scenario) answers(page, entries string) {
	s.Helper()
	s.send(page, `{"type":"patch","messageId":"%s-resync-12","documentPatches":[%s]}`, page, entries)
}

// wantSent checks that the last step sent text to a page, or to all if to is empty.
func (s *scenario) wantSent(to, text string) {
	s.Helper()
	for _, effect := range s.sent {
		if strings.HasPrefix(effect, to+"|") && strings.Contains(effect, text) {
			return
		}
	}
	s.Errorf("%q was not sent %s, but:\n%s", to, text, strings.Join(s.sent, "\n"))
}

func (s *scenario) wantNotSent(text string) {
	s.Helper()
	if all := strings.Join(s.sent, "\n"); strings.Contains(all, text) {
		s.Errorf("%s was sent:\n%s", text, all)
	}
}

// wantState checks the live components, without their _exists.
func (s *scenario) wantState(state string) {
	s.Helper()
	var got, want map[string]map[string]any
	text := document.WrapLive(s.state.doc.Snapshot(), "", "")
	if json.Unmarshal(text, &got) != nil || json.Unmarshal([]byte(state), &want) != nil {
		s.Fatal("not JSON")
	}
	for _, c := range got {
		delete(c, "_exists")
	}
	if !reflect.DeepEqual(got, want) {
		s.Errorf("the room has %s, want %s", text, state)
	}
}

func parseSnapshot(t testing.TB, text string) *document.Snapshot {
	t.Helper()
	s, err := document.ParseSnapshot([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// edit commits a list of patches.
func edit(t testing.TB, d *document.Document, patches string) {
	d.Commit(&document.Edit{Patches: enginetest.Patches(t, patches[1:len(patches)-1])})
}

// recount checks a document's running totals and its indexes against its components.
func recount(t testing.TB, d *document.Document) {
	t.Helper()
	all := slices.Collect(d.Components().All())
	for _, c := range all {
		part := document.NewPart(c.Key)
		for f := range c.Fields() {
			if part.AddToPart(f); d.Value(c, []byte(f.Name)) != f.Value || f.Value.Len() != len(f.Value.AppendJSON(nil)) {
				t.Fatalf("%s %s has the wrong index or length", c.Key, f.Name)
			}
		}
		if d.Lookup([]byte(c.Key)) != c || part.TextSize() != c.TextSize() {
			t.Fatalf("%s has the wrong index or size", c.Key)
		}
	}
	if s := document.SnapshotOf(all); s.Len() != d.Len() || s.Size() != d.Size() || document.MemoryOf(s) != d.Memory() {
		t.Fatalf("%d keys, %d and %d bytes; counted %d, %d and %d", d.Len(), d.Size(), d.Memory(), s.Len(), s.Size(), document.MemoryOf(s))
	}
}
