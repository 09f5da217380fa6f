package schema1

import (
	"github.com/weftsync/weft/internal/wire/varint"
	"github.com/weftsync/weft/room"
)

// decoder takes the binary encodings apart. Their numbers and lengths are unsigned.
type decoder struct{ varint.Reader }

func newDecoder(text string) decoder { return decoder{varint.NewReader([]byte(text))} }

// done reports whether exactly the whole input was decoded.
func (d *decoder) done() bool { return d.Err == nil && len(d.Data) == 0 }

func (d *decoder) text() string { return string(d.Text()) }

// optional reads 0, or 1 and a text.
func (d *decoder) optional() []byte {
	switch d.Uint() {
	case 0:
	case 1:
		return []byte(d.text())
	default:
		d.Fail("the kind of a value is unknown")
	}
	return nil
}

func (d *decoder) grant() room.Grant {
	return room.Grant{Permission: room.Permission(d.text()), Metadata: d.optional()}
}
