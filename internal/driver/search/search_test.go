package search

import (
	"context"
	"errors"
	"testing"

	"github.com/weftsync/weft/internal/engine/document"
)

func TestSearchEndsWithItsContext(t *testing.T) {
	s, err := document.ParseSnapshot([]byte(`{"timestamp":1,"state":{"a/box":{"_exists":true}}}`))
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := (&Query{Limit: 1}).Find(ctx, s); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
}

func TestNarrowKeepsOnlyWhatTheResultNeeds(t *testing.T) {
	whole, err := document.ParseSnapshot([]byte(`{"timestamp":7,"authors":{"a":"ada"},"state":{
		"a/box":{"_exists":true,"x":1},"a/ink":{"_exists":true,"points":[1]},"a/text":{"_exists":true,"content":"Hello"},
		"b/box":{"_exists":true,"x":2},"b/ink":{"_exists":false},"c/text":{"_exists":true,"content":"hello"}}}`))
	if err != nil {
		t.Fatal(err)
	}
	for q, components := range map[*Query]int{
		{Limit: 9}:             5,
		{Limit: 1, After: "a"}: 1,
		{Limit: 9, Text: "hello", Fields: NamesOf("box.x")}:             3,
		{Limit: 9, Components: NamesOf("ink"), Fields: NamesOf("text")}: 2,
		{Limit: 9, Fields: NamesOf("none")}:                             3,
		{Limit: 9, IDs: NamesOf("none")}:                                0,
	} {
		result := func(s *document.Snapshot) string {
			var b []byte
			found, _ := q.Find(t.Context(), s)
			for _, e := range found {
				b = q.AppendJSON(b, e)
			}
			return string(b)
		}
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		if _, err := q.Narrow(ended, whole); err == nil && components > 0 {
			t.Errorf("%+v: the search has outlived its context", q)
		}
		narrowed, err := q.Narrow(t.Context(), whole)
		if err != nil {
			t.Fatal(err)
		}
		part, err := document.ParseSnapshot(document.AppendJSON(nil, narrowed))
		if err != nil {
			t.Fatal(err)
		}
		if part.Timestamp() != 7 || part.Len() != components || result(part) != result(whole) {
			t.Errorf("%+v: %d components at %d give %s, want %d that give %s", q, part.Len(), part.Timestamp(), result(part), components, result(whole))
		}
	}
}
