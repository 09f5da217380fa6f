package patch

import (
	"maps"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/weftsync/weft/internal/wire"
)

// The names of the two fields that the protocol gives a meaning.
const (
	ExistsName  = `"_exists"`
	VersionName = `"_version"`
)

var (
	// ExistsTrue is the field that makes an entry a whole component.
	ExistsTrue = wire.Field{Name: []byte(ExistsName), Value: []byte("true")}
	// ExistsFalse is all the fields of a deletion. Callers must not modify it.
	ExistsFalse = []wire.Field{{Name: []byte(ExistsName), Value: []byte("false")}}
)

// IsExists reports whether a field is _exists.
func IsExists(f wire.Field) bool { return string(f.Name) == ExistsName }

// IsVersion reports whether a field is _version.
func IsVersion(f wire.Field) bool { return string(f.Name) == VersionName }

// IsDelta reports whether a field's value is a buffer delta.
func IsDelta(f wire.Field) bool { return f.Delta != nil }

// FieldIn returns the field with a name, or nil. If the name is repeated, the last field counts.
func FieldIn(fields []wire.Field, name []byte) *wire.Field {
	for i := range slices.Backward(fields) {
		if string(fields[i].Name) == string(name) {
			return &fields[i]
		}
	}
	return nil
}

// WithField returns a copy of fields in which a name has a value, or which lacks the name if the value is nil.
func WithField(fields []wire.Field, name, value []byte) []wire.Field {
	fields = slices.DeleteFunc(slices.Clone(fields), func(f wire.Field) bool { return string(f.Name) == string(name) })
	if value == nil {
		return fields
	}
	return append(fields, wire.Field{Name: name, Value: value})
}

// A tombstone's notes are fields without values, in whose names the room keeps something for the undo of the deletion.
const (
	HadNote   = `"weft:had:` // the start of a name
	NeverNote = `"weft:never"`
)

// IsNote reports whether a field's name is that of a tombstone's note.
func IsNote(name string) bool { return name == NeverNote || strings.HasPrefix(name, HadNote) }

// IsSingleton reports whether a key is a singleton's.
func IsSingleton[T string | []byte](key T) bool {
	const prefix = `"SINGLETON/`
	return len(key) >= len(prefix) && string(key[:len(prefix)]) == prefix
}

// EntityOf returns the entity that a key belongs to. Throughout the engine, an entity is its id as a JSON
// string without the closing quote, because that is a substring of the key. ok is false for a singleton, and
// for a key without a slash.
func EntityOf(key string) (entity string, ok bool) {
	entity, _, ok = strings.Cut(key, "/")
	return entity, ok && !IsSingleton(key)
}

// GroupOf returns a component's entity. Any other key, such as a singleton's, is an entity of its own.
func GroupOf(key string) string {
	if entity, ok := EntityOf(key); ok {
		return entity
	}
	return key
}

// EntityIn returns the entity that a JSON value names, or "" if the value is not a string.
func EntityIn(raw string) string {
	if !strings.HasPrefix(raw, `"`) {
		return ""
	}
	if strings.IndexByte(raw, '\\') >= 0 {
		raw = string(wire.Canonical([]byte(raw)))
	}
	return raw[:len(raw)-1]
}

// Names reports whether a name is a key or the id of its entity. Both are canonical JSON strings.
func Names(name, key string) bool {
	entity, ok := EntityOf(key)
	return name == key || ok && entity == strings.TrimSuffix(name, `"`)
}

// Quoted returns keys as canonical JSON strings.
func Quoted(keys []string) (quoted []string) {
	for _, key := range keys {
		quoted = append(quoted, string(wire.AppendQuoted(nil, key)))
	}
	return quoted
}

// Hash identifies a field of a component, or the component itself if field is nil. Hashes are stored, so
// the function must not change.
func Hash(key, field []byte) uint64 { return xxhash.Sum64(key)*31 + xxhash.Sum64(field) }

// With adds a key to a set, which may be nil, and returns the set.
func With(set map[string]bool, key []byte) map[string]bool {
	if set == nil {
		set = map[string]bool{}
	}
	set[string(key)] = true
	return set
}

// WithEntity adds the entity of a key to a set, which may be nil, and returns the set.
func WithEntity(set map[string]bool, key string) map[string]bool {
	if entity, ok := EntityOf(key); ok {
		return With(set, []byte(entity))
	}
	return set
}

// SortedKeys returns the keys of a map in order. The engine's output must not depend on a map's own order.
func SortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
