package document

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/weftsync/weft/internal/engine/enginetest"
	"github.com/weftsync/weft/internal/engine/patch"
)

func TestParseSnapshotErrors(t *testing.T) {
	const secret = "secret"
	for text, problem := range map[string]string{
		``:                               "the text ends too early",
		` `:                              "the text ends too early",
		`null`:                           "the snapshot is not an object",
		`[]`:                             "the snapshot is not an object",
		`7`:                              "the snapshot is not an object",
		`"secret"`:                       "the snapshot is not an object",
		`secret`:                         "this is not JSON",
		`{}`:                             "there is no timestamp",
		`{"state":{}}`:                   "there is no timestamp",
		`{"timestamp":0`:                 "the text ends too early",
		`{"timestamp":0]`:                "this is not JSON",
		`{"timestamp":0,}`:               "this is not JSON",
		`{"timestamp":0}x`:               "this is not JSON",
		`{"timestamp":0}{}`:              "text after the snapshot",
		`{"timestamp":null}`:             "a timestamp is not a number",
		`{"timestamp":"1"}`:              "a timestamp is not a number",
		`{"timestamp":[1]}`:              "a timestamp is not a number",
		`{"timestamp":1.5}`:              "a timestamp is not a whole number",
		`{"timestamp":-1}`:               "a timestamp is not a whole number",
		`{"timestamp":1e300}`:            "a timestamp is not a whole number",
		`{"timestamp":1e999}`:            "a timestamp is not a whole number",
		`{"timestamp":9007199254740992}`: "a timestamp is not a whole number",
		`{"timestamp":0,"state":null}`:   "state is not an object",
		`{"timestamp":0,"state":[]}`:     "state is not an object",
		`{"timestamp":0,"state":{"secret":null}}`:                                      "a component is not an object",
		`{"timestamp":0,"state":{"secret":[]}}`:                                        "a component is not an object",
		`{"timestamp":0,"state":{"secret":{"secret":secret}}}`:                         "this is not JSON",
		`{"timestamp":0,"state":{"secret":{"secret":"secr`:                             "the text ends too early",
		`{"timestamp":0,"state":{"secret":{`:                                           "the text ends too early",
		`{"timestamp":0,"timestamps":7}`:                                               "timestamps is not an object",
		`{"timestamp":0,"timestamps":{"secret":7}}`:                                    "a component's timestamps is not an object",
		`{"timestamp":0,"timestamps":{"secret":{"secret":"secret"}}}`:                  "a timestamp is not a number",
		`{"timestamp":0,"timestamps":{"secret":{"secret":0.5}}}`:                       "a timestamp is not a whole number",
		`{"timestamp":0,"x":` + strings.Repeat("[", 20000):                             "this is not JSON",
		`{"timestamp":0,"state":{"secret":{"a":` + strings.Repeat("[", 20000) + `}}`:   "this is not JSON",
		`{"timestamp":0,"state":{"secret":{"a":1}},"timestamps":{"secret":{"a":1}}} ,`: "this is not JSON",
	} {
		s, err := ParseSnapshot([]byte(text))
		if s != nil || !errors.Is(err, ErrBadSnapshot) {
			t.Errorf("%.60s: %v, error %v", text, s, err)
			continue
		}
		if !strings.HasSuffix(err.Error(), ": "+problem) || strings.Contains(err.Error(), secret) {
			t.Errorf("%.60s: error %q, want …%s", text, err, problem)
		}
	}
}

