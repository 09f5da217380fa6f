package rulesfile

import (
	"html"
	"testing"
)

func TestWordsStayAfterATagThatNeverEnds(t *testing.T) {
	for _, text := range []string{`when a<b size=3 holds we are done`, `<p>n<k data-driven methods win</p>`, `x<y z="1" and the rest`} {
		if got := newCleaner().clean(text); html.UnescapeString(got) != text {
			t.Errorf("%s became %s", text, got)
		}
	}
}
