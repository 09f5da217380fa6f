package edge

import (
	"testing"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/cluster/internal/format"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
)

// An edge that falls behind on large updates closes only the affected rooms.
func TestSlowEdgeMissesLargeUpdate(t *testing.T) {
	e, _ := offline(t, nil)
	socket := map[string]*clustertest.RecordingSocket{"large": {}, "small": {}}
	enter := replog.Bundle{Owner: "n", Partition: 3, Epoch: 1}
	missing := replog.Bundle{Owner: "n", Partition: 3, Epoch: 1, Upto: replog.ID{MS: 2}}
	for name, s := range socket {
		p := &e.partitions[3]
		x := newSubscriber(e, p, name, room.ConnectOptions{Socket: s, Client: "c", Grant: writer})
		p.mu.Lock()
		if p.rooms == nil {
			p.rooms = map[string]*localRoom{}
		}
		p.rooms[name] = &localRoom{subscribers: []*subscriber{x}, byID: map[string]*subscriber{x.Session: x}}
		p.mu.Unlock()
		enter.Outputs = append(enter.Outputs, replog.Output{ID: replog.ID{MS: 1}, Room: name, To: x.Session, Joined: true})
	}
	missing.Outputs = []replog.Output{{ID: replog.ID{MS: 2}, Room: "large", Frame: wire.NewFrame(make([]byte, 1<<20))}}
	for _, b := range []*replog.Bundle{&enter, missing.Missing()} {
		data := replog.EncodeBundle(b, format.Newest)
		if len(data) > 1000 {
			t.Errorf("%d bytes", len(data))
		}
		got, err := replog.ParseBundle(data)
		if err != nil {
			t.Fatal(err)
		}
		e.Receive(got)
	}
	if got := socket["large"].Recorded(); len(got) != 1 || got[0] != "closed: "+closeMissed.Reason {
		t.Errorf("the room received %q", got)
	}
	if got := socket["small"].Recorded(); len(got) != 0 {
		t.Errorf("the other room received %q", got)
	}
}
