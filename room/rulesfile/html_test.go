package rulesfile

import (
	"encoding/json"
	"maps"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/net/html"
	"golang.org/x/net/html/atom"
)

var cleanHTML = newCleaner().clean

// htmlCases is the table that also tests the browser module's cleaner, in integration/editor/src/ordinary/safety.test.ts.
type htmlCases struct {
	Kept      []string // Both cleaners keep these byte for byte.
	Allowable []string // The module keeps these, and the server does with allowHtml.
	// Both make Clean of HTML. A case has inPage if the module's result differs, as it does for what rules could allow.
	Cleaned []struct{ HTML, Clean string }
}

func readHTMLCases(t testing.TB) (cases htmlCases) {
	t.Helper()
	data, err := os.ReadFile("testdata/html.json")
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(data, &cases); err != nil {
		t.Fatal(err)
	}
	return cases
}

// brokenHTML has the texts whose words only the server rescues, since it stores the result.
var brokenHTML = map[string]string{
	`a<img src=x onerror=x() `:                    "a",
	`a<a title="`:                                 "a",
	`<p>a</p onclick=x()>`:                        "<p>a</p>",
	`<td title="it's">it's</td><td>"so"</td>`:     `it's "so" `,
	`if x<y then stop`:                            "if x&lt;y then stop",
	`<table><tr><td>a<wbr>b</table>`:              "ab",
	`<object id="x">a<frame src="y">b`:            "ab",
	`<p>n<k holds</p><p>a<b and c>d <b>e</b></p>`: "<p>n&lt;k holds</p><p>a&lt;b and c&gt;d <b>e</b></p>",
	`<o:p>a</o:p><x-y z>b</x-y><k onclick=x()>`:   "ab",
	`<<script></script>img src=x onerror=x()>`:    "&lt;img src=x onerror=x()&gt;",
}

func TestHarmlessHTMLIsKeptByteForByte(t *testing.T) {
	for _, text := range append(readHTMLCases(t).Kept, strings.Repeat("<b><i>", 50_000)+"deep") {
		if got := cleanHTML(text); got != text {
			t.Errorf("%.200s\nbecame %.200s", text, got)
		}
	}
}

func TestHarmfulHTMLKeepsItsWords(t *testing.T) {
	cases := maps.Clone(brokenHTML)
	for _, c := range readHTMLCases(t).Cleaned {
		cases[c.HTML] = c.Clean
	}
	for text, want := range cases {
		if got := cleanHTML(text); got != want {
			t.Errorf("%s\nbecame %s\nwant   %s", text, got, want)
		}
	}
}

// The module must keep every element that rules could allow, and learns of a new one only from the table.
func TestTableHasAllThatRulesCanAllow(t *testing.T) {
	cases := readHTMLCases(t)
	all := strings.Join(slices.Concat(cases.Kept, cases.Allowable), "")
	for _, name := range slices.Concat(formatting, inert) {
		if !regexp.MustCompile("<" + name + "[ />]").MatchString(all) {
			t.Errorf("testdata/html.json has no <%s>", name)
		}
	}
	set, err := load(t, "allowHtml: [class, data-*, my-formula, <latex>, <my_tag>, "+strings.Join(inert, ", ")+"]", "")
	if err != nil {
		t.Fatal(err)
	}
	for _, text := range cases.Allowable {
		if got := set.CleanHTML(text); got != text || cleanHTML(text) == text {
			t.Errorf("%s\nbecame %s with allowHtml, and %s without", text, got, cleanHTML(text))
		}
	}
}

