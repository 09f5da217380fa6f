package engine

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/enginetest"
	"github.com/weftsync/weft/internal/engine/output"
	"github.com/weftsync/weft/internal/testutil/race"
	"github.com/weftsync/weft/internal/wire"
)

// replayableEvent is an event that can be applied more than once: its message is reparsed each time.
type replayableEvent struct {
	Event
	text string
}

var testLimits = Limits{Limits: wire.Limits{MaxBufferLength: 400}}

// event returns h's event with its parsed message. It returns false for messages that never reach a
// State.
func (h replayableEvent) event(p *wire.Parser) (Event, bool) {
	if h.Kind != Received {
		return h.Event, true
	}
	m, err := p.Parse([]byte(h.text))
	if err != nil || m.Kind == wire.Ignored || m.Kind == wire.AuthRefresh {
		return Event{}, false
	}
	e := h.Event
	e.Message = m
	return e, true
}

// nextEvent generates the next event.
func nextEvent(d *enginetest.Dice) replayableEvent {
	session := fmt.Sprint("s", d.Roll(5))
	permission := enginetest.Pick(d, ReadWrite, ReadWrite, ReadOnly)
	switch kind := d.Roll(24); {
	case kind < 4:
		client := enginetest.Pick(d, "alice", "bob", "c\"\n", "")
		return replayableEvent{Event: Event{Kind: Join, Session: session, Client: client, Grant: Grant{Permission: permission}}}
	case kind == 4:
		return replayableEvent{Event: Event{Kind: Leave, Session: session}}
	case kind == 5:
		grant := Grant{Permission: permission}
		if d.Roll(2) == 0 {
			grant.Metadata = json.RawMessage(`{"n":1}`)
		}
		return replayableEvent{Event: Event{Kind: Regrant, Session: session, Grant: grant}}
	case kind == 6: // arbitrary bytes
		return replayableEvent{Event{Kind: Received, Session: session}, string(d.Take(d.Roll(enginetest.Pick(d, 2, 16, 256))))}
	case kind == 7: // a slightly corrupted message
		text := []byte(d.Message())
		for range d.Roll(3) {
			text[(d.Roll(256)*256+d.Roll(256))%len(text)] = byte(d.Roll(256))
		}
		return replayableEvent{Event{Kind: Received, Session: session}, string(text)}
	default:
		return replayableEvent{Event{Kind: Received, Session: session}, d.Message()}
	}
}

// plain reports whether the model's JSON library parses text the same way as JavaScript and the
// engine. It preserves neither lone surrogates nor invalid UTF-8.
func plain(text string) bool {
	return utf8.ValidString(text) && !surrogate.MatchString(pair.ReplaceAllString(text, ""))
}

var (
	pair      = regexp.MustCompile(`(?i)\\ud[89ab][0-9a-f]{2}\\ud[c-f][0-9a-f]{2}`)
	surrogate = regexp.MustCompile(`(?i)\\ud[89a-f]`)
)

// effectsOf returns effects as text, so they can be compared and decoded after the next Apply.
func effectsOf(effects []output.Effect) (list []string) {
	for _, e := range effects {
		switch {
		case e.Close != nil:
			list = append(list, fmt.Sprintf("%s|%s|close %d %s", e.To, e.Except, e.Close.Code, e.Close.Reason))
		case e.Diff != nil:
			if f := e.Diff.Frame(); !f.IsZero() {
				list = append(list, fmt.Sprintf("%s|%s|%s", e.To, e.Except, f.Text()))
			}
		default:
			list = append(list, fmt.Sprintf("%s|%s|%s", e.To, e.Except, e.Frame.Text()))
		}
	}
	return list
}

