package value

import (
	"bytes"
	"cmp"
	"encoding/json"
	"iter"
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/weftsync/weft/internal/wire"
)

// MaxUnwritten limits how many zeros a delta may add without a run writing to them. Otherwise a few
// bytes could create megabytes that the room must store and send to every joining client. The
// published client writes every element it adds, but some stay unwritten if the array was cut in
// the meantime. A joining client receives presence twice, so the limit for presence is half this.
const MaxUnwritten = 1024

// ApplyDelta returns the array that results from applying d to v.
//
// Only arrays and values that are falsy in JavaScript are meaningful bases for a delta. For other
// values it matches the published server, so that a document means the same on both: a string is a
// list of its UTF-16 code units, and anything else has no length, which leaves holes that JSON
// encodes as null. (The exception is an object with a length member. That server would copy from
// it, but here it has no length either.)
//
// It returns false if the result would have too many elements that come from neither the delta nor
// the old array; see MaxUnwritten.
func (v Value) ApplyDelta(d *wire.Delta, maxUnwritten int, epoch uint64) (_ Value, ok bool) {
	if !v.Accepts(d, maxUnwritten) {
		return v, false
	}
	old := v.arr
	switch {
	case old != nil:
	case strings.HasPrefix(v.raw, "["):
		old = newArray(elements([]byte(v.raw)), d.Len, epoch)
	case strings.HasPrefix(v.raw, `"`):
		old = newArray(units(firstCharacters(v.raw, d.Len)), d.Len, epoch)
	default:
		old = &array{epoch: epoch}
	}
	return fromArray(old.apply(d, v.filler(), epoch)), true
}

// FewUnwritten is MaxUnwritten for a delta whose result is sent to everyone in its place.
const FewUnwritten = 16

// ApplyToObject returns the JSON of the list that results if v is an object with the members "0", "1" and so on, which is
// how JSON encodes a typed array. Otherwise ok is false.
func (v Value) ApplyToObject(d *wire.Delta) (list []byte, ok bool) {
	var members map[int]json.RawMessage
	if !strings.HasPrefix(v.raw, "{") || json.Unmarshal([]byte(v.raw), &members) != nil {
		return nil, false
	}
	items := make([][]byte, len(members))
	for i := range items {
		if items[i] = members[i]; items[i] == nil {
			return nil, false
		}
	}
	v, ok = Of("["+string(bytes.Join(items, []byte(",")))+"]").ApplyDelta(d, FewUnwritten, 0)
	return v.AppendJSON(nil), ok
}

// Accepts reports whether d adds no more than the given number of unwritten elements to v.
func (v Value) Accepts(d *wire.Delta, maxUnwritten int) bool {
	n := 0
	if v.arr != nil {
		n = v.arr.n
	} else if d.Len > maxUnwritten && strings.HasPrefix(v.raw, "[") {
		for range elements([]byte(v.raw)) {
			n++
		}
	}
	return mayApply(d, n, v.filler(), maxUnwritten)
}

// SurelyAccepts reports whether d is certain not to leave too many unwritten elements. stays
// indicates that v will not change before d is applied.
func (v Value) SurelyAccepts(d *wire.Delta, stays bool) bool {
	n := 0
	if v.arr != nil && stays {
		n = v.arr.n
	}
	const fewest = MaxUnwritten / 2 * len("0,") / len("null,")
	if d.Len-n <= fewest {
		return true
	}
	return unwritten(d, int64(n)) <= int64(fewest)
}

// mayApply reports whether applying d to n elements adds no more than limit unwritten elements. The limit is lower if
// the filler is longer than a zero.
func mayApply(d *wire.Delta, n int, filler *chunk, limit int) bool {
	limit = limit * len("0,") / int(filler.lens[0]+1)
	return d.Len-n <= limit || unwritten(d, int64(n)) <= int64(limit)
}

// unwritten counts the elements at or after from that no run of d writes to.
func unwritten(d *wire.Delta, from int64) (n int64) {
	runs := d.Runs
	byOffset := func(a, b wire.Run) int { return cmp.Compare(a.Offset, b.Offset) }
	if !slices.IsSortedFunc(runs, byOffset) {
		runs = slices.Clone(runs) // their order decides which run wins
		slices.SortFunc(runs, byOffset)
	}
	for i := range runs {
		end := runs[i].Offset + int64(len(runs[i].Values))
		if end > from {
			n += max(0, min(runs[i].Offset, int64(d.Len))-from)
			from = end
		}
	}
	return n + max(0, int64(d.Len)-from)
}

// filler returns the elements that a delta adds to v where no run writes.
func (v Value) filler() *chunk {
	if v.raw == "" || v.raw[0] == '[' || v.raw[0] == '"' || isFalsy(v.raw) {
		return zeros
	}
	return nulls
}

// isFalsy reports whether a JSON value other than a string, list or object is falsy in JavaScript.
func isFalsy(raw string) bool {
	switch raw[0] {
	case 'n', 'f':
		return true
	case 't', '{':
		return false
	}
	const maxZeroLen = 1 << 10 // a short delta must not cost the parsing of megabytes
	if len(raw) > maxZeroLen {
		return false
	}
	f, _ := strconv.ParseFloat(raw, 64)
	return f == 0
}

// firstCharacters cuts a JSON string after n characters or escapes, so that the rest costs nothing.
func firstCharacters(text string, n int) []byte {
	end := 1
	for ; n > 0 && end < len(text)-1; n-- {
		end += characterLen(text[end:])
	}
	return append([]byte(text[:end]), '"')
}

// characterLen returns the length of the character or escape that starts s, which is part of a JSON
// string.
func characterLen[T string | []byte](s T) int {
	switch {
	case s[0] == '\\' && s[1] == 'u':
		return 6
	case s[0] == '\\':
		return 2
	}
	n := 1
	for n < len(s) && s[n]&0xC0 == 0x80 {
		n++
	}
	return n
}

// units yields the UTF-16 units of a JSON string, each as a JSON string.
func units(text []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		canonical := wire.Canonical(text)
		for s := canonical[1 : len(canonical)-1]; len(s) > 0; {
			n := characterLen(s)
			if char, size := utf8.DecodeRune(s[:n]); char > 0xFFFF && size == n {
				high, low := utf16.EncodeRune(char)
				if !yield(quotedUnit(high)) || !yield(quotedUnit(low)) {
					return
				}
			} else if !yield(append(append([]byte{'"'}, s[:n]...), '"')) {
				return
			}
			s = s[n:]
		}
	}
}

func quotedUnit(r rune) []byte {
	return []byte(`"\u` + strconv.FormatInt(int64(r), 16) + `"`)
}
