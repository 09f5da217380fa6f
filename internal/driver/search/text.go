package search

import (
	"bytes"
	"strings"

	"golang.org/x/net/html"
	"golang.org/x/net/html/atom"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/text/usertext"
)

// textMatcher returns a function that reports whether a component has the query's text.
func (q *Query) textMatcher() func(*document.Component) bool {
	wanted := folded(q.Text)
	has := func(c *document.Component, f document.Field, text string) bool {
		if q.Exact.hasField(c, f) {
			return text == q.Text
		}
		// A server without rules does not know which fields hold HTML, so a string that is enclosed in tags counts as HTML too.
		if q.HTML.hasField(c, f) || strings.HasPrefix(text, "<") && strings.HasSuffix(text, ">") && strings.Contains(text, "</") {
			text = visible(text)
		}
		return strings.Contains(folded(text), wanted)
	}
	var value []byte
	return func(c *document.Component) bool {
		for f := range c.Values() {
			if f.Name == patch.VersionName || len(q.In) > 0 && !q.In.hasField(c, f) || q.NotIn.hasField(c, f) {
				continue
			}
			if value = f.Value.AppendJSON(value[:0]); bytes.IndexByte(value, '"') >= 0 && anyString(value, func(text string) bool { return has(c, f, text) }) {
				return true
			}
		}
		return false
	}
}

// anyString reports whether a string at any depth of a JSON value matches.
func anyString(value []byte, matches func(string) bool) bool {
	for d := usertext.NewJSONDecoder(value); ; {
		token, err := d.ReadToken()
		if err != nil {
			return false
		}
		if in, read := d.StackIndex(d.StackDepth()); token.Kind() != '"' || in == '{' && read%2 == 1 {
			continue
		}
		if matches(token.String()) {
			return true
		}
	}
}

// visible returns the text that a person sees of some HTML.
func visible(source string) string {
	var text []byte
	afterBreak := false
	for z := html.NewTokenizer(strings.NewReader(source)); z.Next() != html.ErrorToken; {
		if token := z.Token(); token.Type == html.TextToken {
			// The npm library marks the breaks with which it wraps a text, and such a break may lie within a Japanese word.
			if afterBreak && strings.HasPrefix(token.Data, "\u200b") {
				text = text[:len(text)-1]
			}
			text = append(text, token.Data...)
			afterBreak = false
		} else if breaksLine[token.DataAtom] {
			text = append(text, ' ')
			afterBreak = token.DataAtom == atom.Br
		}
	}
	return string(text)
}

var breaksLine = map[atom.Atom]bool{
	atom.P: true, atom.Br: true, atom.Div: true, atom.Li: true, atom.Td: true, atom.Th: true, atom.Pre: true, atom.Blockquote: true,
	atom.H1: true, atom.H2: true, atom.H3: true, atom.H4: true, atom.H5: true, atom.H6: true,
}
