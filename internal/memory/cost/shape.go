package cost

import (
	"bytes"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/text/usertext"
)

// Shape counts what decides the memory of some components. For the same bytes, that varies by a factor of fifty.
type Shape struct {
	Bytes, Keys, Fields int

	loose     int // fields of the components that cannot be packed
	indexed   int // those of them that need an index
	widest    int // the most fields of one component
	lists     int // bytes of the lists that are split into elements
	patches   int
	deltas    int // buffer deltas
	deletions int // of components
	nested    int // values inside of the fields that are objects, as deltas are
}

// These are the limits within which package document packs a component.
const fewFields, maxPackedBytes, longList = 24, 2 << 10, 256

// addComponent counts a component with the given bytes, of which lists are in long lists.
func (s *Shape) addComponent(fields, bytes, lists int) {
	s.Keys++
	s.Fields += fields
	s.lists += lists
	s.widest = max(s.widest, fields)
	if fields > fewFields || lists > 0 || bytes+fields*document.PerField > maxPackedBytes {
		s.loose += fields
	}
	if fields > fewFields {
		s.indexed += fields
	}
}

// Add counts a component of a document.
func (s *Shape) Add(c *document.Component) {
	size, lists := 0, 0
	for f := range c.Fields() {
		size += len(f.Name) + len(":,") + f.Value.Len()
		if f.Value.Raw() == "" {
			lists += f.Value.Len()
		}
	}
	s.Bytes += len(c.Key) + len(":{},") + size
	s.addComponent(c.Len(), size, lists)
}

// OfPatches returns the shape of a list of patches.
func OfPatches(text []byte) Shape {
	s := scan(text, 2)
	s.deletions = min(s.Keys, bytes.Count(text, []byte(`{"_exists":false}`)))
	if s.deltas = bytes.Count(text, []byte(`"runs"`)); s.deltas == 0 && !bytes.Contains(text, []byte(`\u007`)) {
		s.nested = 0 // only runs are parsed, and no name is an escaped spelling of that
	}
	return s
}

// scan returns the shape of JSON in which depth lists and objects enclose each component. Any text gives some result.
func scan(text []byte, depth int) Shape {
	s := Shape{Bytes: len(text)}
	var level, fields, lists, componentAt, valueAt int
	for i := 0; i < len(text); i++ {
		switch text[i] {
		case '"':
			i = endOfString(text, i)
		case '{', '[':
			level++
			switch level - depth {
			case 0:
				s.patches++
			case 1:
				fields, lists, componentAt = 0, 0, i
			case 2:
				valueAt = i
			}
		case '}', ']':
			switch {
			case level == depth+1:
				s.addComponent(fields, i-componentAt, lists)
			case level == depth+2 && text[i] == ']' && i+1-valueAt >= longList:
				lists += i - valueAt
			}
			level--
		case ':':
			if level == depth+1 {
				fields++
			}
		case ',':
			if level > depth+1 && text[valueAt] == '{' {
				s.nested++
			}
		}
	}
	return s
}

// endOfString returns the position of the quote that ends the string at start.
func endOfString(text []byte, start int) int {
	i := start + 1
	for ; i < len(text) && text[i] != '"'; i++ {
		if text[i] == '\\' {
			i++
		}
	}
	return i
}

// Document is the shape of a snapshot's JSON.
type Document struct {
	State, timestamps Shape
	other             int // the memory of the other members
}

// OfDocument returns the shape of a snapshot's JSON, as far as that is valid.
func OfDocument(text []byte) (d Document) {
	var state, timestamps int // how often they occur
	decoder := usertext.NewJSONDecoder(text)
	_, err := decoder.ReadToken()
	for err == nil && decoder.PeekKind() == '"' {
		token, _ := decoder.ReadToken() // the value has the same error
		name := token.String()
		var value []byte
		value, err = decoder.ReadValue()
		switch {
		case name == "state" && state == 0:
			d.State, state = scan(value, 1), 1
		case name == "timestamps" && timestamps == 0:
			d.timestamps, timestamps = scan(value, 1), 1
		default:
			d.other += Tree(value)
		}
	}
	return d
}

// TimestampBytes returns the length of the timestamps' text.
func (d Document) TimestampBytes() int { return d.timestamps.Bytes }

// The parts of a JSON value that is decoded into maps and lists take these bytes.
const PerValue, PerName, PerObject = 72, 64, 340

// Tree returns the memory of a JSON value that is decoded into maps and lists, with its text once more.
func Tree(text []byte) int {
	n := len(text)
	for i := 0; i < len(text); i++ {
		switch text[i] {
		case '"':
			i = endOfString(text, i)
		case ',', '[':
			n += PerValue
		case ':':
			n += PerName
		case '{':
			n += PerObject
		}
	}
	return n
}
