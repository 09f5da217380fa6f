// Package value stores the value of one field. It knows no component and no timestamp.
//
// A [Value] is the JSON that arrived, byte for byte. A long list is split into chunks, so that a buffer delta,
// such as a new point of a pen stroke, costs only the chunks that it touches.
//
// Values are shared between a document and its snapshots. Each function that builds a list takes the document's
// epoch, a counter that rises with every snapshot, and changes in place only chunks of that epoch.
//
//	value.go    Value, its size and its text
//	delta.go    what a buffer delta means, and how much it may add
//	array.go    the chunks of a long list
//	compare.go  equality
//	link.go     values that name an entity
package value

import (
	"iter"
	"math"

	"github.com/weftsync/weft/internal/memory/pieces"
)

// Value is a field's content: verbatim JSON, or a long list split into elements for future deltas.
// The zero value means no value.
type Value struct {
	raw string
	arr *array
}

// longList is the length at which a list is split into elements. This happens on arrival, when the
// cost is proportional to the message, rather than when a small delta changes the list. Splitting a
// shorter list would use several times as much memory.
const longList = 256

// New stores a value from a message. The text is copied, so that a long-lived value does not keep its whole
// message in memory.
func New(text []byte, epoch uint64) Value {
	if IsLongList(text) {
		return fromArray(newArray(elements(text), math.MaxInt, epoch))
	}
	switch string(text) { // avoid allocating for the most common values
	case "true":
		return Value{raw: "true"}
	case "false":
		return Value{raw: "false"}
	}
	return Value{raw: pieces.String(text)}
}

// Copy is [New] for a string.
func Copy(text string, epoch uint64) Value {
	if IsLongList(text) {
		return New([]byte(text), epoch)
	}
	return Value{raw: pieces.Clone(text)}
}

// IsLongList reports whether [New] splits a value.
func IsLongList[T []byte | string](text T) bool { return len(text) >= longList && text[0] == '[' }

// Of returns the value with the given JSON, without splitting a list.
func Of(raw string) Value { return Value{raw: raw} }

// fromArray converts an array to a value. A short array is always stored as text, so that it is the
// same after a save and load.
func fromArray(a *array) Value {
	v := Value{arr: a}
	if v.Len() < longList {
		v = Value{raw: string(v.AppendJSON(make([]byte, 0, longList)))}
	}
	return v
}

// Raw returns the value's JSON, or "" for a long list and for the zero value.
func (v Value) Raw() string { return v.raw }

// IsZero reports whether v is no value. JSON's null is a value.
func (v Value) IsZero() bool { return v.arr == nil && v.raw == "" }

// Len returns the length of the value's JSON, in bytes.
func (v Value) Len() int {
	if v.arr != nil {
		return max(len("[]"), v.arr.size+1)
	}
	return len(v.raw)
}

// Memory estimates the value's memory use in bytes.
func (v Value) Memory() int {
	const shortest, perArray = 8, 64
	switch {
	case v.arr != nil:
		return perArray + v.arr.memory
	case v.raw == "":
		return 0
	}
	return max(shortest, len(v.raw))
}

// AppendJSON appends the value's JSON.
func (v Value) AppendJSON(b []byte) []byte {
	if v.arr != nil {
		return v.arr.appendJSON(b)
	}
	if len(v.raw) <= min(longList, cap(b)-len(b)) { // nearly all values; saves two calls each
		return append(b, v.raw...)
	}
	return pieces.Append(b, v.raw)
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
