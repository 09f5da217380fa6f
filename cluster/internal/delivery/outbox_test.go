package delivery

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/cluster/internal/format"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/wire"
)

// One edge reads nothing. The others still receive everything, and no sender blocks.
func TestSlowEdgeDoesNotBlockOthers(t *testing.T) {
	o, x, e := offline(t)
	p := &owner{partition: 1, epoch: 1}
	update := replog.EncodeBundle(&replog.Bundle{Owner: "n", Partition: 1, Epoch: 1, Outputs: []replog.Output{
		{ID: replog.ID{MS: 1}, Room: "r", Frame: wire.NewFrame(make([]byte, maxEntry/2))},
	}}, format.Newest)
	const rounds = 3 * maxOutbox / (maxEntry / 2)
	emitted := map[string]int{}
	read := func(edge string) {
		q := o.queues[edge]
		for o.readyLocked(q, true) {
			entry := q.entries[q.next]
			q.next++
			x.take(edge, entry.number, false, entry.data)
			_ = eachItem(entry.data, func(byte, []byte) { emitted[edge]++ })
		}
	}
	for range rounds {
		for _, edge := range []string{"slow", "quick", "also quick"} {
			o.put(edge, outBundle, p, update)
		}
		read("quick")
		read("also quick")
		if o.waiting[laneSmall] > maxOutbox+len(update) {
			t.Fatalf("%d bytes are queued", o.waiting[laneSmall])
		}
	}
	if emitted["quick"] != rounds || emitted["also quick"] != rounds || e.gaps != 0 {
		t.Errorf("of %d updates the fast edges got %v, with %d gaps", rounds, emitted, e.gaps)
	}
	read("slow")
	if e.gaps != 1 {
		t.Errorf("the slow edge found %d gaps", e.gaps)
	}
}

// A large bundle is reassembled even if its parts are duplicated. Small bundles overtake it, unless
// they come from the same partition.
func TestLargeBundlesAreSplitAndYieldToSmallOnes(t *testing.T) {
	o, x, edge := offline(t)
	emit := func(p *owner, size int) {
		o.put("e", outBundle, p, replog.EncodeBundle(&replog.Bundle{Owner: "n", Partition: p.partition, Epoch: p.epoch, Upto: replog.ID{MS: 1, Seq: 0}, Outputs: []replog.Output{
			{ID: replog.ID{MS: 1, Seq: 0}, Room: "r", Frame: wire.NewFrame(make([]byte, size))},
		}}, format.Newest))
	}
	one, two := &owner{partition: 1, epoch: 1}, &owner{partition: 2, epoch: 1}
	emit(one, 2*maxEntry)
	emit(two, 10)
	one.epoch++
	emit(one, 10)
	emit(two, 10)
	q := o.queues["e"]
	var order []string
	for o.readyLocked(q, true) {
		e := &q.entries[q.next]
		q.next++
		for range 2 { // twice, as after an unknown outcome
			x.take("n", e.number, false, e.data)
		}
		order = append(order, fmt.Sprint(edge.epochs[1], edge.epochs[2]))
	}
	// The small bundle overtakes the parts, and the one that had to wait comes last.
	if got := strings.Join(order, ", "); got != "0 0, 0 1, 0 1, 2 1" {
		t.Error(got)
	}
	if h := x.senderState("n"); h.part != nil || h.last != q.number || edge.gaps != 0 || len(q.behind) != 0 {
		t.Errorf("%d of %d entries, %d gaps, %d behind", h.last, q.number, edge.gaps, len(q.behind))
	}
}

