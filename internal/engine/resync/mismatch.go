package resync

import (
	"slices"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/wire"
)

// mismatch is a component of which the client may show another state than the room has.
type mismatch struct {
	key    []byte
	whole  bool
	fields [][]byte // the rejected fields; any field written after ranking.since is corrected too
}

// correctWhole has the client sent the room's state of a whole component.
func (m *Merge) correctWhole(key []byte) {
	m.mismatches = append(m.mismatches, mismatch{key: key, whole: true})
}

// needsWhole reports whether no update can correct the client's copy of a component.
func (m *Merge) needsWhole(c *document.Component, p *wire.ComponentPatch, created int64) bool {
	switch {
	case created > max(m.asked, m.rank.since): // the client may have taken a deletion, and ignored the creation
		return true
	case document.Migrates(m.doc, c, p.Fields) || p.Exists != wire.Creates:
		return created > m.rank.since
	}
	return !document.NamesAllFields(m.doc, p, c) || !slices.ContainsFunc(p.Fields, patch.IsVersion) && created > m.rank.since
}

// Corrections returns the state to send to the client once the answer has been committed.
func (m *Merge) Corrections() (list document.Parts) {
	for _, diverged := range m.mismatches {
		c := m.doc.Live(diverged.key)
		switch {
		case c == nil:
			c = document.Missing(string(diverged.key))
		case !diverged.whole:
			refused := map[string]bool{}
			for _, name := range diverged.fields {
				refused[string(name)] = true
			}
			part := document.NewPart(c.Key)
			for field := range c.Values() {
				if field.Timestamp > m.rank.since || refused[field.Name] {
					part.AddToPart(field)
				}
			}
			c = part
		}
		list = append(list, c)
	}
	return list
}
