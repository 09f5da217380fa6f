package document

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"testing"
)

func TestDifference(t *testing.T) {
	const from = `{"timestamp":9,"state":{"a":{"_exists":true,"x":1,"y":[1,2]},"b":{"_exists":true,"x":1},"gone":{"_exists":false}},"timestamps":{}}`
	for to, want := range map[string]string{
		`{"a":{"_exists":true,"x":1,"y":[1,2]},"b":{"_exists":true,"x":1}}`:                            `[]`,
		`{"b":{"x":1.0,"_exists":true},"a":{"_exists":true,"y":[ 1, 2 ],"x":1},"z":{"_exists":false}}`: `[]`,
		`{"a":{"_exists":true,"x":2,"y":[1,2],"z":null}}`:                                              `[{"b":{"_exists":false}},{"a":{"_exists":true,"x":2,"y":[1,2],"z":null}}]`,
		`{}`: `[{"a":{"_exists":false},"b":{"_exists":false}}]`,
		`{"a":{"_exists":false},"b":{"_exists":true,"x":1}}`:                                            `[{"a":{"_exists":false}}]`,
		`{"a":{"_exists":true,"x":1},"b":{"_exists":true,"x":1}}`:                                       `[{"a":{"_exists":false}},{"a":{"_exists":true,"x":1}}]`,
		`{"a":{"_exists":true,"x":1,"y":[1,2]},"b":{"_exists":true,"x":1},"gone":{"_exists":true}}`:     `[{"gone":{"_exists":true}}]`,
		`{"a":{"_exists":true,"x":1,"y":[1,2]},"b":{"_exists":true,"x":1},"n\u0065w":{"_exists":true}}`: `[{"new":{"_exists":true}}]`,
	} {
		if got := string(Difference(snapshotOf(t, from), snapshotOf(t, `{"timestamp":3,"state":`+to+`}`))); got != want {
			t.Errorf("to %s: %s, want %s", to, got, want)
		}
	}
}

// For any two documents, writing the difference turns one into the other and leaves no difference.
func TestDifferenceProducesTarget(t *testing.T) {
	seed := rand.Uint64()
	random := rand.New(rand.NewPCG(seed, 0))
	for range 100 {
		from, to := Open(randomDocument(t, random)), randomDocument(t, random)
		patches := Difference(from.Snapshot(), to)
		edit(t, from, string(patches))
		if got, want := liveState(t, from.Snapshot()), liveState(t, to); got != want {
			t.Fatalf("seed %d: %s makes\n%s, want\n%s", seed, patches, got, want)
		}
		if again := string(Difference(from.Snapshot(), to)); again != "[]" {
			t.Fatalf("seed %d: still %s after %s", seed, again, patches)
		}
	}
}

// randomDocument builds a document from patches with few distinct keys and values, so that any two
// have much in common.
func randomDocument(t *testing.T, random *rand.Rand) *Snapshot {
	d := New()
	for range 40 {
		key, field := string(rune('a'+random.IntN(20))), string(rune('x'+random.IntN(3)))
		entries := fmt.Sprintf(`[{%q:{"_exists":true,%q:%d}}]`, key, field, random.IntN(3))
		switch random.IntN(4) {
		case 0:
			entries = fmt.Sprintf(`[{%q:{"_exists":false}}]`, key)
		case 1:
			entries = fmt.Sprintf(`[{%q:{%q:{"__buf":1,"len":3,"runs":[[0,[1,2,%d]]]}}}]`, key, field, random.IntN(3))
		}
		edit(t, d, entries)
	}
	return d.Snapshot()
}

func snapshotOf(t *testing.T, text string) *Snapshot {
	t.Helper()
	s, err := ParseSnapshot([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// liveState returns the document without tombstones, with object members sorted by name.
func liveState(t *testing.T, s *Snapshot) string {
	t.Helper()
	var all struct{ State map[string]map[string]any }
	text, _ := s.MarshalJSON()
	if err := json.Unmarshal(text, &all); err != nil {
		t.Fatal(err)
	}
	for key, c := range all.State {
		if c["_exists"] == false {
			delete(all.State, key)
		}
	}
	b, _ := json.Marshal(all.State)
	return string(b)
}
