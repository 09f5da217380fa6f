package pacing

import (
	"bytes"
	"slices"
	"sync"

	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/wire"
)

// maxMoveBytes bounds a move, and the names and values of merged moves, in bytes.
const maxMoveBytes = 1 << 10

var parsers = sync.Pool{New: func() any { return wire.NewParser(wire.Limits{}) }}

// withMove calls use if text is a move, from a client or from a room. The message is valid only during the call.
func withMove(text []byte, use func(m *wire.Message)) {
	if len(text) > maxMoveBytes || bytes.Contains(text, []byte(`"documentPatches":[{`)) {
		return
	}
	parser := parsers.Get().(*wire.Parser)
	defer parsers.Put(parser)
	defer parser.Done()
	if m, err := parser.Parse(text); err == nil && isMove(m) {
		use(m)
	}
}

func isMove(m *wire.Message) bool {
	if m.Kind != wire.Patch || len(m.Document.Patches) > 0 || m.Presence.Deltas > 0 {
		return false
	}
	sets := false
	for _, entry := range patch.Entries(&m.Presence) {
		// All clients share a singleton, so its order matters between clients too.
		if patch.IsSingleton(entry.Key) || slices.ContainsFunc(entry.Fields, patch.IsExists) {
			return false
		}
		sets = sets || len(entry.Fields) > 0
	}
	return sets
}

// merged is the latest value of each field that some moves have set. It owns its bytes.
type merged struct {
	entries wire.ComponentPatches
	size    int
}

func (x *merged) add(moves *wire.List) {
	for _, entry := range patch.Entries(moves) {
		own := x.entry(entry.Key)
		for _, f := range entry.Fields {
			field := patch.FieldIn(own.Fields, f.Name)
			if field == nil {
				own.Fields = append(own.Fields, wire.Field{Name: bytes.Clone(f.Name)})
				field = &own.Fields[len(own.Fields)-1]
				x.size += len(f.Name)
			}
			x.size += len(f.Value) - len(field.Value)
			field.Value = append(field.Value[:0], f.Value...)
		}
	}
}

func (x *merged) entry(key []byte) *wire.ComponentPatch {
	at := slices.IndexFunc(x.entries, func(entry wire.ComponentPatch) bool { return bytes.Equal(entry.Key, key) })
	if at < 0 {
		at = len(x.entries)
		x.entries = append(x.entries, wire.ComponentPatch{Key: bytes.Clone(key)})
		x.size += len(key)
	}
	return &x.entries[at]
}

func (x *merged) isFull() bool { return x.size > maxMoveBytes }

// list returns the JSON of a list with one patch.
func (x *merged) list() []byte { return patch.Encode([]wire.ComponentPatches{x.entries}) }