// A node that does not get its lease must leave nothing permanent in Redis.
func TestStreamOfANodeWithoutALeaseExpires(t *testing.T) {
	_, x, _ := offline(t)
	x.env.Control = clustertest.Dial(t, clustertest.StartRealRedis(t))
	if err := x.Open(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, key := range []string{"weft:n:{test.1}:out", "weft:n:{test.1}:meta"} {
		if ttl, err := x.env.Control.PTTL(t.Context(), key).Result(); err != nil || ttl <= 0 {
			t.Errorf("%s stays for %v, %v", key, ttl, err)
		}
	}
}

// A node that hands over a partition learns when it is served again.
func TestPartitionHandover(t *testing.T) {
	o, x, e := offline(t)
	o.Release("next", 7, 1)
	o.Taken("previous", 8)
	for _, to := range []string{"next", "previous"} {
		q := o.queues[to]
		if !o.readyLocked(q, true) {
			t.Fatalf("%s received nothing", to)
		}
		x.take("from "+to, 1, false, q.entries[q.next].data)
	}
	if e.from[7] != "from next" || !slices.Equal(e.taken, []int{8}) {
		t.Errorf("partitions came from %v, and %v were taken", e.from, e.taken)
	}
}

// An edge drops a diff that arrives before the bundle with its DiffPending output, and then waits for it forever.
func TestDiffNeverOvertakesItsAnnouncement(t *testing.T) {
	for name, c := range map[string]struct{ large, packed bool }{
		"behind a large bundle":    {large: true},
		"packed with another diff": {packed: true},
		"both":                     {large: true, packed: true},
	} {
		t.Run(name, func(t *testing.T) {
			o, _, _ := offline(t)
			p := &owner{partition: 1, epoch: 1}
			if c.packed {
				o.PutDiff("e", &owner{partition: 2, epoch: 1}, "other", []string{"s"}, wire.Frame{})
			}
			if c.large {
				o.Send("e", p, make([]byte, 4*maxEntry))
			}
			o.Send("e", p, []byte("hold"))
			o.PutDiff("e", p, "r", []string{"s"}, wire.NewFrame([]byte("diff")))
			want := []string{"hold", "diff"}
			if c.large { // the diff does not wait for later bundles
				o.Send("e", p, make([]byte, 4*maxEntry))
				o.Send("e", p, []byte("later"))
				want = append(want, "later")
			}
			var got []string
			for q := o.queues["e"]; o.readyLocked(q, true); q.next++ {
				_ = eachItem(q.entries[q.next].data, func(kind byte, item []byte) {
					if kind == outBundle || kind == outDiffPart {
						got = append(got, string(item))
					}
				})
			}
			if !slices.Equal(got, want) {
				t.Errorf("the edge got %v", got)
			}
		})
	}
}

// Whatever the size of its bundles, an edge that reads nothing has a bounded backlog.
func TestLargeLaneIsBounded(t *testing.T) {
	for _, size := range []int{maxEntry, maxEntry + 1, 8 * maxEntry} {
		o, _, _ := offline(t)
		p := &owner{partition: 1, epoch: 1}
		o.Send("e", p, make([]byte, 2*maxEntry))
		bundle := make([]byte, size)
		for range 3 * maxOutbox / 2 / size {
			if o.TooLarge("e", size) {
				o.Send("e", p, []byte("missing"))
			} else {
				o.Send("e", p, bundle)
			}
		}
		if n := o.waiting[laneLarge]; n > maxOutbox+2*size {
			t.Errorf("bundles of %d bytes: %d bytes are queued", size, n)
		}
		// Shedding a large bundle must not close the sockets of other rooms.
		if gap := o.queues["e"].number > 0; gap != (size <= maxEntry) {
			t.Errorf("bundles of %d bytes: backlog dropped: %v", size, gap)
		}
	}
}

// The entry that empties a full stream may already have come over a link. Other nodes' entries are
// lost all the same.
func TestTrimIsNoticedOnADuplicate(t *testing.T) {
	_, x, edge := offline(t)
	x.take("n", 1, false, nil)
	x.take("n", 1, true, nil)
	if edge.gaps != 1 {
		t.Errorf("%d gaps", edge.gaps)
	}
}
