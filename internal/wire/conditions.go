package wire

import (
	"bytes"
	"math"
	"strconv"
)

// SplitID returns the parts of a messageId of the form TAB.NUMBER, which is given as JSON. The tab keeps the opening quote.
// For another id, the number is 0.
func SplitID(id []byte) (tab []byte, number int64) {
	tab, digits, _ := bytes.Cut(bytes.TrimSuffix(id, []byte(`"`)), []byte("."))
	n, _ := strconv.ParseUint(string(digits), 10, 53)
	return tab, int64(n)
}

// isCondition reports whether a quoted name is that of a member which makes an edit conditional.
func isCondition(name []byte) bool {
	return string(name) == `"expect"` || string(name) == `"after"` || string(name) == `"first"`
}

// readExpect leaves the values unchecked: one that looks like a malformed digest may be what the room has.
func (p *Parser) readExpect(m *Message) error {
	l, start := &m.Expect, int(p.dec.InputOffset())
	l.reset()
	if p.dec.PeekKind() != '{' {
		return p.skipInvalid("", "must be an object")
	}
	var patch *ComponentPatches
	l.Patches, patch = extend(p, l.Patches)
	*patch = (*patch)[:0]
	if err := p.patch(l, patch); err != nil {
		return err
	}
	for _, c := range *patch {
		for _, f := range c.Fields {
			if c.Exists == Updates && string(f.Name) == existsName {
				p.key = c.Key
				p.addViolation(member(f.Name, ""), "must be true or false")
			}
		}
	}
	l.Raw = valueAfter(p.data, start, int(p.dec.InputOffset()))
	return nil
}

func (p *Parser) readAfter(m *Message) (err error) {
	m.After, err = p.value()
	if _, number := SplitID(m.After); err == nil && (m.After[0] != '"' || number == 0) {
		p.addViolation("", "must be a messageId of the form TAB.NUMBER")
	}
	return err
}

func (p *Parser) readFirst(m *Message) error {
	n, err := p.number()
	if n < 1 || n >= 1<<53 || n != math.Trunc(n) {
		p.addViolation("", "must be a whole number from 1 to 2^53-1")
		n = 0
	}
	m.First = int64(n)
	return err
}
