package document

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"slices"
	"strings"

	"github.com/weftsync/weft/internal/engine/meta"
)

// A stored change has no fields for its assigned authors, its source and its user, and nodes of release 0.3 must
// be able to read and copy it. So these three follow the existence changes in [Change.Flips], each behind a marker:
//
//	existence changes [authorsMarker JSON] [sourceMarker JSON] [userMarker text]
//
// A marker is a uvarint that skips more entries than any change has, so release 0.3 reads no further.
const (
	authorsMarker = "\xfd\xff\xff\xff\xff\xff\xff\xff\xff\x01"
	sourceMarker  = "\xfe\xff\xff\xff\xff\xff\xff\xff\xff\x01"
	userMarker    = "\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01"
	// In an import or an erasure the length of the flips is a count. There the user follows this prefix in the
	// change's client, which is otherwise always "server".
	userInClient = "server for "
)

// withSection returns a copy of flips with one more section.
func withSection(flips []byte, marker string, text []byte) []byte {
	return slices.Concat(flips, []byte(marker), text)
}

// cutSection splits flips at a marker. rest is the marker's section with all later sections.
func cutSection(flips []byte, marker string) (before, rest []byte, found bool) {
	return bytes.Cut(flips, []byte(marker))
}

// flips builds [Change.Flips] while the entries of a change are applied.
type flips struct {
	list   []byte
	passed uint64 // entries since the last existence change
}

// note takes the next entry, which may have created or deleted its component.
func (f *flips) note(flipped bool) {
	if f.passed++; flipped {
		f.list, f.passed = binary.AppendUvarint(f.list, f.passed-1), 0
	}
}

// allFlips returns the [Change.Flips] of a change that has created or deleted every live component of s.
func allFlips(s *Snapshot) []byte {
	var f flips
	for _, c := range s.components() {
		if c.kind == live {
			f.note(true)
		}
	}
	return f.list
}

// SourceOf returns the source of a restore or a revert. It returns nil for an edit, for a restore from a
// document, and for any change that release 0.3 has recorded.
func SourceOf(c *Change) *meta.Source {
	_, text, found := cutSection(c.Flips, sourceMarker)
	if s := new(meta.Source); found && json.Unmarshal(text, s) == nil {
		return s
	}
	return nil
}

func (c *Change) countsFlips() bool {
	return len(c.Patches) == 0 && (c.Kind == ChangeImport || c.Kind == ChangeErase)
}

// PackUser returns the client and the flips under which a change is stored. They include its user.
func PackUser(c *Change) (client string, flips []byte) {
	switch {
	case c.User == "":
		return c.Client, c.Flips
	case c.countsFlips():
		return userInClient + c.User, c.Flips
	}
	return c.Client, withSection(c.Flips, userMarker, []byte(c.User))
}

// UnpackUser reverses [PackUser] in a change that has just been read.
func UnpackUser(c *Change) {
	c.User = ""
	if c.countsFlips() {
		if user, ok := strings.CutPrefix(c.Client, userInClient); ok {
			c.Client, c.User = "server", user
		}
	} else if flips, user, ok := cutSection(c.Flips, userMarker); ok {
		c.Flips, c.User = append([]byte(nil), flips...), string(user)
	}
}
