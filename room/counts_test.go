package room

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// When many clients join at once, they get the final count but not every intermediate one.
func TestClientCountsAreThrottled(t *testing.T) {
	managed(t, Config{}, func(t *testing.T, m *Manager) {
		const people = 1000
		const crowd = 64 // the fewest clients whose counts are coalesced
		var sessions []Session
		var sockets []*fakeSocket
		expectCount := func(want int, coalesced bool) {
			t.Helper()
			time.Sleep(time.Second)
			synctest.Wait()
			sum := 0
			for n, s := range sockets {
				counts := s.take()
				sum += len(counts)
				if last := fmt.Sprintf(`{"type":"clientCount","count":%d}`, want); len(counts) == 0 || counts[len(counts)-1] != last {
					t.Fatalf("client %d received %.200q, want %s last", n, counts, last)
				}
			}
			if coalesced && sum > 10*people {
				t.Errorf("%d counts were sent", sum)
			}
		}
		for n := range people {
			s, socket := connect(t, m, "r", fmt.Sprint("c", n), ReadWrite)
			sessions, sockets = append(sessions, s), append(sockets, socket)
		}
		expectCount(people, true)
		for len(sessions) > crowd {
			sessions[0].Leave()
			sessions, sockets = sessions[1:], sockets[1:]
		}
		expectCount(crowd, true)
		for len(sessions) > 2 { // a deferred count must not arrive after a newer one
			sessions[0].Leave()
			sessions, sockets = sessions[1:], sockets[1:]
		}
		expectCount(2, false)
		sessions[0].Leave()
		if got := strings.Join(sockets[1].take(), "\n"); got != one {
			t.Errorf("a small room received %q", got)
		}
	})
}
