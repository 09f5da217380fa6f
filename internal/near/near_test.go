package near

import (
	"strings"
	"testing"
)

func TestSearch(t *testing.T) {
	for typed, want := range map[string]string{
		"bob": "found", "BOB": "bob Rob", "obb": "bob", "ada": "Ada ada@example.com", "3f2a9c": "3f2a9c1e-77", "b": "", "nobody": "",
	} {
		s := Search{Typed: typed}
		for _, name := range []string{"ada@example.com", "Rob", "Ada", "bob", "Ada", "", "3f2a9c1e-77"} {
			s.See(name)
		}
		got := strings.Join(s.Near(), " ")
		if s.Found {
			got = "found"
		}
		if got != want {
			t.Errorf("%q: %q, want %q", typed, got, want)
		}
	}
}
