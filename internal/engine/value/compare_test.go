package value

import (
	"crypto/sha256"
	"fmt"
	"testing"
)

func TestMatches(t *testing.T) {
	digest := func(text string) string {
		sum := sha256.Sum256([]byte(text))
		return fmt.Sprintf(`{"__sha256":"%x"}`, sum[:8])
	}
	for _, c := range []struct {
		stored, expected string
		want             bool
	}{
		{``, `null`, true},
		{``, `""`, false},
		{``, digest(""), false},
		{`null`, `null`, true},
		{`""`, `null`, false},
		{`"\u00e9"`, `"é"`, true},
		{`{"a":1,"b":2}`, `{"b":2.0,"a":1}`, true},
		{`"\u00e9\n"`, digest("é\n"), true},
		{`"a\ud83db\ud83d\n\ud83d"`, digest("a\ufffdb\ufffd\n\ufffd"), true},
		{`"a"`, digest("b"), false},
		{`"a"`, `{"__sha256":1}`, false},
		{`1`, digest("1"), false},
		{digest("a"), digest("a"), true},
	} {
		if got := (Value{raw: c.stored}).Matches([]byte(c.expected)); got != c.want {
			t.Errorf("%s matches %s: %v", c.stored, c.expected, got)
		}
	}
}
