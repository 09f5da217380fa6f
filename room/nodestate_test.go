package room

import (
	"errors"
	"maps"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/room/protocol"
)

// causes counts why sessions have left.
type causes struct {
	mu    sync.Mutex
	count map[engine.Cause]int
}

func (*causes) Begin(string) (NoticeMark, []SessionInfo) { return NoticeMark{}, nil }
func (*causes) Forget(string)                            {}
func (*causes) Left() []string                           { return nil }
func (c *causes) Append(_ string, _ NoticeMark, notices []Notice) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, n := range notices {
		if n.Kind == SessionLeft {
			c.count[n.Cause]++
		}
	}
}

func TestOneNodeIsDrained(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		left := &causes{count: map[engine.Cause]int{}}
		m := NewManager(Config{DrainRate: 10, Notices: left})
		defer func() { _ = m.CloseAll(t.Context(), protocol.CloseRestart) }()
		var sockets []*fakeSocket
		for range 20 {
			s := &fakeSocket{}
			if _, err := m.Connect(t.Context(), "r", ConnectOptions{Socket: s}); err != nil {
				t.Fatal(err)
			}
			sockets = append(sockets, s)
		}
		if err := m.SetState(driver.NodeCordoned); err != nil || m.State() != driver.NodeCordoned {
			t.Fatal(err, m.State())
		}
		if _, err := m.Connect(t.Context(), "r", ConnectOptions{Socket: sockets[0]}); err != nil {
			t.Errorf("a cordoned node refuses: %v", err)
		}
		if err := m.SetState(driver.NodeDrained); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second) // virtual
		if r, _ := m.Existing("r"); m.State() != driver.NodeDraining || r.SessionCount() < 5 || r.SessionCount() > 15 {
			t.Errorf("%s, and %d sockets after a second", m.State(), r.SessionCount())
		}
		if _, err := m.Connect(t.Context(), "r", ConnectOptions{Socket: sockets[0]}); !errors.Is(err, driver.ErrDrained) {
			t.Errorf("another socket gets %v", err)
		}
		time.Sleep(2 * time.Second)
		if r, _ := m.Existing("r"); m.State() != driver.NodeDrained || r.SessionCount() != 0 {
			t.Errorf("%s, and %d sockets at the end", m.State(), r.SessionCount())
		}
		left.mu.Lock()
		if !maps.Equal(left.count, map[engine.Cause]int{engine.CauseDrained: 21}) {
			t.Errorf("leave causes = %v", left.count)
		}
		left.mu.Unlock()
		if err := m.SetState(driver.NodeActive); err != nil || m.State() != driver.NodeActive {
			t.Fatal(err, m.State())
		}
		if _, err := m.Connect(t.Context(), "r", ConnectOptions{Socket: sockets[0]}); err != nil {
			t.Errorf("an active node refuses: %v", err)
		}
	})
}