func TestParseSnapshot(t *testing.T) {
	for text, want := range map[string]string{
		`{"timestamp":0}`:                           `{"timestamp":0,"state":{},"timestamps":{}}`,
		` { "more" : [ 1 ] , "timestamp" : 1e3 } `:  `{"timestamp":1000,"state":{},"timestamps":{}}`,
		`{"timestamp":2.0,"state":{"\u0061":{}}}`:   `{"timestamp":2,"state":{"a":{}},"timestamps":{}}`,
		`{"timestamp":-0}`:                          `{"timestamp":0,"state":{},"timestamps":{}}`,
		`{"timestamp":9007199254740991,"state":{}}`: `{"timestamp":9007199254740991,"state":{},"timestamps":{}}`,
		`{"timestamps":{"b":{"y":2,"x":1},"gone":{"_exists":3}},"state":{"a":{},"b":{"x":1.50,"_exists":true}},"timestamp":3}`:// whatever comes first
		`{"timestamp":3,"state":{"b":{"x":1.50,"_exists":true},"a":{}},"timestamps":{"b":{"y":2,"x":1},"gone":{"_exists":3}}}`,
		`{"timestamp":1,"state":{"a":{"x":1,"y":2,"x":3},"a":{"z":[ 1, 2 ]}}}`:// the last of repeated names
		`{"timestamp":1,"state":{"a":{"z":[ 1, 2 ]}},"timestamps":{}}`,
		`{"timestamp":1,"state":{"a":{"_exists":false},"d":{"_exists":false,"_exists":true}},"timestamps":{"a":{"_exists":1,"x":1}}}`://
		`{"timestamp":1,"state":{"a":{"_exists":false},"d":{"_exists":true}},"timestamps":{"a":{"_exists":1,"x":1}}}`,
	} {
		s, err := ParseSnapshot([]byte(text))
		if err != nil {
			t.Errorf("%s: %v", text, err)
			continue
		}
		enginetest.Compare(t, text, enginetest.Decode(t, []byte(enginetest.JSON(t, s))), enginetest.Decode(t, []byte(want)))
		recount(t, Open(s))
	}
	// A component with _exists false followed by _exists true exists.
	s, err := ParseSnapshot([]byte(`{"timestamp":1,"state":{"a":{"_exists":false,"_exists":true,"x":1}}}`))
	if err != nil {
		t.Fatal(err)
	}
	doc := Open(s)
	edit(t, doc, `[{"a":{"x":2}}]`)
	if got := string(doc.at(0).AppendState(nil)); got != `{"_exists":true,"x":2}` {
		t.Errorf("after an update: %s", got)
	}
}

// Other servers may have left data in a tombstone. Recreating the component drops that data but
// keeps its timestamps.
func TestTombstoneWithData(t *testing.T) {
	s, err := ParseSnapshot([]byte(`{"timestamp":4,"state":{"a":{"_exists":false,"old":1,"kept":2}},"timestamps":{"a":{"_exists":4,"old":3,"kept":4}}}`))
	if err != nil {
		t.Fatal(err)
	}
	doc := Open(s)
	edit(t, doc, `[{"a":{"old":5}}]`)
	edit(t, doc, `[{"a":{"_exists":true,"kept":{"__buf":1,"len":1,"runs":[]}}}]`)
	recount(t, doc)
	want := `{"timestamp":6,"state":{"a":{"_exists":true,"kept":[0]}},"timestamps":{"a":{"_exists":6,"old":3,"kept":6}}}`
	if got := enginetest.JSON(t, doc.Snapshot()); got != want {
		t.Errorf("%s\nwant %s", got, want)
	}
}

func TestParseSnapshotDoesNotRetainInput(t *testing.T) {
	text := []byte(`{"timestamp":1,"state":{"key":{"name":"value","list":[1]}},"timestamps":{"key":{"name":1},"only":{"stamp":1}}}`)
	s, err := ParseSnapshot(text)
	if err != nil {
		t.Fatal(err)
	}
	before := enginetest.JSON(t, s)
	for i := range text {
		text[i] = '#'
	}
	if after := enginetest.JSON(t, s); after != before {
		t.Errorf("%s became %s", before, after)
	}
}

func TestWithoutTombstones(t *testing.T) {
	var all, live []string
	for i := range 5 * slabLen {
		key := fmt.Sprintf(`"k%d":`, i)
		if i%3 == 0 {
			all = append(all, key+`{"_exists":false}`)
			continue
		}
		all = append(all, key+`{"_exists":true,"x":[1,2]}`)
		live = append(live, all[i])
	}
	with := func(states []string) *Snapshot {
		text := strings.Join(states, ",")
		stamps := strings.NewReplacer("true", "3", "false", "4", "[1,2]", "5").Replace(text)
		return parseSnapshot(t, `{"timestamp":7,"state":{`+text+`},"timestamps":{`+stamps+`}}`)
	}
	before := with(all)
	got := before.WithoutTombstones()
	recount(t, Open(got))
	if want := enginetest.JSON(t, with(live)); enginetest.JSON(t, got) != want {
		t.Errorf("%s\nwant %s", enginetest.JSON(t, got), want)
	}
	if enginetest.JSON(t, before) != enginetest.JSON(t, with(all)) {
		t.Error("the snapshot itself has changed")
	}
}

