package settings

import (
	"bytes"
	"fmt"
	"iter"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/weftsync/weft/internal/text/usertext"
)

// Lines returns the secrets in a file, one per line. Surrounding whitespace, empty lines and
// comments are ignored.
func Lines(content []byte) (lines []string) {
	for _, line := range numberedLines(content) {
		lines = append(lines, line)
	}
	return lines
}

// numberedLines yields the result of [Lines] with line numbers.
func numberedLines(content []byte) iter.Seq2[int, string] {
	all := string(content)
	if usertext.IsText(content) {
		all = strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(all)
		all = strings.ReplaceAll(all, "\n\ufeff", "\n") // where two files were joined
	}
	return func(yield func(int, string) bool) {
		for n, line := range strings.Split(all, "\n") {
			if line = strings.TrimSpace(line); line != "" && !isComment(line) && !yield(n+1, line) {
				return
			}
		}
	}
}

// isComment requires a space, because a generated secret may begin with #.
func isComment(line string) bool {
	return line == "#" || line[0] == '#' && strings.Contains(line, " ") && utf8.ValidString(line)
}

// commentLine matches a comment among the lines of a file in any encoding. To a regexp, each byte of
// a UTF-16 mark is U+FFFD.
var commentLine = regexp.MustCompile(`(?m)^[\x00\t ]*#.* |\A\x{FFFD}{2}\x00?#\x00.* `)

// decodeSigningSecrets is [decode], but returns a file that is not text as it is, because any bytes can sign a token.
// It refuses such a file if it has a comment beside other lines, since that comment would become a secret.
func decodeSigningSecrets(data []byte) ([]byte, error) {
	text, err := decode(data)
	if err == nil {
		return text, nil
	}
	data = bytes.TrimPrefix(data, []byte("\ufeff"))
	if commentLine.Match(data) && len(Lines(data)) > 1 {
		return nil, err
	}
	return data, nil
}

// checkLines refuses a file of secrets that has a placeholder, and warns of lines that may not be
// meant as secrets.
func checkLines(content []byte) (warnings []string, err error) {
	if !usertext.IsText(content) {
		warnings = append(warnings, "is not text, so its bytes are used as they are, divided at line feeds; prefer a secret from `openssl rand -base64 32`")
	}
	for n, line := range numberedLines(content) {
		switch {
		case usertext.IsPlaceholder(line):
			return nil, fmt.Errorf("line %d %s: write the value itself into this file", n, unexpanded)
		case line[0] == '#':
			warnings = append(warnings, fmt.Sprintf("line %d begins with # but has no space, so it is used as a secret; if it is a comment, put a space after the #", n))
		case strings.Contains(line, " #"), strings.Contains(line, "\t#"):
			warnings = append(warnings, fmt.Sprintf("line %d is used as a secret in full, with the text after its #; a comment needs a line of its own", n))
		}
	}
	return warnings, nil
}

const unexpanded = "has a placeholder that nothing has filled in, and Weft does not expand variables"
