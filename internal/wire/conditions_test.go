package wire

import "testing"

func TestParseConditions(t *testing.T) {
	const expect = `{"a/note":{"text":{"__sha256":"915c4962dcba1db2"},"y":null},"b/note":{"_exists":false}}`
	p := NewParser(Limits{})
	m, err := p.Parse([]byte(`{"expect" : ` + expect + `,"after":"tab.4","first":3.0,"type":"patch"}`))
	if err != nil || string(m.Expect.Raw) != expect || string(m.After) != `"tab.4"` || m.First != 3 {
		t.Fatalf("%+v, %v", m, err)
	}
	if c := m.Expect.Patches[0]; len(c) != 2 || string(c[0].Fields[1].Value) != "null" || c[0].Exists != Updates || c[1].Exists != Deletes {
		t.Errorf("expects %+v", c)
	}
	for text, want := range map[string]bool{
		`{"type":"patch"}`:                                                        false,
		`{"type":"patch","expect":{}}`:                                            true,
		`{"type":"patch","after":"tab.1"}`:                                        true,
		`{"type":"patch","first":1}`:                                              true,
		`{"type":"patch","expect":{"a":{"f":{"__sha256":1}}}}`:                    true,
		`{"type":"reconnect","protocolVersion":2,"expect":1,"after":1,"first":1}`: false,
	} {
		if m, err := p.Parse([]byte(text)); err != nil || m.IsConditional() != want {
			t.Errorf("%s: %+v, %v", text, m, err)
		}
	}
}

func TestMalformedConditions(t *testing.T) {
	const after, first = "after must be a messageId of the form TAB.NUMBER", "first must be a whole number from 1 to 2^53-1"
	for member, want := range map[string]string{
		`"expect":null`:                     "expect must be an object",
		`"expect":[{}]`:                     "expect must be an object",
		`"expect":{"a/B":"x"}`:              `expect["a/B"] must be an object`,
		`"expect":{"a/B":{"_exists":"no"}}`: `expect["a/B"]["_exists"] must be true or false`,
		`"after":1.5`:                       after,
		`"after":null`:                      after,
		`"after":"tab"`:                     after,
		`"after":"tab.0"`:                   after,
		`"first":"1"`:                       "first must be a number",
		`"first":0`:                         first,
		`"first":1.5`:                       first,
		`"first":1e999`:                     first,
	} {
		text, p := []byte(`{"type":"patch",`+member+`}`), NewParser(Limits{})
		if _, err := p.Parse(text); err == nil || err.Error() != want {
			t.Errorf("%s: %v, want %s", member, err, want)
		}
		p.SkipsConditions = true
		if m, err := p.Parse(text); err != nil || m.Kind != Patch || m.IsConditional() {
			t.Errorf("%s as an unknown member: %+v, %v", member, m, err)
		}
	}
}

func TestEveryMemberMayBeMalformedAtOnce(t *testing.T) {
	text := "{"
	for name := range members {
		text += name + ":null,"
	}
	if _, err := NewParser(Limits{}).Parse([]byte(text + `"type":"patch"}`)); err == nil {
		t.Errorf("%s is accepted", text)
	}
}
