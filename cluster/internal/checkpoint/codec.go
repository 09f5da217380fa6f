package checkpoint

import (
	"bytes"
	"encoding/binary"
	"encoding/json"

	"github.com/weftsync/weft/cluster/internal/format"
	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/wire/varint"
	"github.com/weftsync/weft/room"
)

// Sessions are stored as length-prefixed strings rather than JSON, because ids and presence may
// contain invalid UTF-8 and presence must round-trip unchanged.

func appendText[T ~string | ~[]byte](b []byte, s T) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

func appendJSON(b []byte, text json.RawMessage) []byte {
	if text == nil {
		return append(b, 0)
	}
	return appendText(append(b, 1), text)
}

// encodeSession leaves out the session's id, which is the field's name.
func encodeSession(x *engine.SessionState, edge string) []byte {
	b := appendText(nil, x.Client)
	b = appendText(b, x.Grant.Permission)
	b = appendJSON(b, x.Grant.Metadata)
	if x.Keys != nil {
		b = binary.AppendUvarint(append(b, keysFollow), uint64(len(x.Keys)))
		for _, key := range x.Keys {
			b = appendText(b, key)
		}
	}
	if x.ExcessBytes != 0 {
		b = binary.AppendUvarint(append(b, excessFollows), uint64(x.ExcessBytes))
	}
	if x.Suppressed {
		b = append(b, isSuppressed)
	}
	if x.Stale {
		b = append(b, isStale)
	}
	if later, _ := json.Marshal(&x.Later); len(later) > len("{}") { // strings and numbers cannot fail
		b = appendText(append(b, laterFollows), later)
	}
	b = appendJSON(b, x.Presence)
	return appendText(b, edge)
}

// Tags for fields that few sessions have. They come in this order before the presence flag, which
// is 0 or 1.
const (
	keysFollow    = 2
	excessFollows = 3
	isSuppressed  = 4
	isStale       = 5
	laterFollows  = 6 // from format version 2 on
)

// decodeSession reverses encodeSession; ok is false if text is malformed.
func decodeSession(id string, text []byte) (x engine.SessionState, edge string, ok bool) {
	r := varint.NewReader(text)
	x.ID = id
	x.Client = string(r.Text())
	x.Grant.Permission = room.Permission(r.Text())
	x.Grant.Metadata = readJSON(&r)
	if readTag(&r, keysFollow) {
		x.Keys = []string{}
		for n := r.Uint(); n > 0 && r.Err == nil; n-- {
			x.Keys = append(x.Keys, string(r.Text()))
		}
	}
	if readTag(&r, excessFollows) {
		x.ExcessBytes = int(r.Uint())
	}
	x.Suppressed = readTag(&r, isSuppressed)
	x.Stale = readTag(&r, isStale)
	if readTag(&r, laterFollows) && json.Unmarshal(r.Text(), &x.Later) != nil {
		r.Fail("the later fields are not JSON")
	}
	x.Presence = readJSON(&r)
	edge = string(r.Text())
	return x, edge, r.Err == nil && len(r.Data) == 0 && (x.Presence == nil || json.Valid(x.Presence))
}

func encodeOrder(sessions []engine.SessionState) []byte {
	b := []byte{}
	for i := range sessions {
		b = appendText(b, sessions[i].ID)
	}
	return b
}

// decodeOrder reverses encodeOrder; ok is false if text is malformed.
func decodeOrder(text []byte) (ids []string, ok bool) {
	r := varint.NewReader(text)
	for len(r.Data) > 0 {
		ids = append(ids, string(r.Text()))
	}
	return ids, r.Err == nil
}

// slabParser reads slabs, which old checkpoints have as JSON; see [document.SlabParser].
type slabParser interface {
	Parse(slab []byte) error
	Snapshot(timestamp int64, forgotten ...meta.Forgotten) (s *room.Snapshot, sameSlabs bool)
}

func newSlabParser(slabs, version int) slabParser {
	if version < format.Packed {
		return new(document.SlabParser)
	}
	return document.NewSlabDecoder(slabs)
}

// storedSlab is one slab of a checkpoint.
type storedSlab struct {
	version string
	parts   int // fields in Redis
}

const (
	// directoryLen is the number of slabs that one field of the checkpoint describes.
	directoryLen = 64
	// maxParts exceeds the number of parts in the largest slab.
	maxParts = 1 << 17
)

// encodeDirectory run-length encodes up to directoryLen slabs. Slabs written by the same save tend
// to form runs.
func encodeDirectory(slabs []storedSlab) (b []byte) {
	for len(slabs) > 0 {
		n := 1
		for n < len(slabs) && slabs[n] == slabs[0] {
			n++
		}
		b = binary.AppendUvarint(b, uint64(n))
		b = binary.AppendUvarint(b, uint64(slabs[0].parts))
		b = appendText(b, slabs[0].version)
		slabs = slabs[n:]
	}
	return b
}

// decodeDirectory reverses encodeDirectory for n slabs; ok is false if text is malformed.
func decodeDirectory(text string, n int) (slabs []storedSlab, ok bool) {
	r := varint.NewReader([]byte(text))
	for len(r.Data) > 0 {
		run, parts := r.Uint(), r.Uint()
		p := storedSlab{version: string(r.Text()), parts: int(parts)}
		if r.Err != nil || run == 0 || run > uint64(n-len(slabs)) || parts == 0 || parts > maxParts {
			return nil, false
		}
		for range run {
			slabs = append(slabs, p)
		}
	}
	return slabs, r.Err == nil && len(slabs) == n
}

func encodeForgotten(list []meta.Forgotten) (b []byte) {
	for _, f := range list {
		b = appendPair(b, f.After, f.Before)
	}
	return b
}

// decodeForgotten reverses encodeForgotten; ok is false if text is malformed.
func decodeForgotten(text []byte) (list []meta.Forgotten, ok bool) {
	ok = eachPair(text, func(after, before int64) { list = append(list, meta.Forgotten{After: after, Before: before}) })
	return list, ok
}

func encodeWritten(list []document.Written) (b []byte) {
	for _, w := range list {
		b = appendPair(b, w.Upto, w.Before)
	}
	return b
}

// decodeWritten reverses encodeWritten; ok is false if text is malformed.
func decodeWritten(text []byte) (list []document.Written, ok bool) {
	ok = eachPair(text, func(upto, before int64) { list = append(list, document.Written{Upto: upto, Before: before}) })
	return list, ok
}

func appendPair(b []byte, lesser, greater int64) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(b, uint64(lesser)), uint64(greater))
}

// eachPair reads the pairs that appendPair wrote. It returns false if text is malformed.
func eachPair(text []byte, each func(lesser, greater int64)) bool {
	for r := varint.NewReader(text); len(r.Data) > 0; {
		lesser, greater := r.Uint(), r.Uint()
		if r.Err != nil || lesser >= greater || greater > maxTimestamp {
			return false
		}
		each(int64(lesser), int64(greater))
	}
	return true
}

// readTag consumes the next byte if it is tag.
func readTag(r *varint.Reader, tag byte) (found bool) {
	r.Data, found = bytes.CutPrefix(r.Data, []byte{tag})
	return found
}

// readJSON reads 0, or 1 and a text, which it copies.
func readJSON(r *varint.Reader) json.RawMessage {
	switch r.Byte() {
	case 0:
	case 1:
		return append(json.RawMessage{}, r.Text()...)
	default:
		r.Fail("a value is neither absent nor present")
	}
	return nil
}
