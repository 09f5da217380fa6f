package roomhttp

import (
	"strings"
	"testing"
)

func TestJSONValues(t *testing.T) {
	all := []string{
		`null`, `true`, `false`, `0`, `-0.5`, `""`, `"a"`, `"null"`, `[]`, `[null]`, `[[],{}]`, `{}`, `{"a":null}`, `{"a":[1,"x"],"b\"":{"c":false}}`,
		`"` + strings.Repeat("long", 100_000) + `"`, "[" + strings.Repeat("1,", 100_000) + "1]",
	}
	for i, a := range all {
		x, err := decode([]byte(a))
		if err != nil {
			t.Errorf("%.50s: %v", a, err)
		}
		if got := string(encode(nil, x)); got != a {
			t.Errorf("%.50s became %.50s", a, got)
		}
		for j, b := range all {
			if sameJSON(t, a, b) != (i == j) {
				t.Errorf("%.50s and %.50s compare equal, or one differs from itself", a, b)
			}
		}
	}
	for a, b := range map[string]string{`1`: `1.0`, `100`: `1e2`, `"a"`: `"\u0061"`, `{"a":1,"b":2}`: ` { "b" : 2 , "a" : 1 } `, `{"a":1}`: `{"a":2,"a":1}`} {
		if !sameJSON(t, a, b) {
			t.Errorf("%s and %s differ", a, b)
		}
	}
	for _, text := range []string{``, `[`, `[1`, `[1}`, `{"a"}`, `{"a":1]`, `{1:1}`, `nul`, `"`} {
		if x, err := decode([]byte(text)); err == nil {
			t.Errorf("%s is read as %v", text, x)
		}
	}
}

// A short number can equal a very long one, which each test operation has to parse again.
func TestJSONPatchBoundsComparisons(t *testing.T) {
	snapshot := []byte(`{"state":{"k":{"n":[1.` + strings.Repeat("0", maxCopied/32) + `]}}}`)
	const step = `{"op":"test","path":"/k/n","value":[1]}`
	for n, refused := range map[int]bool{1: false, 33: true} {
		steps, err := parseSteps([]byte("[" + strings.Repeat(step+",", n-1) + step + "]"))
		if err != nil {
			t.Fatal(err)
		}
		_, err = patchesOf(steps, snapshot, func(int) error { return nil })
		if (err != nil) != refused || refused && !strings.Contains(err.Error(), "too much") {
			t.Errorf("%d operations: %v", n, err)
		}
	}
}
