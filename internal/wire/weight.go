package wire

import "bytes"

// Weight estimates the bytes needed to parse a message: the text, the [Parser]'s buffers, and the
// garbage from growing them. It errs on the high side.
func Weight(text []byte) int {
	const perValue, perName = 48, 128
	return len(text) + perValue*bytes.Count(text, []byte{','}) + perName*bytes.Count(text, []byte{':'})
}

// maxPinned is the longest text that unused list elements may keep alive by pointing into it.
const maxPinned = 4 << 10

// Done releases the last message, except for buffers that are worth reusing.
func (p *Parser) Done() {
	if p.kept > maxRetained || len(p.data) > maxPinned {
		p.forget()
	}
	p.data, p.violation, p.key = nil, nil, nil
	p.rd = bytes.Buffer{}
	p.dec.Reset(&p.rd, lenient...)
}
