package delivery

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weftsync/weft/cluster/internal/format"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/wire"
)

// A diff is sent in parts, once for many sessions. An empty diff means that there is nothing to
// wait for.
func TestDiffsInParts(t *testing.T) {
	o, _, _ := offline(t)
	p := &owner{partition: 5, epoch: 9}
	var sessions []string
	for n := range maxDiffSessions + 1 {
		sessions = append(sessions, fmt.Sprint("s", n))
	}
	text := strings.Repeat("x", 2*maxEntry+1)
	o.PutDiff("e", p, "r", sessions, wire.NewFrame([]byte(text)))
	o.PutDiff("e", p, "r", sessions[:1], wire.Frame{})
	q := o.queues["e"]
	var diffs []*replog.Bundle
	var incoming *incomingDiff
	for o.readyLocked(q, true) {
		e := &q.entries[q.next]
		q.next++
		err := eachItem(e.data, func(kind byte, item []byte) {
			if kind == outDiff {
				var err error
				if incoming, err = parseDiff(item, false); err != nil {
					t.Fatal(err)
				}
				item = nil
			}
			if b := incoming.take(item); b != nil {
				diffs = append(diffs, b)
			}
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if o.waiting[laneDiffs] != 0 || len(diffs) != 3 {
		t.Fatalf("%d diffs, and %d bytes are queued", len(diffs), o.waiting[laneDiffs])
	}
	got := 0
	for n, b := range diffs {
		if b.Partition != 5 || b.Epoch != 9 {
			t.Errorf("%+v", b)
		}
		for _, x := range b.Outputs {
			got++
			if !x.Late || x.Room != "r" || n < 2 && string(x.Frame.Text()) != text || n == 2 && !x.Frame.IsZero() {
				t.Errorf("%s: %d bytes", x.To, x.Frame.Len())
			}
		}
	}
	if got != len(sessions)+1 {
		t.Errorf("for %d sessions", got)
	}
	if _, err := parseDiff(append(format.Append(nil, format.Newest), 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 1, 1, 1, 1, 'r'), false); err == nil {
		t.Error("accepted a multi-gigabyte diff")
	}
}
