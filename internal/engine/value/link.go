package value

import (
	"bytes"
	"encoding/json"
	"iter"
	"strings"

	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/wire"
)

// The server knows no schema, so it takes any string that equals an entity's id to name that entity.
//
// A link is a field whose whole value is such a string. A client resolves links, but no deeper references.
// A reference is such a string at any depth of a value. A revert respects all references, because an
// application may resolve them itself.

// MaxLink is the length of the longest id that can be linked to, in bytes of JSON.
const MaxLink = 128

// Link returns the entity that v names, if v could be a link.
func (v Value) Link() (entity string, ok bool) {
	if len(v.raw) <= MaxLink {
		entity = patch.EntityIn(v.raw)
	}
	return entity, len(entity) > 1
}

// References yields the entities that v may refer to.
func (v Value) References() iter.Seq[string] {
	if v.arr != nil {
		return Strings(string(v.AppendJSON(nil)))
	}
	return Strings(v.raw)
}

// Strings yields the strings of a JSON text, except the names of members, in the form of entities.
func Strings(text string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for start := strings.IndexByte(text, '"'); start >= 0; start = strings.IndexByte(text, '"') {
			end := start + 1
			for ; text[end] != '"'; end++ {
				if text[end] == '\\' {
					end++
				}
			}
			name := text[start : end+1]
			if text = strings.TrimLeft(text[end+1:], " \t\r\n"); strings.HasPrefix(text, ":") {
				continue
			}
			if strings.IndexByte(name, '\\') >= 0 {
				name = string(wire.Canonical([]byte(name)))
			}
			if !yield(name[:len(name)-1]) {
				return
			}
		}
	}
}

// WithoutReference returns v with null for each reference to an entity.
func (v Value) WithoutReference(entity string) Value {
	text := v.AppendJSON(nil)
	without := bytes.ReplaceAll(text, []byte(entity+`"`), []byte("null"))
	if !json.Valid(without) { // the id is also the name of a member, or the end of another string
		return v
	}
	return Value{raw: string(without)}
}

// IsClearedFrom reports whether v equals other with null for references to entities that are gone.
func (v Value) IsClearedFrom(other Value, gone func(entity string) bool) bool {
	if v.IsZero() || other.IsZero() {
		return false
	}
	text := string(v.AppendJSON(nil))
	if !strings.Contains(text, "null") {
		return false
	}
	for name := range Strings(string(other.AppendJSON(nil))) {
		if gone(name) && !strings.Contains(text, name+`"`) {
			other = other.WithoutReference(name)
		}
	}
	return v.Identical(other)
}
