package rules

import (
	"bytes"
	"strings"
)

// The editor stacks its shapes by fractional indexes in base 62, and throws when it derives a rank from any other text.
// The first letter gives the minimum length: 2 for a and Z, 3 for b and Y, and so on. After z and A, ranks would
// outgrow their field.

// rankLength returns the minimum length of a rank that begins with head, or 0 if no rank does.
func rankLength(head byte) int {
	switch {
	case head >= 'a' && head < 'z':
		return 2 + int(head-'a')
	case head > 'A' && head <= 'Z':
		return 2 + int('Z'-head)
	}
	return 0
}

func notBase62(r rune) bool {
	return (r < '0' || r > '9') && (r < 'A' || r > 'Z') && (r < 'a' || r > 'z')
}

// isRank accepts the empty text too, for which the editor chooses a rank.
func isRank(text []byte) bool {
	if len(text) == 0 {
		return true
	}
	minLen := rankLength(text[0])
	return minLen > 0 && len(text) >= minLen && !bytes.ContainsFunc(text, notBase62)
}

// nearestRank returns a rank of at most limit bytes, which sorts about where text does.
func nearestRank(text string, limit int) string {
	text = strings.Join(strings.FieldsFunc(truncate(text, limit), notBase62), "")
	switch {
	case text == "" || text[0] <= 'A':
		text = "Z0" + text
	case text[0] == 'z':
		text = "y" + text
	}
	minLen := rankLength(text[0])
	if minLen > limit {
		return ""
	}
	return truncate(text+strings.Repeat("0", max(0, minLen-len(text))), limit)
}
