package rules

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/weftsync/weft/internal/wire"
)

const schema = `{
"N": {"sync": "document", "fields": {
  "n": {"type": "number", "btype": "uint8", "default": 7}, "f": {"type": "number", "btype": "float32"}, "b": {"type": "boolean"},
  "s": {"type": "string", "maxLength": 4}, "e": {"type": "enum", "values": ["y", "x"]}, "r": {"type": "ref"},
  "t": {"type": "tuple", "length": 2, "elementDef": {"type": "number", "btype": "float64"}},
  "a": {"type": "array", "maxLength": 2, "elementDef": {"type": "string", "maxLength": 3}},
  "buf": {"type": "buffer", "size": 3, "elementDef": {"type": "number", "btype": "int8"}}, "bin": {"type": "binary", "maxLength": 2},
  "html": {"type": "string", "maxLength": 32}, "url": {"type": "string"}}},
"V": {"sync": "document", "versions": ["v1", "v2"], "fields": {
  "n": {"type": "number", "btype": "uint8"}, "t": {"type": "tuple", "length": 1, "elementDef": {"type": "boolean"}}}},
"P": {"sync": "ephemeral", "fields": {}}, "S": {"sync": "document", "singleton": true, "fields": {}}}`

func testSet(t testing.TB) *Set {
	c := Config{RefuseUnknown: true, HTML: []Field{{"N", "html"}}, URLs: []Field{{"N", "url"}}}
	c.CleanHTML = func(text string) string { return strings.ReplaceAll(text, "<", "") }
	if err := json.Unmarshal([]byte(schema), &c.Schema); err != nil {
		t.Fatal(err)
	}
	return Current(New(c))
}

func parse(patch string) *wire.List {
	m, err := wire.NewParser(wire.Limits{}).Parse([]byte(`{"type":"patch","documentPatches":[` + patch + `]}`))
	if err != nil || m.Kind != wire.Patch {
		return nil
	}
	return &m.Document
}

func show(patches ...wire.ComponentPatches) (text string) {
	for _, patch := range patches {
		for _, p := range patch {
			text += string(p.Key) + "("
			for _, f := range p.Fields {
				text += fmt.Sprintf("%s=%s ", f.Name, f.Value)
			}
			text = strings.TrimSpace(text) + ")"
		}
	}
	return strings.ReplaceAll(text, `"`, "")
}

var values = map[string][]string{
	"": {
		`"n":255`, `"n":null`, `"n":1e2`, `"f":-3.4028234663852886e38`, `"b":false`, `"s":"\u00e9é"`, `"s":"abc\ufffd"`, `"e":"\u0078"`, `"r":null`,
		`"r":"gone"`, `"t":[1, null]`, `"t":{"0":1,"1":2}`, `"a":[]`, `"a":["abcd",","]`, `"buf":[ ]`, `"buf":{}`, `"buf":{"0":-128}`, `"bin":[0,255]`,
		`"buf":{"__buf":1,"len":3,"runs":[[1,[2,null]]]}`, `"_version":null`, `"html":"a\nb"`, `"url":""`, `"url":"/a:b"`, `"url":" HTTPS://x"`,
	},
	Type: {
		`"n":"1"`, `"n":{}`, `"b":1`, `"b":null`, `"s":null`, `"e":0`, `"r":5`, `"t":null`, `"t":["1,",2]`, `"t":[[1,2]]`, `"t":{"length":2}`, `"a":5`,
		`"a":{}`, `"a":[null]`, `"bin":null`, `"s":{"__buf":1,"len":1,"runs":[]}`, `"buf":{"__buf":1,"len":1,"runs":[[0,["x"]]]}`, `"_exists":1`,
	},
	Range:   {`"n":256`, `"n":-1`, `"n":1.5`, `"f":1e39`, `"t":[1e999,0]`, `"bin":[256]`},
	Length:  {`"s":"ééa"`, `"t":[1]`, `"t":[1,2,3]`, `"a":["","",""]`, `"a":["abcde"]`, `"buf":{"__buf":1,"len":4,"runs":[]}`},
	Enum:    {`"e":"z"`},
	Version: {`"_version":"v1"`},
	Unknown: {`"other":1`, `"constructor":1`},
	HTML:    {`"html":"<b>"`, `"html":"\u003cb>"`},
	URL:     {`"url":"javascript:x"`, `"url":"\u0001 Java\nScript:x"`, `"url":"data:text/html,x"`},
}

