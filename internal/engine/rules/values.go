package rules

import (
	"bytes"
	"math"
	"slices"
	"strconv"

	"github.com/weftsync/weft/internal/text/usertext"
	"github.com/weftsync/weft/internal/wire"
)

// check returns the rule that a field's value breaks, or "".
func (d *Def) check(f *wire.Field) (rule string) {
	if f.Delta == nil {
		return d.checkValue(f.Value, d.maxLen())
	}
	e := d.element() // a delta changes some elements of a list of numbers
	switch {
	case e == nil || e.Type != "number":
		return Type
	case d.checkLength(f.Delta.Len, d.maxLen()) != "":
		return Length
	}
	for _, run := range f.Delta.Runs {
		for _, v := range run.Values {
			if rule := e.checkNumber(v); rule != "" {
				return rule
			}
		}
	}
	return ""
}

// checkValue is like check for valid JSON, and for the given limit on its length.
func (d *Def) checkValue(v []byte, limit int) (rule string) {
	c := v[0] // the first byte tells the JSON type
	switch d.Type {
	case "number":
		return d.checkNumber(v)
	case "boolean":
		if c == 't' || c == 'f' {
			return ""
		}
	case "ref":
		if c == '"' || c == 'n' {
			return ""
		}
	case "string":
		if c != '"' {
			return Type
		}
		if !fits(v, limit) {
			return Length
		}
		if !d.Rank || isRank(textOf(v)) {
			return ""
		}
	case "enum":
		if c != '"' {
			return Type
		}
		if text := textOf(v); !slices.ContainsFunc(d.Values, func(value string) bool { return value == string(text) }) {
			return Enum
		}
		return ""
	default: // a list
		switch {
		case c == '[' && d.element().Type == "number":
			return d.checkNumbers(v, limit)
		case c == '[':
			return d.checkList(v, limit)
		case c == '{' && d.Type != "array":
			return d.checkList(v, limit)
		}
	}
	return Type
}

// checkNumber accepts null, which is how NaN travels, except in fields where a page must not read it as 0.
func (d *Def) checkNumber(v []byte) (rule string) {
	whole := d.isInteger()
	switch c := v[0]; {
	case c == 'n' && d.Within != nil && d.Within[0] > 0:
		return Range
	case c == 'n':
		return ""
	case c != '-' && (c < '0' || c > '9'):
		return Type
	case !whole && d.Within == nil && fitsFloat32(v):
		return "" // most numbers need no parsing
	}
	n, err := strconv.ParseFloat(string(v), 64)
	bounds := d.Bounds()
	if err != nil || n < bounds[0] || n > bounds[1] {
		return Range
	}
	if whole && n != math.Trunc(n) {
		return Range
	}
	return ""
}

// fitsFloat32 reports whether a number is too short to exceed a float32, and has no exponent.
func fitsFloat32(number []byte) bool {
	const largest = "340282346638528859811704183484516925440"
	return len(number) < len(largest) && bytes.IndexByte(number, 'e') < 0 && bytes.IndexByte(number, 'E') < 0
}

// checkNumbers checks a list of numbers without a decoder, because pages send little else. Cutting at
// commas is right up to the first element that is no number, and that one ends the check.
func (d *Def) checkNumbers(list []byte, limit int) (rule string) {
	n := 0
	e := d.element()
	for rest := bytes.TrimSpace(list[1 : len(list)-1]); len(rest) > 0; n++ {
		var v []byte
		v, rest, _ = bytes.Cut(rest, []byte(","))
		if rule := e.checkNumber(bytes.TrimSpace(v)); rule != "" {
			return rule
		}
	}
	return d.checkLength(n, limit)
}

// checkLength checks a list's number of elements. A tuple must have exactly its limit.
func (d *Def) checkLength(n, limit int) (rule string) {
	tooShort := n < limit && d.Type == "tuple"
	if n > limit || tooShort {
		return Length
	}
	return ""
}

// checkList checks a list, or an object of indices, which is how a typed array travels.
func (d *Def) checkList(v []byte, limit int) (rule string) {
	e := d.element()
	dec := usertext.NewJSONDecoder(v)
	elementLimit := (e.maxLen() + 3) &^ 3 // the client rounds the space for an element up
	_, _ = dec.ReadToken()                // v is valid
	n := 0
	for ; dec.PeekKind() != ']' && dec.PeekKind() != '}'; n++ {
		if v[0] == '{' {
			if name, err := dec.ReadToken(); err != nil || name.String() != strconv.Itoa(n) {
				return Type
			}
		}
		element, err := dec.ReadValue()
		if err != nil {
			return Type
		}
		if rule := e.checkValue(element, elementLimit); rule != "" {
			return rule
		}
	}
	return d.checkLength(n, limit)
}

// fits reports whether a JSON string has at most limit bytes. Where the client has cut one in the middle of a
// character, it ends in U+FFFD, which may take two more.
func fits(v []byte, limit int) bool {
	if len(v)-len(`""`) <= limit {
		return true
	}
	text := textOf(v)
	if len(text) <= limit {
		return true
	}
	return len(text) <= limit+2 && bytes.HasSuffix(text, []byte("\uFFFD"))
}
