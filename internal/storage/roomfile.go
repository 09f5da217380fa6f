package storage

import (
	"fmt"
	"slices"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/text/usertext"
)

// This file parses a file that should hold a room. Unlike [document.ParseSnapshot], it does not mistake some other
// JSON file with a timestamp for an empty room.

// ParseRoomFile parses a room's file, which must have the member "state". Errors wrap [document.ErrBadSnapshot].
func ParseRoomFile(data []byte) (*document.Snapshot, error) { return parse(data) }

// ParseStoredRoom is like [ParseRoomFile], but reads a file with nothing but a timestamp as an empty room: no
// content is lost when that file is replaced.
func ParseStoredRoom(data []byte) (*document.Snapshot, error) {
	return parse(data, "timestamp", "timestamps", "forgotten", "written", "record", "file")
}

func parse(data []byte, bare ...string) (*document.Snapshot, error) {
	if text, err := usertext.Decode(data); err == nil && LacksState(text, bare...) {
		return nil, fmt.Errorf(`%w: there is no member "state", which holds a room's document`, document.ErrBadSnapshot)
	}
	return document.ParseSnapshot(data)
}

// LacksState reports whether text is a well-formed object without the member "state". If bare lists
// any members, an object that has no others needs no state.
func LacksState(text []byte, bare ...string) bool {
	mayBeBare := len(bare) > 0
	d := usertext.NewJSONDecoder(text)
	if first, err := d.ReadToken(); err != nil || first.Kind() != '{' {
		return false
	}
	for d.PeekKind() != '}' {
		name, err := d.ReadToken()
		if err != nil {
			return false
		}
		if name.String() == "state" {
			return false
		}
		mayBeBare = mayBeBare && slices.Contains(bare, name.String())
		if d.SkipValue() != nil {
			return false
		}
	}
	return !mayBeBare
}
