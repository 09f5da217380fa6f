// Package roomfile parses a file that should hold a room. Unlike [room.ParseSnapshot], it does not
// take some other JSON file with a timestamp for an empty room.
package roomfile

import (
	"fmt"

	"github.com/weftsync/weft/internal/usertext"
	"github.com/weftsync/weft/room"
)

// Parse parses a room's file, which must have the member "state". Errors wrap [room.ErrBadSnapshot].
func Parse(data []byte) (*room.Snapshot, error) { return parse(data, false) }

// ParseStored is like [Parse], but reads a file with nothing but a timestamp as an empty room: no
// content is lost when that file is replaced.
func ParseStored(data []byte) (*room.Snapshot, error) { return parse(data, true) }

func parse(data []byte, mayBeBare bool) (*room.Snapshot, error) {
	if text, err := usertext.Decode(data); err == nil && lacksState(text, mayBeBare) {
		return nil, fmt.Errorf(`%w: there is no member "state", which holds a room's document`, room.ErrBadSnapshot)
	}
	return room.ParseSnapshot(data)
}

// lacksState reports whether text is a well-formed object without the member "state".
func lacksState(text []byte, mayBeBare bool) bool {
	d := usertext.NewJSONDecoder(text)
	if first, err := d.ReadToken(); err != nil || first.Kind() != '{' {
		return false
	}
	for d.PeekKind() != '}' {
		name, err := d.ReadToken()
		if err != nil {
			return false
		}
		switch name.String() {
		case "state":
			return false
		case "timestamp", "timestamps", "forgotten", "written", "record", "file":
		default:
			mayBeBare = false
		}
		if d.SkipValue() != nil {
			return false
		}
	}
	return !mayBeBare
}
