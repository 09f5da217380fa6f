package document

import (
	"hash/maphash"
	"strconv"
	"testing"
)

func TestKeysWithTheSameHashStayApart(t *testing.T) {
	var first, second string
	for n, seen := 0, map[uint32]string{}; first == ""; n++ {
		second = strconv.Quote(strconv.Itoa(n))
		hash := uint32(maphash.String(keySeed, second))
		first, seen[hash] = seen[hash], second
	}
	d := New()
	d.insert(`"other"`, 1)
	d.insert(first, 1)
	before := d.Savepoint()
	d.insert(second, 2)
	for _, d := range []*Document{d, Open(d.Snapshot())} {
		if a, b := d.Lookup([]byte(first)), d.Lookup([]byte(second)); d.Len() != 3 || a.Key != first || b.Key != second {
			t.Errorf("%s and %s lead to %+v and %+v", first, second, a, b)
		}
	}
	before.Rollback()
	if d.Len() != 2 || d.Lookup([]byte(first)) == nil || d.Lookup([]byte(second)) != nil {
		t.Errorf("after a rollback, %d keys are left", d.Len())
	}
}
