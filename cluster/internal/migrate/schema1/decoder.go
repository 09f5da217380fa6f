package schema1

import (
	"encoding/binary"

	"github.com/weftsync/weft/room"
)

// decoder takes the binary encodings apart. Numbers are unsigned varints, and a text follows its
// length. After a failure it returns zero values.
type decoder struct {
	rest   string
	failed bool
}

func (d *decoder) fail() { d.rest, d.failed = "", true }

// done reports whether exactly the whole input was decoded.
func (d *decoder) done() bool { return !d.failed && d.rest == "" }

func (d *decoder) number() uint64 {
	n, size := binary.Uvarint([]byte(d.rest[:min(len(d.rest), binary.MaxVarintLen64)]))
	if size <= 0 {
		d.fail()
		return 0
	}
	d.rest = d.rest[size:]
	return n
}

func (d *decoder) text() (s string) {
	if n := d.number(); n <= uint64(len(d.rest)) {
		s, d.rest = d.rest[:n], d.rest[n:]
	} else {
		d.fail()
	}
	return s
}

// optional reads 0, or 1 and a text.
func (d *decoder) optional() []byte {
	switch d.number() {
	case 0:
	case 1:
		return []byte(d.text())
	default:
		d.fail()
	}
	return nil
}

func (d *decoder) grant() room.Grant {
	return room.Grant{Permission: room.Permission(d.text()), Metadata: d.optional()}
}
