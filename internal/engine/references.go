package engine

import (
	"bytes"
	"encoding/json"
	"iter"
	"strings"

	"github.com/weftsync/weft/room/protocol"
)

// place is a field of a component.
type place struct{ key, field string }

// references yields the other entities that a field with this value may refer to. The server knows no
// schema, so any string in the value counts, at any depth.
func (v value) references(at place) iter.Seq[string] {
	return func(yield func(string) bool) {
		text := v.raw
		if v.arr != nil {
			text = string(v.appendJSON(nil))
		}
		for name := range namedIn(text) {
			if at.field != versionName && name != groupOf(at.key) && !yield(name) {
				return
			}
		}
	}
}

// namedIn yields the strings of a JSON text, other than the names of members, as [entityOf] would give them.
func namedIn(text string) iter.Seq[string] {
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
				name = string(protocol.Canonical([]byte(name)))
			}
			if !yield(name[:len(name)-1]) {
				return
			}
		}
	}
}

// cleared returns v with null for each reference to an entity.
func (v value) cleared(entity string) value {
	text := v.appendJSON(nil)
	without := bytes.ReplaceAll(text, []byte(entity+`"`), []byte("null"))
	if !json.Valid(without) { // the id is also the name of a member, or the end of another string
		return v
	}
	return value{raw: string(without)}
}

// clears reports whether v is other without its references to entities that are gone.
func (v value) clears(other value, gone func(entity string) bool) bool {
	if v.isZero() || other.isZero() {
		return false
	}
	text := string(v.appendJSON(nil))
	if !strings.Contains(text, "null") {
		return false
	}
	for name := range namedIn(string(other.appendJSON(nil))) {
		if gone(name) && !strings.Contains(text, name+`"`) {
			other = other.cleared(name)
		}
	}
	return v.identical(other)
}