func TestPlainTextKeepsEveryCharacter(t *testing.T) {
	for _, text := range []string{
		"when n<k holds, the sum = 0 and we are done", "a<b for all c>d", "i<n; i=i+1", "a<b c=1 and so on", `x<y and s = "a" or y>z`, "List<String> names",
		"List<Object> x", "Promise<Data> and Vec<Option<Input>>", "press <Select> now", "cp <source> <target>", "the <td> tag",
		"Ada <ada@example.com> wrote", "see <https://example.com/?a=1> too", "I </3 you", "a <? b", "a <!-- b", "the <title> tag", "1<x<y<2", "a<b",
	} {
		if got := cleanHTML(text); html.UnescapeString(got) != text || strings.Contains(got, "<") {
			t.Errorf("%s\nbecame %s", text, got)
		}
	}
}

func TestApplicationAllowsItsOwnHTML(t *testing.T) {
	const own = `<span class="mention" data-id="7">@Ada</span><my-formula data-tex="a<b"></my-formula><math><mi>x</mi></math><table><td>1</td></table>`
	for attributes, other := range map[string]string{"data-id, data-tex": "", "data-*": ` data-x="1"`} {
		set, err := load(t, "extends: woven-canvas\nallowHtml: [<my-formula>, math, mi, table, td, class, "+attributes+"]", "")
		if err != nil {
			t.Fatal(err)
		}
		if got := set.CleanHTML(own); got != own || cleanHTML(own) == own {
			t.Errorf("with %s, it became %s", attributes, got)
		}
		if got := set.CleanHTML(`<my-formula data-x="1" onclick="x()">a<script>x()</script></my-formula>`); got != "<my-formula"+other+">a</my-formula>" {
			t.Errorf("with %s, a script became %s", attributes, got)
		}
	}
	for name := range strings.FieldsSeq("script <script> style iframe img image svg object embed form link meta base template textarea xmp noscript plaintext onclick onpointerdown src href '*'") {
		if _, err := load(t, "allowHtml: ["+name+"]", ""); err == nil {
			t.Errorf("%s can be allowed", name)
		}
	}
}

// FuzzCleanHTML judges the result by the tree that a browser would make of it.
func FuzzCleanHTML(f *testing.F) {
	cases := readHTMLCases(f)
	for _, text := range cases.Kept {
		f.Add(text)
	}
	for _, c := range cases.Cleaned {
		f.Add(c.HTML)
	}
	for text := range brokenHTML {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		clean := cleanHTML(strings.ToValidUTF8(text, "?"))
		if again := cleanHTML(clean); again != clean {
			t.Fatalf("%q became %q, and then %q", text, clean, again)
		}
		nodes, _ := html.ParseFragment(strings.NewReader(clean), &html.Node{Type: html.ElementNode, Data: "div", DataAtom: atom.Div})
		root := new(html.Node)
		for _, n := range nodes {
			root.AppendChild(n)
		}
		for n := range root.Descendants() {
			harmful := n.Type == html.ElementNode && slices.Contains(strings.Fields("script style img iframe svg math object embed form link meta base"), n.Data)
			for _, a := range n.Attr {
				link, err := url.Parse(strings.Join(strings.Fields(a.Val), ""))
				harmful = harmful || strings.HasPrefix(a.Key, "on") || a.Key == "src" || a.Key == "style" && strings.Contains(a.Val, "url(") ||
					a.Key == "href" && err == nil && (link.Scheme == "javascript" || link.Scheme == "data")
			}
			if harmful {
				t.Fatalf("%q became %q", text, clean)
			}
		}
	})
}

// BenchmarkCleanHTML shows the same throughput for each size if the time is in proportion to it.
func BenchmarkCleanHTML(b *testing.B) {
	for name, part := range map[string]string{"nested": "<b><i>", "refused": "<x><a onclick=x>", "styled": `<p style="text-align: left;">some words</p>`} {
		for size, bytes := range map[string]int{"10k": 10_000, "1M": 1_000_000} {
			b.Run(name+"/"+size, func(b *testing.B) {
				text := strings.Repeat(part, bytes/len(part))
				b.SetBytes(int64(len(text)))
				for b.Loop() {
					cleanHTML(text)
				}
			})
		}
	}
}
