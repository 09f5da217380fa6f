package engine

import (
	"iter"
	"math"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/weftsync/weft/internal/pieces"
	"github.com/weftsync/weft/room/protocol"
)

// value is a field's content: verbatim JSON, or a long list split into elements for future deltas.
// The zero value means no value.
type value struct {
	raw string
	arr *array
}

// longList is the length at which a list is split into elements. This happens on arrival, when the
// cost is proportional to the message, rather than when a small delta changes the list. Splitting a
// shorter list would use several times as much memory.
const longList = 256

// newValue stores a value from a message. Each value is copied separately, so one that outlives the
// others does not keep their text in memory.
func newValue(text []byte, epoch uint64) value {
	if len(text) >= longList && text[0] == '[' {
		return listed(newArray(elements(text), math.MaxInt, epoch))
	}
	switch string(text) { // avoid allocating for the most common values
	case "true":
		return value{raw: "true"}
	case "false":
		return value{raw: "false"}
	}
	return value{raw: pieces.String(text)}
}

// listed converts an array to a value. A short array is always stored as text, so that it is the
// same after a save and load.
func listed(a *array) value {
	v := value{arr: a}
	if v.len() < longList {
		v = value{raw: string(v.appendJSON(make([]byte, 0, longList)))}
	}
	return v
}

func (v value) isZero() bool { return v.arr == nil && v.raw == "" }

func (v value) len() int {
	if v.arr != nil {
		return max(len("[]"), v.arr.size+1)
	}
	return len(v.raw)
}

// memory estimates the value's memory use in bytes.
func (v value) memory() int {
	const shortest, perArray = 8, 64
	switch {
	case v.arr != nil:
		return perArray + v.arr.memory
	case v.raw == "":
		return 0
	}
	return max(shortest, len(v.raw))
}

func (v value) appendJSON(b []byte) []byte {
	if v.arr != nil {
		return v.arr.appendJSON(b)
	}
	if len(v.raw) <= min(longList, cap(b)-len(b)) { // nearly all values; saves two calls each
		return append(b, v.raw...)
	}
	return pieces.Append(b, v.raw)
}

// applyDelta returns the array that results from applying d to v.
//
// Only arrays and values that are falsy in JavaScript are meaningful bases for a delta. For other
// values it matches the published server, so that a document means the same on both: a string is a
// list of its UTF-16 code units, and anything else has no length, which leaves holes that JSON
// encodes as null. (The exception is an object with a length member. That server would copy from
// it, but here it has no length either.)
//
// It returns false if the result would have too many elements that come from neither the delta nor
// the old array; see maxUnnamed.
func (v value) applyDelta(d *protocol.Delta, unnamed int, epoch uint64) (_ value, ok bool) {
	if !v.takes(d, unnamed) {
		return v, false
	}
	old := v.arr
	switch {
	case old != nil:
	case strings.HasPrefix(v.raw, "["):
		old = newArray(elements([]byte(v.raw)), d.Len, epoch)
	case strings.HasPrefix(v.raw, `"`):
		old = newArray(units(firstCharacters(v.raw, d.Len)), d.Len, epoch)
	default:
		old = &array{epoch: epoch}
	}
	return listed(old.apply(d, v.filler(), epoch)), true
}

// takes reports whether d adds no more than the given number of unwritten elements to v.
func (v value) takes(d *protocol.Delta, unnamed int) bool {
	n := 0
	if v.arr != nil {
		n = v.arr.n
	} else if d.Len > unnamed && strings.HasPrefix(v.raw, "[") {
		for range elements([]byte(v.raw)) {
			n++
		}
	}
	return mayApply(d, n, v.filler(), unnamed)
}

// filler returns the elements that a delta adds to v where no run writes.
func (v value) filler() *chunk {
	if v.raw == "" || v.raw[0] == '[' || v.raw[0] == '"' || isFalsy(v.raw) {
		return zeros
	}
	return nulls
}

// isFalsy reports whether a JSON value other than a string, list or object is falsy in JavaScript.
func isFalsy(raw string) bool {
	switch raw[0] {
	case 'n', 'f':
		return true
	case 't', '{':
		return false
	}
	const longestZero = 1 << 10 // a short delta must not cost the parsing of megabytes
	if len(raw) > longestZero {
		return false
	}
	f, _ := strconv.ParseFloat(raw, 64)
	return f == 0
}

// elements yields the elements of a JSON list.
func elements(list []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for rest := list[1:]; ; {
			for rest[0] <= ' ' || rest[0] == ',' {
				rest = rest[1:]
			}
			if rest[0] == ']' {
				return
			}
			n := valueLen(rest)
			if !yield(rest[:n]) {
				return
			}
			rest = rest[n:]
		}
	}
}

// valueLen returns the length of the JSON value at the start of text. The value must be valid and
// inside a list. A short message may cause a lot of text to be split, so valueLen only scans for
// the end.
func valueLen(text []byte) int {
	depth := 0
	for i := 0; ; i++ {
		switch c := text[i]; c {
		case '"':
			for i++; text[i] != '"'; i++ {
				if text[i] == '\\' {
					i++
				}
			}
		case '[', '{':
			depth++
			continue
		case ']', '}':
			if depth == 0 {
				return i
			}
			depth--
		default:
			if depth == 0 && (c <= ' ' || c == ',') {
				return i
			}
			continue
		}
		if depth == 0 {
			return i + 1
		}
	}
}

// firstCharacters cuts a JSON string after n characters or escapes, so that the rest costs nothing.
func firstCharacters(text string, n int) []byte {
	end := 1
	for ; n > 0 && end < len(text)-1; n-- {
		end += characterLen(text[end:])
	}
	return append([]byte(text[:end]), '"')
}

// characterLen returns the length of the character or escape that starts s, which is part of a JSON
// string.
func characterLen[T string | []byte](s T) int {
	switch {
	case s[0] == '\\' && s[1] == 'u':
		return 6
	case s[0] == '\\':
		return 2
	}
	n := 1
	for n < len(s) && s[n]&0xC0 == 0x80 {
		n++
	}
	return n
}

// units yields the UTF-16 units of a JSON string, each as a JSON string.
func units(text []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		canonical := protocol.Canonical(text)
		for s := canonical[1 : len(canonical)-1]; len(s) > 0; {
			n := characterLen(s)
			if char, size := utf8.DecodeRune(s[:n]); char > 0xFFFF && size == n {
				high, low := utf16.EncodeRune(char)
				if !yield(quotedUnit(high)) || !yield(quotedUnit(low)) {
					return
				}
			} else if !yield(append(append([]byte{'"'}, s[:n]...), '"')) {
				return
			}
			s = s[n:]
		}
	}
}

func quotedUnit(r rune) []byte {
	return []byte(`"\u` + strconv.FormatInt(int64(r), 16) + `"`)
}
