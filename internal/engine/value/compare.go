package value

import (
	"encoding/json/jsontext"
	"slices"

	"github.com/weftsync/weft/internal/jsonequal"
)

// Equal reports whether two values are exactly equal, however they are encoded.
func (v Value) Equal(other Value) bool {
	if other.IsZero() || v.IsZero() {
		return v.IsZero() == other.IsZero()
	}
	return v == other || jsonequal.Values(v.AppendJSON(nil), other.AppendJSON(nil))
}

// Identical is a faster [Value.Equal] for values that were copied, and so are encoded alike if they are equal.
func (v Value) Identical(other Value) bool { return v.Len() == other.Len() && v.Equal(other) }

// EqualInJS reports whether a client that holds v would send it as text. JavaScript rounds numbers to 53 bits.
func (v Value) EqualInJS(text []byte) bool {
	if v.IsZero() || v.raw == string(text) {
		return !v.IsZero()
	}
	a, b := jsontext.Value(v.AppendJSON(nil)), jsontext.Value(slices.Clone(text))
	return slices.Equal(a, b) || a.Canonicalize() == nil && b.Canonicalize() == nil && slices.Equal(a, b)
}

// SameVersion compares two values of _version. A client treats a missing version as null.
func SameVersion(a, b Value) bool {
	return a.Equal(b) || a.IsZero() && b.raw == "null" || b.IsZero() && a.raw == "null"
}
