package document

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/weftsync/weft/internal/engine/enginetest"
)

// parseSlabs assembles a snapshot from serialized slabs.
func parseSlabs(t *testing.T, timestamp int64, texts []string) (*Snapshot, bool) {
	t.Helper()
	var p SlabParser
	for _, text := range texts {
		b := []byte(text)
		if err := p.Parse(b); err != nil {
			t.Fatalf("%v in %.200s", err, text)
		}
		clear(b)
	}
	return p.Snapshot(timestamp)
}

func slabTexts(s *Snapshot) (texts []string) {
	for _, p := range s.Slabs(-1) {
		texts = append(texts, string(p.AppendJSON(nil)))
	}
	return texts
}

func TestSlabParser(t *testing.T) {
	for _, keys := range []int{0, 1, slabLen - 1, slabLen, slabLen + 1, 3 * slabLen} {
		var state, stamps []string
		for i := range keys {
			switch i % 3 { // a component, a tombstone, and a key with only timestamps
			case 0:
				state = append(state, fmt.Sprintf(`"k%d":{"_exists":true,"x":%d}`, i, i))
				stamps = append(stamps, fmt.Sprintf(`"k%d":{"_exists":%d,"x":%d}`, i, i, i))
			case 1:
				state = append(state, fmt.Sprintf(`"k%d":{"_exists":false}`, i))
			case 2:
				stamps = append(stamps, fmt.Sprintf(`"k%d":{"x":%d}`, i, i))
			}
		}
		text := fmt.Sprintf(`{"timestamp":%d,"state":{%s},"timestamps":{%s}}`, keys, strings.Join(state, ","), strings.Join(stamps, ","))
		s, err := ParseSnapshot([]byte(text))
		if err != nil {
			t.Fatal(err)
		}
		got, same := parseSlabs(t, s.Timestamp(), slabTexts(s))
		if !same {
			t.Errorf("%d keys: the slabs are reported as moved", keys)
		}
		if want := enginetest.JSON(t, s); enginetest.JSON(t, got) != want {
			t.Errorf("%d keys:\n got %.300s\nwant %.300s", keys, enginetest.JSON(t, got), want)
		}
		if got.Len() != s.Len() || got.Size() != s.Size() {
			t.Errorf("%d keys: got %d of %d bytes, want %d of %d", keys, got.Len(), got.Size(), s.Len(), s.Size())
		}
	}
}

// A key with nothing to write leaves its slab one key short, which shifts the keys of the next
// slab.
func TestSlabParserReportsMovedSlabs(t *testing.T) {
	var state []string
	for i := range slabLen + 10 {
		state = append(state, fmt.Sprintf(`"k%d":{"_exists":true}`, i))
	}
	d := New()
	d.insert(`"nothing"`, 0)
	s, err := d.Snapshot().Replay([]Change{{Timestamp: 1, Patches: []byte(`[{` + strings.Join(state, ",") + `}]`)}})
	if err != nil {
		t.Fatal(err)
	}
	got, same := parseSlabs(t, 1, slabTexts(s))
	if same {
		t.Error("the slabs are reported as unchanged")
	}
	if enginetest.JSON(t, got) != enginetest.JSON(t, s) {
		t.Error("the document differs")
	}
	if _, same := parseSlabs(t, 1, []string{`{}`}); same {
		t.Error("a slab without keys is reported as present")
	}
	if _, same := parseSlabs(t, 1, slabTexts(got)); !same {
		t.Error("rewritten slabs are reported as moved")
	}
}

func TestSlabParserErrors(t *testing.T) {
	for _, text := range []string{``, `[]`, `{`, `{}{}`, `{"state":1}`, `{"state":{"a":1}}`, `{"timestamps":{"a":{"x":"1"}}}`} {
		var p SlabParser
		if err := p.Parse([]byte(text)); !errors.Is(err, ErrBadSnapshot) {
			t.Errorf("%s: %v", text, err)
		}
	}
}
