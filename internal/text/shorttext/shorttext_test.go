package shorttext

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"unicode/utf8"
)

func TestOneLineKeepsTheReason(t *testing.T) {
	for text, want := range map[string]string{
		"refused": "refused",
		"failed to connect to `user=weft`:\n\tdial error: refused\n\tdial error: refused": "failed to connect to `user=weft`: dial error: refused",
		"\nno TLS\r\n\r\nno such user\n": "no TLS; no such user",
	} {
		if got := OneLine(errors.New(text)); got != want {
			t.Errorf("%q became %q, want %q", text, got, want)
		}
	}
	long := OneLine(fmt.Errorf("cannot read %s: %w", strings.Repeat("日", MaxError), errors.Join(errors.New("no TLS"), errors.New("refused"))))
	if !strings.HasPrefix(long, "cannot read 日") || !strings.HasSuffix(long, "日: no TLS; refused") || len(long) > MaxError+len("…") || !utf8.ValidString(long) {
		t.Errorf("a long error became %q", long)
	}
}
