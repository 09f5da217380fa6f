package patch

import (
	"cmp"
	"errors"
	"strings"
	"testing"

	"github.com/weftsync/weft/internal/engine/enginetest"
)

func TestEntityOfAKey(t *testing.T) {
	for key, want := range map[string]string{`"a/block"`: `"a`, `"a/b/c"`: `"a`, `"SINGLETON/grid"`: "", `"plain"`: ""} {
		if entity, ok := EntityOf(key); ok != (want != "") || GroupOf(key) != cmp.Or(want, key) || ok && entity != EntityIn(`"\u0061"`) {
			t.Errorf("%s has the entity %s, %v", key, entity, ok)
		}
	}
}

func TestTakeOutRenewsTheText(t *testing.T) {
	for keys, want := range map[string]string{``: `[{"a":{"x": 1}},{"b":{}}]`, `"b"`: `[{"a":{"x":1}},{}]`, `"a""b"`: `[]`} {
		l := enginetest.Patches(t, `{"a":{"x": 1}},{"b":{}}`)
		if TakeOut(l, func(key []byte) bool { return strings.Contains(keys, string(key)) }); string(l.Raw) != want {
			t.Errorf("without %s: %s, want %s", keys, l.Raw, want)
		}
	}
}

func TestParseTakesOnlyAList(t *testing.T) {
	for _, text := range []string{``, `{}`, `[1]`, `[],"weft:tellAll":true`} {
		if _, err := Parse([]byte(text), NoLimits); !errors.Is(err, ErrMalformed) {
			t.Errorf("%s: %v", text, err)
		}
	}
}
