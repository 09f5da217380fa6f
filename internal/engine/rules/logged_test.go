package rules

import (
	"fmt"
	"hash/crc32"
	"testing"
)

func TestInvalidLoggedRulesAreLocatedButNotQuoted(t *testing.T) {
	for text, offset := range map[string]int{`{"max":Q}`: 8, `{"max":1.25}`: 11, `{"max":`: 7} {
		want := fmt.Sprintf("the logged rules are invalid after %d of their %d bytes (checksum %08x)", offset, len(text), crc32.ChecksumIEEE([]byte(text)))
		if _, err := ParseLogged([]byte(text)); err == nil || err.Error() != want {
			t.Errorf("%s: got %v, want %s", text, err, want)
		}
	}
}
