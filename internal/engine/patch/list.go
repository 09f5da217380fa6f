// Package patch has the vocabulary that all parts of the engine share: keys, lists of patches, and the
// [Write] that carries a list through a room. It knows no document.
//
// A message has a list of patches. A patch has one entry for each component that it creates, updates or
// deletes, and an entry has fields. A component's key is "ENTITY/NAME", or "SINGLETON/NAME" for a component
// that belongs to no entity.
//
// Keys and field names are canonical JSON strings with their quotes, and values are raw JSON, so that a message
// is parsed once and normally never encoded again. Code that changes a parsed list must call [Reencode].
//
//	list.go     parsing, walking, filtering and encoding lists
//	key.go      keys, entities, and the special fields _exists and _version
//	mark.go     the entries by which a client knows its user's entities
//	write.go    Write and its Origin
//	message.go  encoding a whole message, for a node that changes it before the room gets it
package patch

import (
	"bytes"
	"errors"
	"fmt"
	"iter"
	"math"
	"slices"

	"github.com/weftsync/weft/internal/memory/pieces"
	"github.com/weftsync/weft/internal/wire"
)

// ErrMalformed is wrapped by an error that gives the location.
var ErrMalformed = errors.New("malformed patches")

// NoLimits is for input that has already been validated.
var NoLimits = wire.Limits{MaxBufferLength: min(math.MaxInt, 1<<53-1)}

// Parse parses a list of patches, as in a message's documentPatches member. Any error wraps
// [ErrMalformed] and gives the location.
func Parse(text []byte, limits wire.Limits) (*wire.Message, error) {
	text = bytes.TrimSpace(text)
	const head = `{"type":"patch","documentPatches":`
	b := pieces.Append(append(pieces.Make(len(head)+len(text)+len("}")), head...), text)
	m, err := wire.NewParser(limits).Parse(append(b, '}'))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	if m.Kind != wire.Patch || len(m.Document.Raw) != len(text) {
		return nil, fmt.Errorf("%w: this is not JSON", ErrMalformed)
	}
	return m, nil
}

// Entries yields the entries of a list, each with the number of its patch.
func Entries(l *wire.List) iter.Seq2[int, *wire.ComponentPatch] {
	return func(yield func(int, *wire.ComponentPatch) bool) {
		for n, entries := range l.Patches {
			for i := range entries {
				if !yield(n, &entries[i]) {
					return
				}
			}
		}
	}
}

// Encode returns the JSON of a list of patches.
func Encode(patches []wire.ComponentPatches) []byte {
	return appendPatches(nil, patches, true)
}

// Reencode renews the text of a list whose patches were changed after parsing.
func Reencode(l *wire.List) { l.Raw = Encode(l.Patches) }

// appendPatches appends a list, with its values or with 0 for each.
func appendPatches(b []byte, patches []wire.ComponentPatches, values bool) []byte {
	b = append(b, '[')
	for i, entries := range patches {
		b = append(Comma(b, i == 0), '{')
		for k, p := range entries {
			b = append(append(Comma(b, k == 0), p.Key...), ":{"...)
			for n, f := range p.Fields {
				if !values {
					f.Value = []byte("0")
				}
				b = append(append(append(Comma(b, n == 0), f.Name...), ':'), f.Value...)
			}
			b = append(b, '}')
		}
		b = append(b, '}')
	}
	return append(b, ']')
}

// Comma appends the comma that precedes every JSON member or element but the first.
func Comma(b []byte, first bool) []byte {
	if first {
		return b
	}
	return append(b, ',')
}

// Omit takes the matching entries out of a list, and returns their keys.
func Omit(l *wire.List, matches func(wire.ComponentPatch) bool) (keys wire.ComponentPatches) {
	for i, entries := range l.Patches {
		l.Patches[i] = slices.DeleteFunc(entries, func(p wire.ComponentPatch) bool {
			out := matches(p)
			if out {
				keys = append(keys, wire.ComponentPatch{Key: p.Key})
			}
			return out
		})
	}
	Reencode(l)
	return keys
}

// TakeOut is like [Omit], but a list that loses all its entries has no patches left, and so takes no timestamp.
func TakeOut(l *wire.List, matches func(key []byte) bool) wire.ComponentPatches {
	raw := l.Raw
	keys := Omit(l, func(p wire.ComponentPatch) bool { return matches(p.Key) })
	if keys == nil {
		l.Raw = raw
	} else if !slices.ContainsFunc(l.Patches, func(p wire.ComponentPatches) bool { return len(p) > 0 }) {
		l.Patches, l.Raw = nil, []byte("[]")
	}
	return keys
}

// NonEmpty removes the patches that have no entries, in place.
func NonEmpty(patches ...wire.ComponentPatches) []wire.ComponentPatches {
	return slices.DeleteFunc(patches, func(p wire.ComponentPatches) bool { return len(p) == 0 })
}

// AppendUpdate appends an entry that updates the given fields, unless there are none.
func AppendUpdate(entries wire.ComponentPatches, key []byte, fields []wire.Field) wire.ComponentPatches {
	if len(fields) == 0 {
		return entries
	}
	return append(entries, wire.ComponentPatch{Key: key, Fields: fields})
}

// ListOf returns a list with one patch, or with no patch if there are no entries. The list has no text.
func ListOf(entries wire.ComponentPatches) *wire.List {
	if len(entries) == 0 {
		return new(wire.List)
	}
	return &wire.List{Patches: []wire.ComponentPatches{entries}}
}

// Keys returns the keys that a list names.
func Keys(l *wire.List) (keys map[string]bool) {
	for _, p := range Entries(l) {
		keys = With(keys, p.Key)
	}
	return keys
}

// Deletion returns the entry that deletes a component.
func Deletion(key string) wire.ComponentPatch {
	return wire.ComponentPatch{Key: []byte(key), Exists: wire.Deletes, Fields: ExistsFalse}
}

// Clone returns a copy of a list from which entries may be removed in place.
func Clone(l *wire.List) *wire.List {
	copied := &wire.List{Raw: l.Raw, Deltas: l.Deltas}
	for _, entries := range l.Patches {
		copied.Patches = append(copied.Patches, slices.Clone(entries))
	}
	return copied
}
