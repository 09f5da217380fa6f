package edge

import (
	"fmt"
	"testing"

	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
)

// slow is a socket whose Send is slow.
type slow struct{ entered, free chan struct{} }

func (s *slow) Send(wire.Frame) {
	s.entered <- struct{}{}
	<-s.free
}
func (*slow) Close(wire.Close) {}

// During a broadcast to a crowded room, the edge still receives bundles for other rooms and appends
// edits for all rooms.
func TestLargeFanoutDoesNotBlockSenders(t *testing.T) {
	e, cancel := offline(t, nil)
	defer e.env.Tasks.Wait()
	defer cancel()
	s := &slow{make(chan struct{}), make(chan struct{})}
	partition := replog.PartitionOf("crowd")
	enter := replog.Bundle{Owner: "n", Partition: partition, Epoch: 1}
	for n := range minCrowdedSockets {
		x, err := e.admit("crowd", room.ConnectOptions{ID: fmt.Sprint("s", n), Socket: s, Grant: writer})
		if err != nil {
			t.Fatal(err)
		}
		enter.Outputs = append(enter.Outputs, replog.Output{ID: replog.ID{MS: 1}, Room: "crowd", To: x.Session, Joined: true})
	}
	e.Receive(&enter)
	e.Receive(&replog.Bundle{Owner: "n", Partition: partition, Epoch: 1, Outputs: []replog.Output{
		{ID: replog.ID{MS: 2}, Room: "crowd", Frame: wire.NewFrame([]byte("x"))},
	}})
	<-s.entered
	e.Send(partition, replog.Item{Kind: replog.ItemMessage, Room: "crowd", Session: "s1", Text: []byte("{}")})
	if round := e.appender.take(t.Context()); len(round) != 1 {
		t.Errorf("%d batches go to the log", len(round))
	}
	close(s.free)
	for range minCrowdedSockets - 1 {
		<-s.entered
	}
}
