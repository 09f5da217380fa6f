package owner

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/weftsync/weft/cluster/internal/replog"
)

// Forwarded entries reach the partition once and in log order, even if some are late, duplicated or
// lost.
func TestEntriesThatAreToldComeInTheOrderOfTheLog(t *testing.T) {
	o := offline(t)
	p := newPartition(o, 7, claimed{epoch: 1})
	o.owned[7] = p
	x := &reading{hot: true, used: time.Now(), after: replog.ID{MS: 1, Seq: 0}}
	o.readers.reading[p] = x
	tell := func(n uint64) {
		o.readers.receiveBatch(7, replog.ID{MS: n, Seq: 0}.String(), replog.ID{MS: n - 1, Seq: 0}.String(), []byte{byte(n)})
	}
	got := func() (ids []uint64) {
		for len(p.queue) > 0 {
			for _, e := range p.drain(<-p.queue) {
				ids = append(ids, e.id.MS)
			}
		}
		return ids
	}
	for _, c := range []struct{ told, want []uint64 }{
		{[]uint64{2}, []uint64{2}},
		{[]uint64{2, 1}, nil},
		{[]uint64{5, 4}, nil},
		{[]uint64{3}, []uint64{3, 4, 5}},
		{[]uint64{8, 7}, nil}, // 6 gets lost
	} {
		for _, n := range c.told {
			tell(n)
		}
		if ids := got(); !slices.Equal(ids, c.want) {
			t.Fatalf("told %v: %v", c.told, ids)
		}
	}
	if !x.forwarded {
		t.Error("it is still read as if nobody told")
	}
	select {
	case <-o.readers.missing:
	default:
		t.Error("nobody looks for what is missing")
	}
	o.readers.mu.Lock()
	x.give(p, []logEntry{{id: replog.ID{MS: 5, Seq: 0}}, {id: replog.ID{MS: 6, Seq: 0}}, {id: replog.ID{MS: 7, Seq: 0}}}) // read
	o.readers.mu.Unlock()
	tell(8)
	if ids := got(); fmt.Sprint(ids) != "[6 7 8]" {
		t.Errorf("%v after what was missing was read", ids)
	}
	for n := range uint64(2 * maxEarly) {
		tell(100 + n)
	}
	if len(x.early) > maxEarly {
		t.Errorf("%d entries are kept", len(x.early))
	}
}

// An idle log moves to the cold reader.
func TestALogThatCoolsIsReadAgain(t *testing.T) {
	o := offline(t)
	p := newPartition(o, 7, claimed{epoch: 1})
	x := &reading{forwarded: true, used: time.Now()}
	o.readers.reading[p] = x
	if list, _, _ := o.readers.polled(true); len(list) != 1 || !x.forwarded {
		t.Fatalf("while it is used %d logs are asked for, told %v", len(list), x.forwarded)
	}
	x.used = time.Now().Add(-2 * coolAfter)
	if list, _, _ := o.readers.polled(true); len(list) != 0 || x.forwarded || x.hot {
		t.Errorf("later %d logs are asked for, told %v, hot %v", len(list), x.forwarded, x.hot)
	}
}
