package replog

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
)

// ID is the position of an entry in a partition's log. It is a Redis stream id: milliseconds and a
// sequence number. The zero ID comes before all entries.
type ID struct {
	MS  uint64
	Seq uint64
}

// Compare orders ids as the log orders its entries.
func (a ID) Compare(b ID) int {
	return cmp.Or(cmp.Compare(a.MS, b.MS), cmp.Compare(a.Seq, b.Seq))
}

// After reports whether a comes after b.
func (a ID) After(b ID) bool { return a.Compare(b) > 0 }

// clock returns the entry's time in the units of [meta.Clock].
func (a ID) clock() int64 { return int64(a.MS) * 100 }

// Next is the first id after a.
func (a ID) Next() ID {
	a.Seq++
	if a.Seq == 0 {
		a.MS++
	}
	return a
}

// String is the id as Redis writes it.
func (a ID) String() string {
	text := strconv.AppendUint(make([]byte, 0, 32), a.MS, 10)
	return string(strconv.AppendUint(append(text, '-'), a.Seq, 10))
}

// ParseID reads what String writes.
func ParseID(s string) (ID, error) {
	ms, seq, ok := strings.Cut(s, "-")
	if ok {
		m, err1 := strconv.ParseUint(ms, 10, 64)
		n, err2 := strconv.ParseUint(seq, 10, 64)
		if err1 == nil && err2 == nil {
			return ID{m, n}, nil
		}
	}
	return ID{}, fmt.Errorf("a text of %d bytes is not a stream id", len(s))
}
