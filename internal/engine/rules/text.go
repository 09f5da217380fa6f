package rules

import (
	"bytes"
	"encoding/json/jsontext"
	"strings"

	"github.com/weftsync/weft/internal/wire"
)

// singletonEntity is what [entityOf] returns for a singleton.
const singletonEntity = `"SINGLETON`

// quoted returns a name as canonical JSON.
func quoted(name string) string { return string(wire.AppendQuoted(nil, name)) }

// entityOf returns a key up to its slash: `"n1` for `"n1/note"`. It is empty if the key has no slash.
func entityOf(key []byte) []byte { return key[:max(0, bytes.IndexByte(key, '/'))] }

// suffixIn returns a key from its slash on: `/note"` for `"n1/note"`. It is all of a key that has no slash.
func suffixIn(key []byte) []byte { return key[max(0, bytes.IndexByte(key, '/')):] }

// suffixOf returns [suffixIn] for the keys of the components with a name.
func suffixOf(component string) string { return "/" + quoted(component)[1:] }

// textOf returns the content of a JSON string. Like the client, it has U+FFFD for half a surrogate pair.
func textOf(v []byte) []byte {
	if bytes.IndexByte(v, '\\') < 0 {
		return v[1 : len(v)-1]
	}
	text, _ := jsontext.AppendUnquote(nil, v) // the only error is about that replacement
	return text
}

// truncate returns the beginning of text that fits.
func truncate(text string, limit int) string {
	return strings.ToValidUTF8(text[:min(len(text), limit)], "")
}
