// Package enginetest has the helpers that the tests of the engine's packages share.
package enginetest

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"

	"github.com/weftsync/weft/internal/wire"
)

// Message parses a message.
func Message(t testing.TB, text string) *wire.Message {
	t.Helper()
	m, err := wire.NewParser(wire.Limits{}).Parse([]byte(text))
	if err != nil {
		t.Fatalf("%.200s: %v", text, err)
	}
	return m
}

// Patches parses patches that are separated by commas.
func Patches(t testing.TB, text string) *wire.List {
	t.Helper()
	return &Message(t, `{"type":"patch","documentPatches":[`+text+`]}`).Document
}

// JSON returns the JSON of a snapshot.
func JSON(t testing.TB, s json.Marshaler) string {
	t.Helper()
	text, err := s.MarshalJSON()
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// Decode decodes JSON, and keeps the text of its numbers.
func Decode(t testing.TB, text []byte) any {
	t.Helper()
	d := json.NewDecoder(strings.NewReader(string(text)))
	d.UseNumber()
	var v any
	if err := d.Decode(&v); err != nil {
		t.Fatalf("%v in %.300s", err, text)
	}
	return v
}

// Compare ends the test unless two values are deeply equal.
func Compare(t testing.TB, what string, got, want any) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		g, _ := json.Marshal(got)
		w, _ := json.Marshal(want)
		t.Fatalf("%s:\n got %s\nwant %s", what, g, w)
	}
}
