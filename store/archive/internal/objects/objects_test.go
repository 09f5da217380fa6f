package objects_test

import (
	"maps"
	"testing"

	"github.com/weftsync/weft/room"
	. "github.com/weftsync/weft/store/archive/internal/fixture"
)

func TestUpdateMetadata(t *testing.T) {
	s := NewSite(t)
	set := func(name, text string) {
		Succeeds(t, s.Store.UpdateMetadata(t.Context(), s.Store.CheckPresent, func(m map[string]string) { m[name] = text }))
	}
	s.Before("put", "memos", func() { set("\xff", "") })
	set("a", "1")
	if got, err := s.Store.Metadata(t.Context()); err != nil || !maps.Equal(got, map[string]string{"a": "1", "\xff": ""}) {
		t.Errorf("%q, %v", got, err)
	}
	s.Requests()
	set("a", "1")
	s.WantRequests(1, 0, 0)
	Succeeds(t, s.Store.UpdateMetadata(t.Context(), s.Store.CheckPresent, func(m map[string]string) { clear(m) }))
	if got, err := s.Store.Metadata(t.Context()); err != nil || len(got) != 0 {
		t.Errorf("%q, %v", got, err)
	}
	s.Set("memos", []byte{})
	_, err := s.Store.Metadata(t.Context())
	FailsWith(t, err, room.ErrBadSnapshot, "memos")
}
