package document

import (
	"encoding/binary"

	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/wire"
)

// Change is one step of a document's history.
type Change struct {
	Before, Timestamp int64 // of the document before and after
	Time              int64 // a [meta.Clock] value
	Kind              ChangeKind
	Client, Subject   string
	User              string // the subject for which a backend has acted, if it named one
	// Patches is the list of patches as they were applied, or nil if the change cannot be replayed.
	Patches []byte
	// Flips says which entries of the patches created or deleted a component. For each of them it has a
	// uvarint: the number of other entries since the last such entry. Without patches, it has a 0 for each
	// component that was imported or erased. Further data may follow; flips.go has the format.
	Flips []byte
	// State is the document after a change that cannot be replayed, or nil. An archive keeps it as a
	// snapshot, and not with the change. A room has at most one such change since it was last erased.
	State *Snapshot
}

// ChangeKind says what made a change.
type ChangeKind string

// The kinds of change.
const (
	ChangeEdit    ChangeKind = "edit"
	ChangeResent  ChangeKind = "resent" // the room had lost it, and a client or the archive supplied it
	ChangeRestore ChangeKind = "restore"
	ChangeRevert  ChangeKind = "revert"
	ChangeImport  ChangeKind = "import"
	ChangeDelete  ChangeKind = "delete"
	ChangeErase   ChangeKind = "erase"
)

// By reports whether a change was made by a subject, or by a backend on its behalf.
func (c *Change) By(subject string) bool {
	return c.Subject == subject || c.User != "" && c.User == subject
}

// Touched returns what a change did to each component, by its key as a canonical JSON string. It leaves
// out those that existed neither before nor after. For a change without patches, see [Change.Replaced].
func (c *Change) Touched() (map[string]meta.Touch, error) {
	if c.Patches == nil {
		return nil, nil
	}
	m, err := patch.Parse(c.Patches, patch.NoLimits)
	if err != nil {
		return nil, err
	}
	type existence struct{ before, after bool }
	exists, rest, passed := map[string]existence{}, c.Flips, uint64(0)
	for _, entries := range m.Document.Patches {
		for _, p := range entries {
			skip, n := binary.Uvarint(rest)
			flipped := n > 0 && skip == passed
			if passed++; flipped {
				rest, passed = rest[n:], 0
			}
			l, seen := exists[string(p.Key)]
			if l.after = p.Exists != wire.Deletes; !seen {
				l.before = l.after != flipped
			}
			exists[string(p.Key)] = l
		}
	}
	touched := make(map[string]meta.Touch, len(exists))
	for key, l := range exists {
		if how := meta.TouchOf(l.before, l.after); how != 0 {
			touched[key] = how
		}
	}
	return touched, nil
}

// Replaced counts the components that a change without patches has created or deleted.
func (c *Change) Replaced() (created, deleted int) {
	switch {
	case c.Patches != nil:
		return 0, 0
	case c.Kind == ChangeErase:
		return 0, len(c.Flips)
	}
	return len(c.Flips), 0
}

// MemoryOfChange estimates the bytes that a change occupies.
func MemoryOfChange(c *Change) int64 {
	const structBytes = 144
	return int64(structBytes + len(c.Client) + len(c.Subject) + len(c.User) + len(c.Flips) + len(c.Patches))
}
