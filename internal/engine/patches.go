package engine

import (
	"bytes"
	"fmt"
	"iter"
	"slices"

	"github.com/weftsync/weft/internal/pieces"
	"github.com/weftsync/weft/room/protocol"
)

// entries yields the entries of a list, each with the number of its patch.
func entries(l *protocol.List) iter.Seq2[int, *protocol.ComponentPatch] {
	return func(yield func(int, *protocol.ComponentPatch) bool) {
		for n, patch := range l.Patches {
			for i := range patch {
				if !yield(n, &patch[i]) {
					return
				}
			}
		}
	}
}

// ParsePatches parses a list of patches, as in a message's documentPatches member. Any error wraps
// [ErrBadPatch] and gives the location.
func ParsePatches(text []byte, limits protocol.Limits) (*protocol.Message, error) {
	text = bytes.TrimSpace(text)
	b := pieces.Append([]byte(`{"type":"patch","documentPatches":`), text)
	m, err := protocol.NewParser(limits).Parse(append(b, '}'))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrBadPatch, err)
	}
	if m.Kind != protocol.Patch || len(m.Document.Raw) != len(text) {
		return nil, fmt.Errorf("%w: this is not JSON", ErrBadPatch)
	}
	return m, nil
}

// encodePatches returns the JSON of a list whose patches were changed after parsing.
func encodePatches(patches []protocol.ComponentPatches) []byte {
	return appendPatches(nil, patches, true)
}

// appendPatches appends a list, with its values or with 0 for each.
func appendPatches(b []byte, patches []protocol.ComponentPatches, values bool) []byte {
	b = append(b, '[')
	for i, patch := range patches {
		b = append(comma(b, i == 0), '{')
		for k, p := range patch {
			b = append(append(comma(b, k == 0), p.Key...), ":{"...)
			for n, f := range p.Fields {
				if !values {
					f.Value = []byte("0")
				}
				b = append(append(append(comma(b, n == 0), f.Name...), ':'), f.Value...)
			}
			b = append(b, '}')
		}
		b = append(b, '}')
	}
	return append(b, ']')
}

// omit takes the matching entries out of a list, and returns their keys.
func omit(l *protocol.List, matches func(protocol.ComponentPatch) bool) (keys protocol.ComponentPatches) {
	for i, patch := range l.Patches {
		l.Patches[i] = slices.DeleteFunc(patch, func(p protocol.ComponentPatch) bool {
			out := matches(p)
			if out {
				keys = append(keys, protocol.ComponentPatch{Key: p.Key})
			}
			return out
		})
	}
	l.Raw = encodePatches(l.Patches)
	return keys
}

// takeOut is like omit, but a list that loses all its entries is no change at all.
func takeOut(l *protocol.List, matches func(key []byte) bool) protocol.ComponentPatches {
	raw := l.Raw
	keys := omit(l, func(p protocol.ComponentPatch) bool { return matches(p.Key) })
	if keys == nil {
		l.Raw = raw
	} else if !slices.ContainsFunc(l.Patches, func(p protocol.ComponentPatches) bool { return len(p) > 0 }) {
		l.Patches, l.Raw = nil, []byte("[]")
	}
	return keys
}

func appendUpdate(patch protocol.ComponentPatches, key []byte, fields []protocol.Field) protocol.ComponentPatches {
	if len(fields) == 0 {
		return patch
	}
	return append(patch, protocol.ComponentPatch{Key: key, Fields: fields})
}

// listOf returns a list with one patch, or with none if patch is empty. It has no text.
func listOf(patch protocol.ComponentPatches) *protocol.List {
	if len(patch) == 0 {
		return new(protocol.List)
	}
	return &protocol.List{Patches: []protocol.ComponentPatches{patch}}
}

// keySet returns the keys that a list names.
func keySet(l *protocol.List) (keys map[string]bool) {
	for _, p := range entries(l) {
		keys = with(keys, p.Key)
	}
	return keys
}

// deletion returns the entry that deletes a component.
func deletion(key string) protocol.ComponentPatch {
	return protocol.ComponentPatch{Key: []byte(key), Exists: protocol.Deletes, Fields: deleted}
}