func TestValues(t *testing.T) {
	s := testSet(t)
	for rule, fields := range values {
		for _, field := range fields {
			got := ""
			for _, v := range s.Inspect(parse(`{"e/N":{`+field+`}}`), false) {
				got += v.Rule
			}
			if got != rule {
				t.Errorf("%s breaks %q, want %q", field, got, rule)
			}
		}
	}
}

func TestComponents(t *testing.T) {
	s := testSet(t)
	for _, c := range []struct {
		patch    string
		presence bool
		rule     string
	}{
		{`"e/X":{}`, false, Unknown}, {canaryKey + `:{"n":1}`, false, ""}, {`"e/X":{"_exists":false}`, false, ""}, {`"e/P":{}`, false, Place}, {`"e/P":{}`, true, ""},
		{`"e/N":{"_exists":false}`, true, Place}, {`"N":{}`, false, Place}, {`"e/S":{}`, false, Place}, {`"SINGLETON/N":{}`, false, Place},
		{`"SINGLETON/S":{}`, false, ""}, {`"__proto__":{"_exists":false}`, false, Place},
		{`"e/V":{"_exists":true,"_version":"v1","n":"old","gone":1}`, false, ""}, {`"e/V":{"_exists":true,"_version":null,"t":null}`, false, Type},
		{`"e/V":{"_exists":true,"n":"old"}`, false, Type},
		{`"e/V":{"_exists":true,"_version":"v2","n":"old"}`, false, Type}, {`"e/V":{"n":"old"}`, false, Type}, {`"e/V":{"gone":1}`, false, ""},
		{`"e/V":{"_exists":true,"_version":"v3"}`, false, Version},
	} {
		got := ""
		for _, v := range s.Inspect(parse("{"+c.patch+"}"), c.presence) {
			got += v.Rule
		}
		if got != c.rule {
			t.Errorf("%s, presence %t: breaks %q, want %q", c.patch, c.presence, got, c.rule)
		}
	}
}

func TestOnlyTheWrongPartIsLeftOut(t *testing.T) {
	s := testSet(t)
	l := parse(`{"a/N":{"n":300,"b":true,"html":"<b","toString":1},"b/N":{"other":1},"c/N":{"_exists":true},"c/V":{"_exists":true,"_version":"v3"},"d/X":{}}`)
	corrections := s.LeaveOut(l, s.Inspect(l, false))
	if got, want := show(l.Patches...), `a/N(b=true html=b)`; got != want {
		t.Errorf("%s is left, want %s", got, want)
	}
	if got, want := show(corrections...), `a/N(weft:only=0 n=7 html=)a/N()b/N()c/N()c/V()d/X()`; got != want {
		t.Errorf("the page is told %s, want %s", got, want)
	}
}

func TestRepairKeepsWhatItCan(t *testing.T) {
	l := parse(`{"a/N":{"t":null,"s":"abcé","e":"z","other":1,"url":"x:y"},"c/V":{"_exists":true,"_version":"v3","n":1}}`)
	Repair(testSet(t).Inspect(l, false))
	if got, want := show(l.Patches...), `a/N(t=[0,0] s=abc e=x url=)c/V(_exists=true _version=v2 n=1)`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// Whatever is left out or repaired, what remains obeys the rules, and so does every example.
func FuzzRepairedPatchesAreValid(f *testing.F) {
	for _, fields := range values {
		for _, field := range fields {
			f.Add(`{"e/N":{`+field+`},"e/V":{"_exists":true,"_version":"v9",`+field+`}}`, len(field)%2 == 0)
		}
	}
	s := testSet(f)
	f.Fuzz(func(t *testing.T, patch string, repair bool) {
		l := parse(patch)
		if l == nil {
			return
		}
		found := s.Inspect(l, false)
		for _, v := range found {
			if v.Example != nil && !json.Valid(v.Example) {
				t.Errorf("the example %s is not JSON", v.Example)
			}
		}
		if repair {
			Repair(found)
		} else {
			s.LeaveOut(l, found)
		}
		for _, v := range s.Inspect(l, false) {
			if v.entry.Fields != nil {
				t.Errorf("%s remains", &v)
			}
		}
	})
}
