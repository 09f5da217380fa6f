package checkpoint

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"testing"

	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/room"
)

func TestIsFenced(t *testing.T) {
	for err, want := range map[error]bool{
		nil:                               false,
		errors.New("not FENCED"):          false,
		ErrFenced:                         true,
		fmt.Errorf("room: %w", ErrFenced): true,
	} {
		if IsFenced(err) != want {
			t.Errorf("%v: %v", err, !want)
		}
	}
}

var codedSessions = []engine.SessionState{
	{},
	{Client: "a", Grant: room.Grant{Permission: room.ReadWrite, Metadata: json.RawMessage(`{"n":1}`)}, Presence: json.RawMessage(`{"k":{"x":1}}`)},
	{Client: "twin", Keys: []string{`"k"`, "\"\xff\""}, Presence: json.RawMessage(`{"k":{"x":1}}`)},
	{Client: "twin", Keys: []string{}},
	{ExcessBytes: 5 << 20},
	{Keys: []string{`"k"`}, ExcessBytes: 1, Suppressed: true, Stale: true},
	{Client: "\xff\x00é\n", Grant: room.Grant{Permission: room.ReadOnly, Metadata: json.RawMessage{}}, Presence: json.RawMessage("{\"\xff<\u2028\":{}}")},
}

func TestSessionCodec(t *testing.T) {
	for _, x := range codedSessions {
		text := encodeSession(&x, "edge.1")
		got, edge, ok := decodeSession(x.ID, text)
		if !ok || edge != "edge.1" || !reflect.DeepEqual(got, x) {
			t.Errorf("got %+v at %q, %v\nwant %+v", got, edge, ok, x)
		}
		for n := range text {
			if _, _, ok := decodeSession(x.ID, text[:n]); ok {
				t.Errorf("%q was decoded as a session", text[:n])
			}
		}
		if _, _, ok := decodeSession(x.ID, append(text, 0)); ok {
			t.Error("trailing text after a session was ignored")
		}
	}
	bad := engine.SessionState{Presence: json.RawMessage(`{"a":`)}
	if _, _, ok := decodeSession("", encodeSession(&bad, "")); ok {
		t.Error("accepted presence that is not JSON")
	}
}

func FuzzDecodeSession(f *testing.F) {
	for _, x := range codedSessions {
		f.Add(encodeSession(&x, "edge.1"))
	}
	f.Add([]byte("\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01"))
	f.Fuzz(func(t *testing.T, text []byte) {
		decodeOrder(text)
		x, edge, ok := decodeSession("s", text)
		if !ok {
			return
		}
		again, edge2, ok := decodeSession("s", encodeSession(&x, edge))
		if !ok || edge2 != edge || !reflect.DeepEqual(again, x) {
			t.Errorf("got %+v at %q, %v\nwant %+v at %q", again, edge2, ok, x, edge)
		}
	})
}

func TestOrderCodec(t *testing.T) {
	for _, ids := range [][]string{nil, {""}, {"b", "a", "\xff,\n"}} {
		var sessions []engine.SessionState
		for _, id := range ids {
			sessions = append(sessions, engine.SessionState{ID: id})
		}
		got, ok := decodeOrder(encodeOrder(sessions))
		if !ok || !reflect.DeepEqual(got, ids) {
			t.Errorf("got %q, %v, want %q", got, ok, ids)
		}
	}
	if _, ok := decodeOrder([]byte("\x05abc")); ok {
		t.Error("accepted a truncated order")
	}
}

func TestDirectoryCodec(t *testing.T) {
	long := make([]storedSlab, directoryLen)
	for i := range long {
		long[i] = storedSlab{"one", 1}
	}
	all := [][]storedSlab{nil, {{"", 1}}, {{"a", 1}, {"a", 1}, {"b", 1}, {"b", maxParts}, {"a", 1}}, long}
	for _, slabs := range all {
		text := string(encodeDirectory(slabs))
		got, ok := decodeDirectory(text, len(slabs))
		if !ok || !slices.Equal(got, slabs) {
			t.Errorf("got %v, %v, want %v", got, ok, slabs)
		}
		if _, ok := decodeDirectory(text, len(slabs)+1); ok {
			t.Errorf("%q was accepted with one extra slab", text)
		}
		for n := range len(text) {
			if _, ok := decodeDirectory(text[:n], len(slabs)); ok {
				t.Errorf("%q was accepted as %d slabs", text[:n], len(slabs))
			}
		}
	}
	if n := len(encodeDirectory(long)); n > 10 {
		t.Errorf("%d bytes for what one save has written", n)
	}
	for _, text := range []string{"\x00\x01\x01v", "\x01\x00\x01v", "\x01\xff\xff\xff\xff\x0f\x01v", "\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01\x01\x01v"} {
		if slabs, ok := decodeDirectory(text, directoryLen); ok {
			t.Errorf("%q was decoded as %v", text, slabs)
		}
	}
}

func TestForgottenCodec(t *testing.T) {
	for _, list := range [][]meta.Forgotten{nil, {{After: 0, Before: 1}}, {{After: 3, Before: 1 << 40}, {After: 1<<40 + 7, Before: maxTimestamp}}} {
		text := encodeForgotten(list)
		got, ok := decodeForgotten(text)
		if !ok || !reflect.DeepEqual(got, list) {
			t.Errorf("got %v, %v, want %v", got, ok, list)
		}
		if _, ok := decodeForgotten(append(text, 0xff)); ok {
			t.Error("accepted half a range")
		}
	}
	if _, ok := decodeForgotten([]byte{2, 1}); ok {
		t.Error("accepted a range that ends before it begins")
	}
}
