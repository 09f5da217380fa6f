package schema1

import (
	"fmt"
	"regexp"
	"strconv"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/weftsync/weft/internal/wire"
)

// value is a field's JSON, or a list of it once a delta was applied. The zero value is no value.
type value struct {
	text string
	list []string // not nil for a list
	size int      // of the JSON
}

func plain(text []byte) value { return value{text: string(text), size: len(text)} }

func (v value) appendJSON(b []byte) []byte {
	if v.list == nil {
		return append(b, v.text...)
	}
	b = append(b, '[')
	for i, element := range v.list {
		if i > 0 {
			b = append(b, ',')
		}
		b = append(b, element...)
	}
	return append(b, ']')
}

// with returns the value after a buffer delta, and makes v unusable. As in JavaScript, a string is
// a list of UTF-16 units, and any other truthy value leaves holes where a list would get zeros.
func (v value) with(d *wire.Delta) value {
	filler := "0"
	if v.list == nil {
		text := v.text
		v = value{list: []string{}, size: len("[]")}
		switch number, err := strconv.ParseFloat(text, 64); {
		case text == "", text == "null", text == "false", err == nil && number == 0:
		case text[0] == '[':
			for _, element := range parts([]byte(text)) {
				v.push(string(element))
			}
		case text[0] == '"':
			v.pushUnits(text)
		default:
			filler = "null"
		}
	}
	for len(v.list) > d.Len {
		last := len(v.list) - 1
		v.size -= len(v.list[last]) + min(last, len(","))
		v.list = v.list[:last]
	}
	for len(v.list) < d.Len {
		v.push(filler)
	}
	for _, run := range d.Runs {
		for i, element := range run.Values {
			if at := run.Offset + int64(i); at >= 0 && at < int64(d.Len) {
				v.size += len(element) - len(v.list[at])
				v.list[at] = string(element)
			}
		}
	}
	return v
}

func (v *value) push(element string) {
	v.size += len(element) + min(len(v.list), len(","))
	v.list = append(v.list, element)
}

// character matches one character of a JSON string, escaped or not.
var character = regexp.MustCompile(`(?s)\\u....|\\.|.`)

// pushUnits adds each UTF-16 unit of a JSON string as a string of its own.
func (v *value) pushUnits(text string) {
	quoted := string(wire.Canonical([]byte(text)))
	for _, c := range character.FindAllString(quoted[1:len(quoted)-1], -1) {
		if r, _ := utf8.DecodeRuneInString(c); utf16.RuneLen(r) == 2 {
			high, low := utf16.EncodeRune(r)
			v.push(fmt.Sprintf(`"\u%x"`, high))
			v.push(fmt.Sprintf(`"\u%x"`, low))
		} else {
			v.push(`"` + c + `"`)
		}
	}
}
