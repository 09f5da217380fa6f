package replog

import (
	"github.com/weftsync/weft/cluster/internal/format"
	"github.com/weftsync/weft/room"
)

func appendGrant(b []byte, g room.Grant) []byte {
	b = AppendText(b, string(g.Permission))
	b = AppendText(b, g.Role)
	if g.Metadata == nil {
		b = append(b, 0)
	} else {
		b = AppendText(append(b, 1), []byte(g.Metadata))
	}
	return AppendText(b, g.Subject)
}

// grant reads what appendGrant has written. The grants in old logs lack the role, and those of version 1 also the subject.
func (r *Reader) grant(version int) room.Grant {
	g := room.Grant{Permission: room.Permission(r.Text())}
	if version >= format.Rules {
		g.Role = string(r.Text())
	}
	if r.Byte() == 1 {
		g.Metadata = append([]byte{}, r.Text()...)
	}
	if version > 1 {
		g.Subject = string(r.Text())
	}
	return g
}
