package replog

import (
	"testing"
	"time"
)

func TestEarlyEntriesAreBounded(t *testing.T) {
	c := NewCursor(ID{MS: 1}, nil, time.Time{})
	for n := range uint64(2 * maxEarly) {
		c.Forwarded(NewEntry(ID{MS: 101 + n}, ID{MS: 100 + n}.String(), nil), time.Time{})
	}
	if len(c.early) != maxEarly {
		t.Errorf("%d entries are kept", len(c.early))
	}
}
