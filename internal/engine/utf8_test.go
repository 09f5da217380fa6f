package engine

import (
	"errors"
	"testing"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/wire"
)

// A browser closes a socket that delivers other bytes than UTF-8, and its client then reconnects
// for ever. These are all the ways in which a storage or a backend can give text to a room.
func TestTextThatIsNotUTF8EntersNoRoom(t *testing.T) {
	const state = "{\"a\":{\"_exists\":true,\"text\":\"Caf\xe9\"}}"
	if _, err := document.ParseSnapshot([]byte(`{"timestamp":1,"state":` + state + `}`)); !errors.Is(err, document.ErrBadSnapshot) {
		t.Errorf("snapshot: %v", err)
	}
	if err := new(document.SlabParser).Parse([]byte(`{"state":` + state + `}`)); !errors.Is(err, document.ErrBadSnapshot) {
		t.Errorf("page: %v", err)
	}
	if _, err := request.NewWrite(request.Write{Patches: []byte("[" + state + "]")}, wire.Limits{}); !errors.Is(err, patch.ErrMalformed) {
		t.Errorf("write: %v", err)
	}
	if _, err := request.NewSay([]byte(state)); !errors.Is(err, patch.ErrMalformed) {
		t.Errorf("event: %v", err)
	}
}
