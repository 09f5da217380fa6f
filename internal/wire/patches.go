package wire

import (
	"fmt"
	"math"
	"slices"

	"github.com/weftsync/weft/internal/memory/pieces"
)

func (p *Parser) readDocument(m *Message) error { return p.list(&m.Document) }
func (p *Parser) readPresence(m *Message) error { return p.list(&m.Presence) }
func (p *Parser) readCorrect(m *Message) error  { return p.list(&m.Correct) }

func (l *List) reset() {
	l.Raw, l.Patches, l.Deltas = nil, l.Patches[:0], 0
}

// list reads a list of patches.
func (p *Parser) list(l *List) error {
	l.reset()
	if p.dec.PeekKind() != '[' {
		return p.skipInvalid("", "must be a list")
	}
	if _, err := p.dec.ReadToken(); err != nil {
		return err
	}
	start := int(p.dec.InputOffset()) - 1
	for p.dec.PeekKind() != ']' {
		p.index++
		p.key = nil
		var patch *ComponentPatches
		l.Patches, patch = extend(p, l.Patches)
		*patch = (*patch)[:0]
		if err := p.patch(l, patch); err != nil {
			return err
		}
	}
	if _, err := p.dec.ReadToken(); err != nil {
		return err
	}
	l.Raw = p.data[start:p.dec.InputOffset()]
	return nil
}

// patch reads an object of component patches.
func (p *Parser) patch(l *List, patch *ComponentPatches) error {
	if p.dec.PeekKind() != '{' {
		return p.skipInvalid("", "must be an object")
	}
	var seen names
	err := p.each(func(key []byte) error {
		p.key = key
		at := seen.find(key, len(*patch), func(i int) []byte { return (*patch)[i].Key })
		var c *ComponentPatch
		if at >= 0 {
			c = &(*patch)[at] // duplicate key: the last wins
		} else {
			*patch, c = extend(p, *patch)
		}
		c.Key, c.Exists, c.Fields = key, Updates, c.Fields[:0]
		if p.kept > maxRetained && cap(c.Fields) == 0 {
			return p.exactComponent(l, c)
		}
		return p.component(l, c)
	})
	p.key = nil
	return err
}

// exactComponent is [Parser.component] for a large message, whose lists are not reused. Spare capacity would be a
// third of its memory, and growing each list would make as much garbage again.
func (p *Parser) exactComponent(l *List, c *ComponentPatch) error {
	c.Fields = p.scratch
	err := p.component(l, c)
	read := c.Fields
	if p.scratch = nil; len(read) > maxScratch {
		return err
	}
	c.Fields = slices.Clone(read)
	if len(read) == 0 {
		c.Fields = nil
	}
	p.scratch = read[:0]
	return err
}

// maxScratch is the most fields that [Parser.exactComponent] copies.
const maxScratch = 256

const existsName = `"_exists"`

// component reads an object of fields.
func (p *Parser) component(l *List, c *ComponentPatch) error {
	if p.dec.PeekKind() != '{' {
		return p.skipInvalid("", "must be an object")
	}
	var seen names
	return p.each(func(name []byte) (err error) {
		at := seen.find(name, len(c.Fields), func(i int) []byte { return c.Fields[i].Name })
		var f *Field
		if at >= 0 {
			f = &c.Fields[at]
		} else {
			c.Fields, f = extend(p, c.Fields)
		}
		f.Name, f.Delta = name, nil
		if p.dec.PeekKind() == '{' {
			err = p.object(f)
		} else {
			f.Value, err = p.value()
		}
		if err != nil {
			return err
		}
		if f.Delta != nil {
			l.Deltas++
		}
		if string(name) == existsName {
			c.Exists = Updates
			switch f.Value[0] {
			case 't':
				c.Exists = Creates
			case 'f':
				c.Exists = Deletes
			}
		}
		return nil
	})
}

// object reads a field value that is an object. It is a buffer delta if its __buf is the number 1.
// __buf may come last, and len and runs mean nothing in other objects, so faults are reported only
// at the end.
func (p *Parser) object(f *Field) error {
	before := p.violation
	var lenFault, runsFault *Violation
	marked, hasLen, hasRuns := false, false, false
	end := int(p.dec.InputOffset())
	p.deltas, f.Delta = extend(p, p.deltas)
	f.Delta.Len, f.Delta.Runs = 0, f.Delta.Runs[:0]
	err := p.each(func(name []byte) (err error) {
		p.violation = nil
		switch string(name) {
		case `"__buf"`:
			var n float64
			n, err = p.number()
			marked = n == 1
		case `"len"`:
			hasLen = true
			f.Delta.Len, err = p.deltaLength(f.Name)
			lenFault = p.violation
		case `"runs"`:
			hasRuns = true
			err = p.deltaRuns(f)
			runsFault = p.violation
		default:
			err = p.dec.SkipValue()
		}
		return err
	})
	p.violation = before
	if err != nil {
		return err
	}
	f.Value = valueAfter(p.data, end, int(p.dec.InputOffset()))
	switch {
	case !marked:
		p.deltas, f.Delta = p.deltas[:len(p.deltas)-1], nil
	case p.violation != nil:
	case !hasLen:
		p.addViolation(member(f.Name, ".len"), "is missing")
	case !hasRuns:
		p.addViolation(member(f.Name, ".runs"), "is missing")
	case lenFault != nil:
		p.violation = lenFault
	case runsFault != nil:
		p.violation = runsFault
	}
	return nil
}

