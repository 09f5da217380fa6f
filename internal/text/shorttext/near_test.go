package shorttext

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

func TestSuggest(t *testing.T) {
	known := []string{"listen", "admin-listen", "max-connections", "dev"}
	for text, want := range map[string]string{
		"lisen": "listen", "max-conections": "max-connections", "admin-lsten": "admin-listen", "deb": "dev", "lisetn": "listen",
		"": "", "tape": "", "listen-where": "", "maximum": "",
	} {
		if want != "" {
			want = ", did you mean " + want + "?"
		}
		if got := Suggest("", text, known); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}