// play runs the events from d against a State and the model, then replays the log on further
// States. The model drops out at the first text it cannot handle, unless plainOnly skips such
// texts. play returns how many events the model saw.
func play(t testing.TB, d *enginetest.Dice, begin *document.Snapshot, plainOnly bool) (compared int) {
	parser := wire.NewParser(testLimits.Limits)
	state, m := NewState(begin, testLimits), newModel()
	if begin != nil {
		m.timestamp = begin.Timestamp()
		for key, data := range enginetest.Decode(t, []byte(enginetest.JSON(t, begin))).(object)["state"].(object) {
			m.state[key] = data.(object)
		}
		for key, of := range enginetest.Decode(t, []byte(enginetest.JSON(t, begin))).(object)["timestamps"].(object) {
			m.stamps[key] = map[string]int64{}
			for name, n := range of.(object) {
				m.stamps[key][name] = int64(float(n))
			}
		}
	}
	checkpointAt := d.Roll(100)
	var checkpoint *document.Snapshot
	var checkpointText string
	var logged int // events covered by the checkpoint, which excludes sessions
	var log []replayableEvent
	var effects [][]string
	for i := 0; !d.Over(); i++ {
		if i == checkpointAt {
			checkpoint, logged = state.doc.Snapshot(), len(log)
			checkpointText = enginetest.JSON(t, checkpoint)
		}
		h := nextEvent(d)
		e, ok := h.event(parser)
		if !ok || plainOnly && !plain(h.text) {
			continue
		}
		got := effectsOf(state.Apply(e))
		log, effects = append(log, h), append(effects, got)
		if m != nil && !plain(h.text) {
			m = nil
		}
		if m == nil {
			continue
		}
		m.out = nil
		compared++
		switch e.Kind {
		case Join:
			m.join(e.Session, e.Client, e.Grant.Permission)
		case Leave:
			m.leave(e.Session)
		case Regrant:
			m.regrant(e.Session, e.Grant.Permission)
		case Received:
			m.receive(e.Session, enginetest.Decode(t, []byte(h.text)).(object))
		}
		compareEffects(t, fmt.Sprintf("event %d %d %s %s", i, e.Kind, e.Session, h.text), got, m.out)
		if i%16 == 0 {
			enginetest.Compare(t, "snapshot after "+h.text, enginetest.Decode(t, []byte(enginetest.JSON(t, state.doc.Snapshot()))), any(m.snapshot()))
		}
	}
	final := enginetest.JSON(t, state.doc.Snapshot())
	if m != nil {
		enginetest.Compare(t, "the last snapshot", enginetest.Decode(t, []byte(final)), any(m.snapshot()))
	}
	recount(t, state.doc)

	replay := NewState(begin, testLimits)
	for i, h := range log {
		e, _ := h.event(parser)
		if got := effectsOf(replay.Apply(e)); strings.Join(got, "\n") != strings.Join(effects[i], "\n") {
			t.Fatalf("replay of event %d %s:\n got %q\nlive %q", i, h.text, got, effects[i])
		}
	}
	if got := enginetest.JSON(t, replay.doc.Snapshot()); got != final {
		t.Fatalf("replay ends in\n%s\nlive in\n%s", got, final)
	}
	if checkpoint == nil {
		return compared
	}
	if got := enginetest.JSON(t, checkpoint); got != checkpointText {
		t.Fatalf("a snapshot changed from\n%s\nto\n%s", checkpointText, got)
	}
	restored, err := document.ParseSnapshot([]byte(checkpointText))
	if err != nil {
		t.Fatalf("%v: %s", err, checkpointText)
	}
	for name, from := range map[string]*document.Snapshot{"the snapshot's text": restored, "the snapshot": checkpoint} {
		after := NewState(from, testLimits)
		for i, h := range log {
			if e, _ := h.event(parser); i >= logged || e.Kind != Received {
				after.Apply(e)
			}
		}
		enginetest.Compare(t, "the log after "+name, enginetest.Decode(t, []byte(enginetest.JSON(t, after.doc.Snapshot()))), enginetest.Decode(t, []byte(final)))
	}
	if got := enginetest.JSON(t, checkpoint); got != checkpointText {
		t.Fatalf("a snapshot changed when a document was made of it")
	}
	return compared
}

func compareEffects(t testing.TB, what string, got []string, want []decodedEffect) {
	t.Helper()
	var list []decodedEffect
	for _, text := range got {
		parts := strings.SplitN(text, "|", 3)
		list = append(list, decodedEffect{parts[0], parts[1], enginetest.Decode(t, []byte(parts[2]))})
	}
	enginetest.Compare(t, what, list, want)
}

func TestStateFollowsProtocol(t *testing.T) {
	race.Skip(t)
	compared, seeds := 0, 40
	if testing.Short() {
		seeds = 8
	}
	for seed := range uint64(seeds) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { compared += play(t, enginetest.Seeded(seed, 15_000), nil, seed%4 > 0) })
	}
	if compared < 100*seeds {
		t.Errorf("the model was asked only %d times", compared)
	}
}

// The same with a document that is loaded from a file and too large for inline diffs.
func TestStateOnALargeDocument(t *testing.T) {
	text := fmt.Sprintf(`{"timestamp":7,"state":{"a/B":{"_exists":true,"x":%q},"c/D":{"_exists":false},"old":{"_exists":true,"f1":1}},"timestamps":{"a/B":{"_exists":2,"x":7},"c/D":{"_exists":3,"x":3}}}`,
		strings.Repeat("x", output.Small))
	begin, err := document.ParseSnapshot([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	for seed := range uint64(8) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { play(t, enginetest.Seeded(seed, 500), begin, true) })
	}
	if got := enginetest.JSON(t, begin); got != text {
		t.Errorf("the initial document changed")
	}
}

func FuzzApply(f *testing.F) {
	for seed := range uint64(20) {
		f.Add(enginetest.Seeded(seed, 400).Take(400))
	}
	f.Add([]byte("\x00\x00\x00\x00\x00\x01\x00\x00\x06\x50{\"type\":\"patch\",\"documentPatches\":[{\"a\":{\"_exists\":true}}]}"))
	f.Fuzz(func(t *testing.T, b []byte) {
		if len(b) > 4096 {
			t.Skip()
		}
		play(t, enginetest.From(b), nil, false)
	})
}
