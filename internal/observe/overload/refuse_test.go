package overload

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// runSharded is [node.run] with the round trips of each master of a Redis Cluster.
func (n *node) runSharded(d, socketWait time.Duration, rounds map[string]time.Duration) {
	for range d / sampleInterval {
		for master, round := range rounds {
			if n.AppendedTo(master, round) {
				n.Pinged(master, ms)
			}
		}
		n.run(sampleInterval, socketWait, ms)
	}
}

func TestSlowMasterRefusesOnlyItsOwnRooms(t *testing.T) {
	for _, c := range []struct {
		name           string
		socket         time.Duration
		rounds         map[string]time.Duration
		named, refused []string
		refusesAll     bool
	}{
		{"one of three", ms, map[string]time.Duration{"a:1": ms, "b:1": 400 * ms, "c:1": ms}, []string{"b:1"}, []string{"b:1"}, false},
		{"the only one in use", ms, map[string]time.Duration{"b:1": 400 * ms}, []string{"b:1"}, []string{"b:1"}, false},
		{"one slow, one very slow", ms, map[string]time.Duration{"a:1": 70 * ms, "b:1": 400 * ms, "c:1": ms}, []string{"a:1", "b:1"}, []string{"b:1"}, false},
		{"on a busy node", 25 * ms, map[string]time.Duration{"a:1": ms, "b:1": 300 * ms}, nil, []string{"b:1"}, false},
		{"on a node that is far behind", 100 * ms, map[string]time.Duration{"a:1": ms, "b:1": 3 * time.Second}, []string{"b:1"}, []string{"b:1"}, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var n node
				refused := func() []string {
					return slices.DeleteFunc([]string{"a:1", "b:1", "c:1"}, func(master string) bool { return !n.RefusesRoomsOf(master) })
				}
				n.runSharded(10*time.Second, c.socket, c.rounds)
				if n.Refuses() != c.refusesAll || !slices.Equal(refused(), c.refused) || !slices.Equal(n.SlowMasters(), c.named) {
					t.Errorf("refuses all: %v; refuses the rooms of %q; names %q", n.Refuses(), refused(), n.SlowMasters())
				}
				if log := n.log.String(); !strings.Contains(log, strings.Join(c.named, ", ")) || strings.Contains(log, "c:1") {
					t.Errorf("want %q in the log:\n%s", c.named, log)
				}
				n.runSharded(10*time.Second, 0, map[string]time.Duration{"a:1": ms, "b:1": ms})
				if n.Refuses() || len(refused()) > 0 || n.SlowMasters() != nil {
					t.Errorf("afterwards, refuses all: %v; refuses the rooms of %q; names %q", n.Refuses(), refused(), n.SlowMasters())
				}
			})
		})
	}
}
