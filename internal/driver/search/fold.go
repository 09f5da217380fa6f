package search

import (
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"
)

// folded returns a text without the differences that people ignore when they type a search: case, accents,
// width, typographic punctuation, invisible characters and the amount of white space.
func folded(text string) string {
	if strings.ContainsFunc(text, func(r rune) bool { return r > unicode.MaxASCII }) {
		text = simplified(text)
	}
	return strings.Join(strings.Fields(strings.ToLower(text)), " ")
}

func simplified(text string) string {
	// People type this accent for an apostrophe, and decomposing would turn it into a space.
	text = strings.ReplaceAll(text, "´", "'")
	var plain strings.Builder
	var previous rune
	for _, r := range norm.NFKD.String(text) {
		if isOptional(r, previous) {
			continue
		}
		r = unicode.ToLower(unicode.ToUpper(r))
		previous = r
		switch {
		case typedAs[r] != "":
			plain.WriteString(typedAs[r])
		case unicode.Is(unicode.Dash, r):
			plain.WriteByte('-')
		default:
			plain.WriteRune(r)
		}
	}
	// Composing keeps a search from matching a part of a Korean or Japanese syllable.
	return norm.NFC.String(plain.String())
}

// isOptional reports whether a word stays the same without r. In other scripts than those named here, such as
// Thai or Devanagari, a mark makes another word.
func isOptional(r, previous rune) bool {
	const breve, tatweel = '\u0306', '\u0640'
	switch {
	case r <= unicode.MaxASCII:
		return false
	case r == tatweel, unicode.In(r, unicode.Cf, unicode.Variation_Selector):
		return true
	case r == breve && previous == 'и': // й is a letter of its own
		return false
	}
	return unicode.Is(unicode.Mn, r) && unicode.In(previous, unicode.Latin, unicode.Greek, unicode.Cyrillic, unicode.Arabic, unicode.Hebrew)
}

// typedAs has the characters that Unicode does not decompose, and what people type for them.
var typedAs = map[rune]string{
	'ß': "ss", 'æ': "ae", 'œ': "oe", 'þ': "th", 'ø': "o", 'ł': "l", 'đ': "d", 'ð': "d", 'ħ': "h",
	'‘': "'", '’': "'", '‚': "'", '‹': "'", '›': "'", 'ʼ': "'", 'ʻ': "'", '′': "'",
	'“': `"`, '”': `"`, '„': `"`, '«': `"`, '»': `"`, '⁄': "/",
	'ى': "ي", 'ی': "ي", 'ک': "ك", 'ٱ': "ا",
}