// valueAfter returns the object in data[from:to], where from is the end of its name. It strips the
// colon and white space.
func valueAfter(data []byte, from, to int) []byte {
	for data[from] != '{' {
		from++
	}
	return data[from:to]
}

func member(name []byte, rest string) string { return "[" + shorten(name) + "]" + rest }

func (p *Parser) deltaLength(field []byte) (int, error) {
	if p.dec.PeekKind() != '0' {
		return 0, p.skipInvalid(member(field, ".len"), "must be a number")
	}
	n, err := p.number()
	if err != nil {
		return 0, err
	}
	switch {
	case n < 0 || n != math.Trunc(n):
		p.addViolation(member(field, ".len"), "must be a whole number")
		return 0, nil
	case n > float64(p.limits.MaxBufferLength):
		p.addViolation(member(field, ".len"), fmt.Sprintf("is over the limit of %d", p.limits.MaxBufferLength))
		return 0, nil
	}
	return int(n), nil
}

func (p *Parser) deltaRuns(f *Field) error {
	f.Delta.Runs = f.Delta.Runs[:0]
	if p.dec.PeekKind() != '[' {
		return p.skipInvalid(member(f.Name, ".runs"), "must be a list")
	}
	if _, err := p.dec.ReadToken(); err != nil {
		return err
	}
	for i := 0; p.dec.PeekKind() != ']'; i++ {
		if err := p.deltaRun(f, i); err != nil {
			return err
		}
	}
	_, err := p.dec.ReadToken()
	return err
}

// deltaRun reads [offset, [values…]] and skips any further elements.
func (p *Parser) deltaRun(f *Field, i int) error {
	reportInvalid := func(problem string) {
		p.addViolation(member(f.Name, fmt.Sprintf(".runs[%d]", i)), problem)
	}
	if p.dec.PeekKind() != '[' {
		reportInvalid("must be [offset, [values]]")
		return p.dec.SkipValue()
	}
	if _, err := p.dec.ReadToken(); err != nil {
		return err
	}
	var run *Run
	f.Delta.Runs, run = extend(p, f.Delta.Runs)
	run.Offset, run.Values = -1, run.Values[:0]
	parts := 0
	for ; p.dec.PeekKind() != ']'; parts++ {
		kind := p.dec.PeekKind()
		switch {
		case parts == 0 && kind == '0':
			offset, err := p.number()
			if err != nil {
				return err
			}
			run.Offset = wholeOffset(offset)
		case parts == 1 && kind == '[':
			if err := p.runValues(run); err != nil {
				return err
			}
		default:
			if parts < 2 {
				reportInvalid("must be [offset, [values]]")
			}
			if err := p.dec.SkipValue(); err != nil {
				return err
			}
		}
	}
	if parts < 2 {
		reportInvalid("must be [offset, [values]]")
	}
	_, err := p.dec.ReadToken()
	return err
}

// invalidOffset is an offset that puts any run out of bounds.
const invalidOffset = math.MinInt64 / 2

// wholeOffset converts a double to an offset. JavaScript silently accepts a fractional or huge
// offset and writes no element.
func wholeOffset(f float64) int64 {
	if f != math.Trunc(f) || math.Abs(f) > 1<<53 {
		return invalidOffset
	}
	return int64(f)
}

func (p *Parser) runValues(run *Run) error {
	if _, err := p.dec.ReadToken(); err != nil {
		return err
	}
	for p.dec.PeekKind() != ']' {
		v, err := p.value()
		if err != nil {
			return err
		}
		var value *[]byte
		run.Values, value = extend(p, run.Values)
		*value = v
	}
	_, err := p.dec.ReadToken()
	return err
}

// extend grows s by one element. It does not clear the element, so inner slices from an earlier use
// are reused.
func extend[T any](p *Parser, s []T) ([]T, *T) {
	if n := cap(s); len(s) < n {
		s = s[:len(s)+1]
	} else {
		var zero T
		s = append(pieces.GrowList(s), zero)
		p.kept += cap(s) - n
	}
	return s, &s[len(s)-1]
}

// names looks up a name among those seen so far in an object: by linear search while there are few,
// then with a map.
type names map[string]int

const linearSearchLimit = 24

func (seen *names) find(name []byte, n int, at func(int) []byte) int {
	if n < linearSearchLimit {
		for i := range n {
			if string(at(i)) == string(name) {
				return i
			}
		}
		return -1
	}
	if *seen == nil {
		*seen = make(names, 2*n)
		for i := range n {
			(*seen)[string(at(i))] = i
		}
	}
	if i, ok := (*seen)[string(name)]; ok {
		return i
	}
	(*seen)[string(name)] = n
	return -1
}
