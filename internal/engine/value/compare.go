package value

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"encoding/json/jsontext"
	"fmt"
	"slices"

	"github.com/weftsync/weft/internal/text/jsonvalue"
)

// Equal reports whether two values are exactly equal, however they are encoded.
func (v Value) Equal(other Value) bool {
	if other.IsZero() || v.IsZero() {
		return v.IsZero() == other.IsZero()
	}
	return v == other || jsonvalue.Equal(v.AppendJSON(nil), other.AppendJSON(nil))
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

// digestBytes is how much of a text's SHA-256 stands for it. It guards against accidents only: a writer may overwrite the text anyway.
const digestBytes = 8

// Matches reports whether v is the value that a conditional edit expects. null also matches no value, and {"__sha256":DIGEST}
// matches a string by the digest of its UTF-8.
func (v Value) Matches(expected []byte) bool {
	if v.IsZero() {
		return string(expected) == "null"
	}
	if !bytes.HasPrefix(expected, []byte("{")) || v.raw == "" || v.raw[0] != '"' {
		return v.EqualInJS(expected)
	}
	var digest struct {
		Hex string `json:"__sha256"`
	}
	if json.Unmarshal(expected, &digest) != nil {
		return false
	}
	text, _ := jsontext.AppendUnquote(nil, v.raw) // a lone surrogate becomes U+FFFD, as in a browser's TextEncoder
	sum := sha256.Sum256(text)
	return digest.Hex == fmt.Sprintf("%x", sum[:digestBytes])
}

// SameVersion compares two values of _version. A client treats a missing version as null.
func SameVersion(a, b Value) bool {
	return a.Equal(b) || a.IsZero() && b.raw == "null" || b.IsZero() && a.raw == "null"
}
