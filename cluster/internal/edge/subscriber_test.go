package edge

import (
	"testing"

	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/budget"
	"github.com/weftsync/weft/room/protocol"
)

func TestRepliesBehindADiffAreInTheBudget(t *testing.T) {
	b := budget.New(1 << 20)
	e, _ := offline(t, func(c *Config) { c.Budget = b })
	s, err := e.admit("r", room.ConnectOptions{Socket: new(slow), Grant: writer})
	if err != nil {
		t.Fatal(err)
	}
	s.partition.mu.Lock()
	defer s.partition.mu.Unlock()
	e.deliverTo(s, &replog.Output{Joined: true})
	e.deliverTo(s, &replog.Output{Hold: true})
	frame := protocol.NewFrame(make([]byte, 400_000))
	for _, to := range []string{s.id, "", "", s.id} {
		if s.left.Load() {
			t.Fatal("closed before the second reply")
		}
		e.deliverLocked(s.partition, &replog.Output{Room: "r", To: to, Frame: frame})
	}
	if got := b.Used(budget.Sending); !s.left.Load() || got != 0 {
		t.Errorf("closed: %v; %d bytes are still counted", s.left.Load(), got)
	}
}
