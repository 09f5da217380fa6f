package resync

import (
	"slices"

	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/rules"
	"github.com/weftsync/weft/room/protocol"
)

const (
	// maxFills bounds [meta.Record.Fills]. The values from an evicted answer count as edits, so no later
	// answer overrides them.
	maxFills = 64
	// maxSame bounds each list of a [meta.Fill].
	maxSame = 128
)

// Record adds the answer to the room's record, so that later answers are ranked against it. wrote says whether
// the document's latest change is the commit of Lost.
func (m *Merge) Record(wrote bool) {
	r, fill := m.doc.Record(), meta.Fill{Saw: m.saw, Same: m.same, Again: m.again}
	large, except := len(m.same) > maxSame, m.unsupplied()
	if fill.Except = except[:min(len(except), maxSame)]; large && len(except) <= maxSame {
		fill.Same, fill.All = nil, true
	} else if large {
		fill.Same = m.same[:maxSame]
	}
	if wrote {
		if fill.At = m.doc.Timestamp(); m.exact && m.doc.Len() > m.added.From {
			fill.Added = m.added
			fill.Added.To = m.doc.Len()
		}
	} else if m.superseded || m.outranked && m.again == nil && !m.confirms {
		return
	}
	r.Fills = append(slices.Clone(r.Fills[max(0, len(r.Fills)+1-maxFills):]), fill)
	m.doc.SetRecord(r)
}

// unsupplied returns hashes of the fields and components whose lost state another client may yet supply: the room has
// refused this client's values, or the client has overwritten them. Lost must have been committed.
func (m *Merge) unsupplied() (hashes []uint32) {
	if !m.exact {
		return nil
	}
	for hash := range m.own {
		hashes = append(hashes, uint32(hash))
	}
	for _, p := range m.refused {
		for _, f := range p.Fields {
			if string(f.Name) != string(rules.OnlyFields.Name) {
				hashes = append(hashes, uint32(patch.Hash(p.Key, f.Name)))
			}
		}
	}
	for _, p := range m.Lost {
		c := m.doc.Live(p.Key)
		if (c == nil) != (p.Exists == protocol.Deletes) {
			hashes = append(hashes, uint32(patch.Hash(p.Key, nil)))
			continue
		}
		for _, f := range p.Fields {
			if !patch.IsExists(f) && !m.doc.Value(c, f.Name).EqualInJS(f.Value) {
				hashes = append(hashes, uint32(patch.Hash(p.Key, f.Name)))
			}
		}
	}
	slices.Sort(hashes)
	return slices.Compact(hashes)
}

// isConfirmed reports whether an answer that saw more has agreed with the room in a field.
func (m *Merge) isConfirmed(key, field []byte) bool {
	return m.confirmed[uint32(patch.Hash(key, field))] || m.confirmed[uint32(patch.Hash(key, nil))] || anyCovers(m.allBut, key, field)
}

// anyCovers reports whether any of some large answers, each given by its [meta.Fill.Except], covers a field.
func anyCovers(answers [][]uint32, key, field []byte) bool {
	return slices.ContainsFunc(answers, func(except []uint32) bool {
		return !slices.Contains(except, uint32(patch.Hash(key, field))) && !slices.Contains(except, uint32(patch.Hash(key, nil)))
	})
}

// isConfirmedAbsent reports whether an answer that saw more had the whole component without a field that the room lacks.
func (m *Merge) isConfirmedAbsent(key, field []byte) bool {
	return m.isConfirmed(key, patch.ExistsTrue.Name) && !m.hidden[uint32(patch.Hash(key, field))]
}

// ImportedFills returns the answers that an export records, within the bounds of a room's record.
func ImportedFills(fills []meta.Fill) []meta.Fill {
	return slices.DeleteFunc(slices.Clone(fills[max(0, len(fills)-maxFills):]), func(f meta.Fill) bool { return max(len(f.Same), len(f.Except), len(f.Again)) > maxSame })
}
