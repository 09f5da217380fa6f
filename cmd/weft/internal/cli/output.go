package cli

import (
	"fmt"
	"io"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"
)

// textWriter is the standard output and standard error of every command. It escapes control characters, so that text
// from users and servers cannot send commands to a terminal. Line ends and tabs pass. Each write must hold whole
// characters. It is safe for concurrent use.
type textWriter struct {
	mu sync.Mutex
	to io.Writer
}

func (w *textWriter) Write(text []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if _, err := io.WriteString(w.to, Escape(string(text), true)); err != nil {
		return 0, err
	}
	return len(text), nil
}

// Unescaped returns the writer beneath a [textWriter]. It is for Weft's own escape codes, and for
// YAML, whose encoder escapes control characters itself and whose plain values have no escapes.
func Unescaped(w io.Writer) io.Writer {
	if text, ok := w.(*textWriter); ok {
		return text.to
	}
	return w
}

// Escape writes control characters, changes of direction and bytes that are not UTF-8 as \uXXXX.
// That is also JSON's notation, so JSON keeps its meaning. With lines, line ends and tabs stay.
func Escape(text string, lines bool) string {
	var b strings.Builder
	done := 0
	for i, r := range text {
		size := utf8.RuneLen(r)
		switch {
		case r >= ' ' && r <= '~':
			continue
		case lines && (r == '\n' || r == '\t' || strings.HasPrefix(text[i:], "\r\n")):
			continue
		case r == utf8.RuneError && !strings.HasPrefix(text[i:], string(utf8.RuneError)):
			size = 1
		case !unicode.In(r, unicode.Cc, unicode.Bidi_Control, unicode.Zl, unicode.Zp):
			continue
		}
		fmt.Fprintf(&b, `%s\u%04x`, text[done:i], r)
		done = i + size
	}
	if done == 0 {
		return text
	}
	return b.String() + text[done:]
}
