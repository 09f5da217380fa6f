package delivery

import (
	"testing"
	"time"

	"github.com/weftsync/weft/cluster/internal/format"
	"github.com/weftsync/weft/cluster/internal/nodeenv/envtest"
	"github.com/weftsync/weft/cluster/internal/replog"
)

// recorder is a fake edge that records each partition's last epoch and counts gaps. As Owners, it
// records the partitions offered to it and taken from it.
type recorder struct {
	epochs [replog.Partitions]uint64
	gaps   int
	from   map[int]string
	taken  []int
}

func (e *recorder) Receive(b *replog.Bundle)               { e.epochs[b.Partition] = b.Epoch }
func (e *recorder) Missed()                                { e.gaps++ }
func (e *recorder) IsNew(partition int, n uint64) bool     { return e.epochs[partition] < n }
func (e *recorder) Offer(n int, _ uint64, from string)     { e.from[n] = from }
func (e *recorder) Taken(n int)                            { e.taken = append(e.taken, n) }
func (*recorder) ReceiveBatch(int, string, string, []byte) {}

// owner is a fake sending partition.
type owner struct {
	partition int
	epoch     uint64
}

func (o *owner) Place() (int, uint64) { return o.partition, o.epoch }
func (*owner) IsFenced() bool         { return false }

// offline returns the outbox and inbox of a node that is not connected.
func offline(t *testing.T) (*Outbox, *Inbox, *recorder) {
	t.Helper()
	l, _ := envtest.Offline(t)
	e := &recorder{from: map[int]string{}}
	o, x := New(l, Config{
		LeaseTTL: time.Second, MaxOutBytes: 1 << 20, Written: func() int { return format.Newest }, Edge: e, Owners: e, Counts: new(Counts), NoLinks: true,
	})
	return o, x, e
}
