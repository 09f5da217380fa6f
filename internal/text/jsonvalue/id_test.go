package jsonvalue

import "testing"

func TestText(t *testing.T) {
	for raw, want := range map[string]string{
		`"ada"`: "ada", `"017"`: "017", `"17.0"`: "17.0", `""`: "", `17`: "17", `-17`: "-17", `0`: "0", `0.0`: "0", `100`: "100",
		`9007199254740993`: "9007199254740993", `108204268033311374519`: "108204268033311374519",
		`17.0`: "17", `1.7e1`: "17", `1e+21`: "1000000000000000000000", `17.5`: "17.5", `1e999999999`: "1e999999999", `1e-999999999`: "1e-999999999",
	} {
		if got, ok := IDText([]byte(raw)); !ok || got != want {
			t.Errorf("%s is %q, %t; want %q", raw, got, ok, want)
		}
	}
	for _, raw := range []string{``, `null`, `true`, `[17]`, `{"id":17}`, `"a`, `017`} {
		if got, ok := IDText([]byte(raw)); ok {
			t.Errorf("%s is the id %q", raw, got)
		}
	}
}