func TestZeroSnapshotIsEmpty(t *testing.T) {
	var s Snapshot
	if got := enginetest.JSON(t, &s); got != `{"timestamp":0,"state":{},"timestamps":{}}` || s.Len() != 0 || s.Size() != 0 {
		t.Errorf("%s, %d keys", got, s.Len())
	}
	doc := Open(&s)
	edit(t, doc, `[{"a":{"_exists":true,"l":{"__buf":1,"len":300,"runs":[[200,[1]]]}}}]`)
	recount(t, doc)
}

func TestSnapshotAsJSONMember(t *testing.T) {
	type row struct{ Room *Snapshot }
	const text = `{"Room":{"timestamp":2,"state":{"a":{"_exists":true}},"timestamps":{"a":{"_exists":2}}}}`
	var r row
	if err := json.Unmarshal([]byte(text), &r); err != nil {
		t.Fatal(err)
	}
	if got, err := json.Marshal(r); err != nil || string(got) != text {
		t.Errorf("%s, %v", got, err)
	}
	kept := r.Room
	if err := kept.UnmarshalJSON([]byte(`{"timestamp":"x"}`)); !errors.Is(err, ErrBadSnapshot) || kept.Timestamp() != 2 {
		t.Errorf("error %v; the snapshot has timestamp %d", err, kept.Timestamp())
	}
}

type failsAfter struct{ n int }

func (w *failsAfter) Write(p []byte) (int, error) {
	if w.n -= len(p); w.n < 0 {
		return 0, io.ErrClosedPipe
	}
	return len(p), nil
}

func TestWriteToStopsAtTheFirstError(t *testing.T) {
	doc := New()
	for i := range 2000 {
		edit(t, doc, fmt.Sprintf(`[{"k%d":{"_exists":true,"text":"%0100d"}}]`, i, i))
	}
	s := doc.Snapshot()
	var whole bytes.Buffer
	if n, err := s.WriteTo(&whole); err != nil || n != int64(whole.Len()) || whole.String() != enginetest.JSON(t, s) {
		t.Errorf("%d bytes, %v", n, err)
	}
	if n, err := s.WriteTo(&failsAfter{100_000}); !errors.Is(err, io.ErrClosedPipe) || n == 0 || n > 100_000 {
		t.Errorf("%d bytes, %v", n, err)
	}
}

func TestDiffSinceAnyNumber(t *testing.T) {
	doc := New()
	edit(t, doc, `[{"a":{"_exists":true,"x":1}}]`)
	edit(t, doc, `[{"b":{"_exists":true}}]`)
	edit(t, doc, `[{"a":{"x":3},"b":{"_exists":false,"y":1}}]`)
	edit(t, doc, `[{"c":{"no":1}}]`)
	const all = `{"a":{"_exists":true,"x":3},"b":{"_exists":false}}`
	for _, c := range []struct {
		since float64
		want  string
	}{
		{math.Inf(-1), all}, {-1, all}, {0, all}, {0.999, all}, {math.Copysign(0, -1), all}, {-math.MaxFloat64, all},
		{1, `{"a":{"x":3},"b":{"_exists":false}}`}, {2.5, `{"a":{"x":3},"b":{"_exists":false}}`},
		{3, ``}, {4, ``}, {1e300, ``}, {math.Inf(1), ``}, {math.NaN(), ``},
	} {
		s := doc.Snapshot()
		b, some := s.slabs.AppendDiff(nil, Missed{Since: c.since})
		if want := c.want; want == "" {
			if some || string(b) != "{}" {
				t.Errorf("since %v: %s", c.since, b)
			}
		} else if !some || string(b) != want {
			t.Errorf("since %v: %s, want %s", c.since, b, want)
		}
		if doc.slabs.WrittenAfter(c.since) != some {
			t.Errorf("since %v: WrittenAfter %v", c.since, !some)
		}
	}
}

