package archive_test

import (
	"errors"
	"testing"

	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store/archive"
	. "github.com/weftsync/weft/store/archive/internal/fixture"
	"github.com/weftsync/weft/store/archive/internal/format"
)

// FuzzReaders puts the input in place of each kind of object, as it is and with a valid checksum. The
// changes in a head have the format of a segment.
func FuzzReaders(f *testing.F) {
	seeds := NewSite(f)
	seeds.Owner("r", nil).Edit("a").Erase().Edit("b").Write().Edit("c").Final().Edit("d").Write()
	Succeeds(f, seeds.UpdateMemos(f.Context(), func(m map[string]string) { m["a"] = "b" }))
	keys, bodies := seeds.Keys(""), map[string][]byte{}
	for i, key := range keys {
		bodies[key] = seeds.Body(key)
		content, _ := format.Decompress(bodies[key], format.MaxObject)
		f.Add(uint8(i), false, bodies[key])
		f.Add(uint8(i), true, content)
	}
	f.Fuzz(func(t *testing.T, which uint8, compress bool, input []byte) {
		s := EmptySite(t)
		for key, body := range bodies {
			s.Set(key, body)
		}
		if compress {
			input = Compress(input)
		}
		s.Open().Set(keys[int(which)%len(keys)], append([]byte{}, input...))
		got, err := s.Load(t.Context(), "r")
		if got == nil && !errors.Is(err, room.ErrBadSnapshot) {
			t.Fatalf("the room is missing, with the error %v", err)
		}
		verdict := s.Verify(t.Context(), nil)
		if verdict == nil && err != nil || verdict != nil && !errors.Is(verdict, room.ErrBadSnapshot) && !errors.Is(verdict, archive.ErrUnfit) {
			t.Fatalf("Load says %v, and Verify says %v", err, verdict)
		}
	})
}
