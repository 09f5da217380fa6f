package yamlfile

import (
	"slices"
	"testing"
)

// Version 4 of the YAML library refuses these lists or reads them differently, so a node with such a file would not start.
func TestLenientListsAreRead(t *testing.T) {
	for file, want := range map[string][]string{
		`[+, -]`:          {"+", "-"},
		`[acme:, other:]`: {"acme:", "other:"},
		`[a, "b"]# both`:  {"a", "b"},
	} {
		root, err := Parse([]byte(file))
		if err != nil {
			t.Errorf("%s %v", file, err)
		} else if got, _ := Texts(root); !slices.Equal(got, want) {
			t.Errorf("%s is read as %q, want %q", file, got, want)
		}
	}
}