func FuzzParseSnapshot(f *testing.F) {
	f.Add([]byte(`{"timestamp":3,"state":{"a":{"_exists":true,"x":[1,2]},"b":{"_exists":false}},"timestamps":{"a":{"x":2},"b":{"_exists":3,"y":3}}}`))
	f.Add([]byte(`{"timestamps":{"a":{"\u0061":1}},"state":{"\u0061":{"a":1,"\u0061":"\ud83d"}},"timestamp":1.0,"more":{}}`))
	f.Add([]byte(`{"timestamp":0,"state":{"a":{"_exists":false,"_exists":true}}}`))
	f.Add([]byte("{\"timestamp\":0,\"state\":{\"\xff\":{\"\xff\":\"\xff\"}}}"))
	f.Fuzz(func(t *testing.T, text []byte) {
		s, err := ParseSnapshot(text)
		if err != nil {
			if !errors.Is(err, ErrBadSnapshot) {
				t.Fatalf("error %v", err)
			}
			return
		}
		if !json.Valid(text) {
			t.Fatalf("read %q, which is not JSON", text)
		}
		again, err := ParseSnapshot([]byte(enginetest.JSON(t, s)))
		if err != nil {
			t.Fatalf("%v in %s", err, enginetest.JSON(t, s))
		}
		doc, same := Open(s), Open(again)
		recount(t, doc)
		recount(t, same)
		if a, b := enginetest.JSON(t, s), enginetest.JSON(t, again); len(a) != len(b) {
			t.Fatalf("%s\nis read as\n%s", a, b)
		}
		for _, p := range doc.slabs {
			for _, c := range p.components {
				at, known := same.positionOf(c.Key)
				if !known {
					if c.kind != absent || c.hasTimestamps() {
						t.Fatalf("%s is lost", c.Key)
					}
					continue
				}
				o := same.at(at)
				if o.kind != c.kind || sortedState(o) != sortedState(c) {
					t.Fatalf("%s is %d %s, and %d %s when read again", c.Key, c.kind, c.AppendState(nil), o.kind, o.AppendState(nil))
				}
			}
		}
	})
}

// sortedState is a component's data in an order that does not depend on which of
// values and timestamps was read first.
func sortedState(c *Component) string {
	lines := make([]string, 0, len(c.fields))
	for i := range c.fields {
		if f := &c.fields[i]; !f.Value.IsZero() {
			lines = append(lines, f.Name+string(f.Value.AppendJSON(nil)))
		}
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

// maxWriteRecorder records the size of the largest write.
type maxWriteRecorder struct{ bytes int }

func (l *maxWriteRecorder) Write(b []byte) (int, error) {
	l.bytes = max(l.bytes, len(b))
	return len(b), nil
}

// Saving a document with a few long strings holds an extra copy of at most one at a time.
func TestLongTextsAreWrittenOneByOne(t *testing.T) {
	const long = 100 << 10
	d := New()
	for i := range 3 * slabLen {
		m, err := patch.Parse(fmt.Appendf(nil, `[{"k%d":{"_exists":true,"t":%q}}]`, i, strings.Repeat("x", long)), patch.NoLimits)
		if err != nil || !d.Apply(&m.Document, int64(i+1)) {
			t.Fatal("the document cannot be made", err)
		}
	}
	var l maxWriteRecorder
	n, err := d.Snapshot().WriteTo(&l)
	if err != nil || n < 3*slabLen*long || l.bytes > 2*long {
		t.Errorf("of %d bytes up to %d were written at a time: %v", n, l.bytes, err)
	}
}

// Pending requests for a large document do not each use extra memory.
func TestIdenticalSnapshotsShareSlabs(t *testing.T) {
	d := New()
	for i := range 100 * slabLen {
		d.insert(fmt.Sprintf(`"%d"`, i), 1)
	}
	first, second := d.Snapshot(), d.Snapshot()
	if &first.slabs[0] != &second.slabs[0] {
		t.Error("each snapshot has a list of its own")
	}
	d.writable(0, true, nil, 2).kind = live
	if third := d.Snapshot(); first.slabs[0] == third.slabs[0] || first.slabs[0].components[0].kind == live {
		t.Error("a snapshot changes with the document")
	}
	d.insert(`"new"`, 3)
	if n := d.Snapshot().Len(); n != d.Len() || first.Len() != n-1 {
		t.Errorf("a snapshot has %d keys of %d", n, d.Len())
	}
	(&Savepoint{d, first}).Rollback()
	if d.Snapshot().Len() != first.Len() {
		t.Error("the rollback did not restore the document")
	}
}

func parseSnapshot(t testing.TB, text string) *Snapshot {
	t.Helper()
	s, err := ParseSnapshot([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return s
}
