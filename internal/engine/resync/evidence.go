package resync

import (
	"crypto/sha256"
	"encoding/base64"
	"slices"

	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/wire"
)

const (
	// maxFills bounds [meta.Record.Fills]. The values from an evicted answer count as edits, so no later
	// answer overrides them.
	maxFills = 64
	// maxSame bounds each list of a [meta.Fill].
	maxSame = 128
)

// evidence collects what an answer proves besides its lost values. If the client has the room's value, that value may have
// changed and changed back, so an answer that saw less must leave it alone.
type evidence struct {
	rank *ranking
	own  ownEdits
	from Sender

	same     []uint32   // the fields in which the answer agrees with the room
	vouched  []string   // the same for a restricted client; see [meta.Fill.Vouched]
	rewrites []uint32   // see rewritten.go
	isNew    bool       // no earlier answer covers some of those fields, as when that answer was refused
	added    meta.Added // without its end
}

// agree notes that the answer has the value that the room wrote at timestamp.
func (e *evidence) agree(key, field []byte, timestamp int64) {
	if !e.from.IsRoomState && e.own.has(key, field) { // an edit says nothing about the lost state
		return
	}
	if e.from.MayConfirm != nil {
		e.agreeRestricted(key, field, timestamp)
		return
	}
	if len(e.same) <= maxSame {
		e.same = append(e.same, uint32(patch.Hash(key, field)))
	}
	if !e.from.IsRoomState && !e.isNew {
		e.isNew = !e.rank.isSettled(key, field, timestamp)
	}
}

// agreeRestricted is agree for a restricted client. Its confirmation blocks other clients' values only where it could
// overwrite them anyway.
func (e *evidence) agreeRestricted(key, field []byte, timestamp int64) {
	if len(e.vouched) < maxSame && e.from.MayConfirm(key, field) && !e.rank.isSettled(key, field, timestamp) {
		e.vouched = append(e.vouched, digest(key, field))
		e.isNew = true
	}
}

// digest names a field. Unlike with [patch.Hash], a client cannot make up a field of its own that stands for another's.
func digest(key, field []byte) string {
	sum := sha256.Sum256(slices.Concat(key, field))
	return base64.RawStdEncoding.EncodeToString(sum[:9])
}

// isWorthRecording reports whether an answer that has written nothing is worth its place in the record.
func (e *evidence) isWorthRecording() bool {
	return !e.rank.superseded && (!e.rank.outranked || e.rewrites != nil || e.isNew)
}

// record does the work of [Merge.Record].
func (e *evidence) record(lost wire.ComponentPatches, wrote bool) {
	if !wrote && !e.isWorthRecording() {
		return
	}
	d := e.rank.doc
	except := e.unsupplied(lost)
	fill := meta.Fill{Saw: e.rank.saw, Same: bounded(e.same), Except: bounded(except), Again: e.rewrites, Vouched: e.vouched}
	if len(e.same) > maxSame && len(except) <= maxSame {
		fill.Same = nil
		fill.All = true
	}
	if wrote {
		fill.At = d.Timestamp()
	}
	if wrote && !e.from.IsRoomState && d.Len() > e.added.From {
		fill.Added = e.added
		fill.Added.To = d.Len()
	}
	r := d.Record()
	r.Fills = append(slices.Clone(r.Fills[max(0, len(r.Fills)+1-maxFills):]), fill)
	d.SetRecord(r)
}

func bounded(hashes []uint32) []uint32 { return hashes[:min(len(hashes), maxSame)] }

// unsupplied returns hashes of the fields and components whose lost state another client may yet supply: the room has
// refused this client's values, or the client has overwritten them. lost must have been committed.
func (e *evidence) unsupplied(lost wire.ComponentPatches) (hashes []uint32) {
	if e.from.IsRoomState {
		return nil
	}
	for hash := range e.own {
		hashes = append(hashes, uint32(hash))
	}
	for _, p := range e.from.Refused {
		for _, f := range p.Fields {
			if string(f.Name) != string(rules.OnlyFields.Name) {
				hashes = append(hashes, uint32(patch.Hash(p.Key, f.Name)))
			}
		}
	}
	for _, p := range lost {
		c := e.rank.doc.Live(p.Key)
		if (c == nil) != (p.Exists == wire.Deletes) {
			hashes = append(hashes, uint32(patch.Hash(p.Key, nil)))
			continue
		}
		for _, f := range p.Fields {
			if !patch.IsExists(f) && !e.rank.doc.Value(c, f.Name).EqualInJS(f.Value) {
				hashes = append(hashes, uint32(patch.Hash(p.Key, f.Name)))
			}
		}
	}
	slices.Sort(hashes)
	return slices.Compact(hashes)
}

// ImportedFills returns the answers that an export records, within the bounds of a room's record.
func ImportedFills(fills []meta.Fill) []meta.Fill {
	return slices.DeleteFunc(slices.Clone(fills[max(0, len(fills)-maxFills):]), func(f meta.Fill) bool {
		return max(len(f.Same), len(f.Except), len(f.Again), len(f.Vouched), len(f.Added.OnlyOwn)) > maxSame
	})
}
