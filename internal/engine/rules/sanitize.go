package rules

import (
	"bytes"
	"strings"

	"github.com/weftsync/weft/internal/wire"
)

// checkMarkup checks field i of an entry, which a page shows as HTML or opens as a URL. It appends any violation to found.
func (s *Set) checkMarkup(known *field, p *wire.ComponentPatch, i int, found []Violation) []Violation {
	value := p.Fields[i].Value
	switch {
	case value[0] == '[' || value[0] == '{': // a page would convert it to a string
		return append(found, markupViolation(known, p, i).withReplacement([]byte(`""`)))
	case value[0] != '"':
		return found
	case !known.url && !bytes.ContainsAny(value, `<\`): // it has no tag, not even an escaped one
		return found
	}
	sent := string(textOf(value))
	clean, ok := s.sanitize(known, sent)
	if ok && clean == sent {
		return found
	}
	v := markupViolation(known, p, i).withReplacement([]byte(quoted(clean)))
	v.Example = []byte(`"https://example.com/"`)
	if known.html {
		v.Example = []byte(`"<p>Some <strong>text</strong></p>"`)
	}
	return append(found, v)
}

func markupViolation(known *field, p *wire.ComponentPatch, i int) Violation {
	if known.html {
		return fieldViolation(p, i, HTML, "must be HTML that has only text and its formatting")
	}
	return fieldViolation(p, i, URL, "must be empty, or a URL that is relative or begins with http:// or https://")
}

// sanitize returns text as a field may hold it, or "" and false if nothing of it can be kept.
func (s *Set) sanitize(known *field, text string) (_ string, ok bool) {
	if known.url && !isSafeURL(text) {
		return "", false
	}
	if !known.html {
		return text, true
	}
	for range 4 { // cleaning may make it too long, and cutting may leave half a tag
		clean := s.CleanHTML(text)
		if clean == text || known.def == nil || len(clean) <= known.def.maxLen() {
			return clean, true
		}
		text = truncate(clean, known.def.maxLen()-known.def.maxLen()/16)
	}
	return "", false
}

// isSafeURL reports whether a URL is relative, or has the scheme http or https. It finds the scheme as a browser does,
// which skips controls and spaces at first, and tabs and line breaks anywhere.
func isSafeURL(text string) bool {
	var scheme []byte
	for _, c := range []byte(strings.TrimLeftFunc(text, func(r rune) bool { return r <= ' ' })) {
		lower := c | 0x20 // of a letter
		isDigit := c >= '0' && c <= '9'
		switch {
		case c == '\t' || c == '\n' || c == '\r':
		case c == ':':
			return len(scheme) == 0 || string(scheme) == "http" || string(scheme) == "https"
		case lower >= 'a' && lower <= 'z':
			scheme = append(scheme, lower)
		case len(scheme) > 0 && (isDigit || c == '+' || c == '-' || c == '.'):
			scheme = append(scheme, c)
		default: // there is no scheme, so the URL is relative
			return true
		}
	}
	return true
}
