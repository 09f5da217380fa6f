package wire

import (
	"bytes"
	"maps"
	"slices"
)

// LongestParsed is the longest message of a read-only session that is parsed as it came, in bytes. A
// longer one goes through [Parser.Skim] first.
const LongestParsed = 1 << 20

// maxSkimmedMember is the longest member that Skim copies, in bytes.
const maxSkimmedMember = LongestParsed / 4

// Skim shortens a message whose patches will be discarded to about [LongestParsed] bytes, and needs
// no more memory than that. The result has no document patches and no conditions. It asks for the state
// of the components that the patches name or, if those are too many, for the whole document. Skim returns
// nil if the text is not a JSON object.
func (p *Parser) Skim(data []byte) []byte {
	p.data = data
	p.rd = *bytes.NewBuffer(data)
	p.dec.Reset(&p.rd, lenient...)
	if p.dec.PeekKind() != '{' {
		return nil
	}
	var keys []byte
	kept, patches, all := map[string][]byte{}, false, false
	err := p.each(func(name []byte) error {
		if string(name) == `"documentPatches"` {
			return p.eachKey(&patches, func(key []byte) {
				if all = all || len(keys)+len(key) > LongestParsed; !all {
					keys = append(append(keys, key...), `:{"_exists":0},`...)
				}
			})
		}
		value, err := p.value()
		if members[string(name)] != nil && !isCondition(name) && !bytes.HasPrefix(name, []byte(`"weft:`)) { // only a node may add those
			kept[string(name)] = value // the last one counts
		}
		return err
	})
	if err != nil {
		return nil
	}
	head := []byte{'{'}
	for _, name := range slices.Sorted(maps.Keys(kept)) {
		value := kept[name]
		if len(value) > maxSkimmedMember {
			if name == `"ephemeralPatches"` {
				all = true // without it, nobody knows which deletions must wait
				continue
			}
			value = []byte("null") // refused by Parse
		}
		head = append(append(append(append(head, name...), ':'), value...), ',')
	}
	switch {
	case all || len(head)+len(keys) > LongestParsed:
		return append(head, `"weft:tell":[{}],"weft:tellAll":true}`...)
	case patches:
		head = append(append(head, `"weft:tell":[{`...), bytes.TrimSuffix(keys, []byte{','})...)
		return append(head, "}]}"...)
	}
	return append(bytes.TrimSuffix(head, []byte{','}), '}')
}

// eachKey reads a list of patches and calls f with each key. It sets found if there is a patch, and
// skips whatever has another shape.
func (p *Parser) eachKey(found *bool, f func(key []byte)) error {
	if p.dec.PeekKind() != '[' {
		return p.dec.SkipValue()
	}
	_, err := p.dec.ReadToken()
	for err == nil && p.dec.PeekKind() != ']' {
		if *found = true; p.dec.PeekKind() != '{' {
			err = p.dec.SkipValue()
			continue
		}
		err = p.each(func(key []byte) error {
			f(key)
			return p.dec.SkipValue()
		})
	}
	if err == nil {
		_, err = p.dec.ReadToken()
	}
	return err
}

func (p *Parser) readCorrectAll(m *Message) error {
	m.CorrectAll = p.dec.PeekKind() == 't'
	return p.dec.SkipValue()
}
