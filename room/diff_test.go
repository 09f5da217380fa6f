package room

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/weftsync/weft/internal/engine/enginetest"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/wire"
)

// smallDocument is the largest size for which the engine builds a diff inline.
const smallDocument = 256 << 10

// large returns a storage with a document too large for inline diffs.
func large(t testing.TB) *fakeStorage {
	t.Helper()
	s, err := ParseSnapshot([]byte(`{"timestamp":5,"state":{"big":{"x":"` + strings.Repeat("x", smallDocument) + `"},"a":{"_exists":true}},"timestamps":{"big":{"x":5},"a":{"_exists":1}}}`))
	if err != nil {
		t.Fatal(err)
	}
	return &fakeStorage{rooms: map[string]*Snapshot{"r": s}, busy: map[string]bool{}}
}

// hold keeps large diffs from being built until the returned function is called.
func hold(m *Manager) (release func()) {
	_ = m.cpu.Acquire(context.Background(), flow.Job{})
	return sync.OnceFunc(func() { m.cpu.Release(flow.Job{}) })
}

const reconnect = `{"type":"reconnect","protocolVersion":2,"lastTimestamp":0}`

// brief shortens the diff that large makes.
func brief(list []string) []string {
	out := []string{}
	for _, s := range list {
		out = append(out, strings.ReplaceAll(s, strings.Repeat("x", smallDocument), "…"))
	}
	return out
}

func wantBrief(t *testing.T, s *fakeSocket, want ...string) {
	t.Helper()
	if got := strings.Join(brief(s.take()), "\n"); got != strings.Join(want, "\n") {
		t.Errorf("sent\n%.3000s\nwant\n%s", got, strings.Join(want, "\n"))
	}
}

func TestLargeDiffKeepsTheOrder(t *testing.T) {
	managed(t, Config{Storage: trusted(large(t))}, func(t *testing.T, m *Manager) {
		a, as := connect(t, m, "r", "alice", ReadWrite)
		b, bs := connect(t, m, "r", "bob", ReadWrite)
		as.take()
		bs.take()
		release := hold(m)
		defer release()
		receive(a, reconnect)
		receive(b, `{"type":"patch","messageId":"m","documentPatches":[{"a":{"n":6}}]}`) // not in any earlier diff
		receive(a, put)
		receive(a, `{"type":"reconnect","protocolVersion":2,"lastTimestamp":5}`) // a second diff behind the first
		receive(b, `{"type":"patch","messageId":"m","documentPatches":[{"a":{"n":8}}]}`)
		synctest.Wait()
		wantSent(t, as)
		change := func(n string) string {
			return `{"type":"patch","clientId":"bob","documentPatches":[{"a":{"n":` + n + `}}],"timestamp":` + n + `}`
		}
		// The other session is not blocked.
		wantSent(t, bs, ack("6"), `{"type":"patch","clientId":"alice","documentPatches":[{"a":{"_exists":true}}],"timestamp":7}`, ack("8"))
		release()
		synctest.Wait()
		wantBrief(t, as,
			`{"type":"patch","clientId":"","documentPatches":[{"big":{"x":"…"},"a":{"_exists":true}}],"timestamp":5}`,
			`{"type":"synced","timestamp":5}`,
			change("6"),
			ack("7"),
			`{"type":"patch","clientId":"","documentPatches":[{"a":{"_exists":true,"n":6}}],"timestamp":7}`,
			`{"type":"synced","timestamp":7}`,
			change("8"))
		receive(b, `{"type":"patch","messageId":"m","documentPatches":[{"a":{"n":9}}]}`)
		wantSent(t, as, change("9")) // delivered immediately again
	})
}

func TestSessionLeavesWhileItsDiffIsBuilt(t *testing.T) {
	managed(t, Config{Storage: large(t)}, func(t *testing.T, m *Manager) {
		a, as := connect(t, m, "r", "alice", ReadWrite)
		release := hold(m)
		defer release()
		receive(a, reconnect)
		as.take()
		a.Leave()
		release()
		synctest.Wait()
		wantSent(t, as)
		wantClosed(t, as)
	})
}

func TestWaitingForADiffIsBounded(t *testing.T) {
	managed(t, Config{Storage: large(t), MaxWaitingBytes: 10_000}, func(t *testing.T, m *Manager) {
		a, as := connect(t, m, "r", "alice", ReadWrite)
		b, bs := connect(t, m, "r", "bob", ReadWrite)
		as.take()
		release := hold(m)
		defer release()
		receive(a, reconnect)
		for range 30 {
			receive(b, `{"type":"patch","documentPatches":[{"a":{"n":"`+strings.Repeat("y", 1000)+`"}}]}`)
		}
		wantClosed(t, as, wire.CloseSlowConsumer)
		if n := m.Stats().Slow; n != 1 {
			t.Errorf("%d slow sessions", n)
		}
		release()
		synctest.Wait()
		if sent := as.take(); len(sent) > 0 {
			t.Errorf("%d messages after the close", len(sent))
		}
		a.Leave() // as the socket handler would
		bs.take()
		receive(b, put)
		if n := len(bs.take()); n != 1 {
			t.Errorf("bob got %d messages", n)
		}
		again, socket := connect(t, m, "r", "alice", ReadWrite)
		receive(again, reconnect)
		synctest.Wait()
		if sent := socket.take(); len(sent) != 3 || !strings.Contains(sent[1], `"big"`) {
			t.Errorf("after reconnecting: %d messages", len(sent))
		}
	})
}

// Diffs queued behind another diff are charged for the memory they retain.
func TestWaitingDiffsAreBounded(t *testing.T) {
	managed(t, Config{Storage: large(t), MaxWaitingBytes: 1 << 20}, func(t *testing.T, m *Manager) {
		b, _ := connect(t, m, "r", "bob", ReadWrite)
		receive(b, `{"type":"patch","ephemeralPatches":[{"p":{"_exists":true,"x":"`+strings.Repeat("p", 100_000)+`"}}]}`)
		a, as := connect(t, m, "r", "alice", ReadWrite)
		release := hold(m)
		defer release()
		for range 20 {
			receive(a, reconnect)
		}
		wantClosed(t, as, wire.CloseSlowConsumer)
	})
}

// The same in real time: many sessions join a large room while others write, and each sees a
// gapless sequence of changes after its diff.
func TestLargeDiffsUnderLoad(t *testing.T) {
	m := NewManager(Config{Storage: trusted(large(t))})
	defer m.CloseAll(context.Background(), wire.CloseRestart)
	var all sync.WaitGroup
	for range 2 {
		writer, _ := connect(t, m, "r", "writer", ReadWrite)
		all.Go(func() {
			for i := range 150 {
				receive(writer, fmt.Sprintf(`{"type":"patch","documentPatches":[{"a":{"n":%d}}]}`, i))
			}
		})
	}
	for j := range 6 {
		all.Go(func() {
			for range 3 {
				synced, done := make(chan struct{}), sync.Once{}
				socket := &fakeSocket{}
				s, err := m.Connect(context.Background(), "r", ConnectOptions{Socket: socket, Client: fmt.Sprint("c", j), Grant: Grant{Permission: ReadWrite}})
				if err != nil {
					t.Error(err)
					return
				}
				socket.mu.Lock()
				socket.onSend = func(text string) {
					if strings.HasPrefix(text, `{"type":"synced"`) {
						done.Do(func() { close(synced) })
					}
				}
				socket.mu.Unlock()
				receive(s, reconnect)
				<-synced
				s.Leave()
				last, diffed := int64(0), false
				for _, text := range socket.take() {
					message := enginetest.Decode(t, []byte(text)).(object)
					at := int64(0)
					if n, ok := message["timestamp"]; ok {
						at = int64(float(n))
					}
					switch {
					case message["type"] == "synced":
						if at != last || !diffed {
							t.Errorf("synced at %d after %d", at, last)
						}
					case message["type"] != "patch":
					case message["clientId"] == "":
						if diffed = true; last != 0 && at != last { // the diff includes everything sent before it
							t.Errorf("a diff at %d after %d", at, last)
						}
						last = at
					default:
						if last != 0 && at != last+1 {
							t.Errorf("%d after %d", at, last)
						}
						last = at
					}
				}
			}
		})
	}
	all.Wait()
}

// A client that requests the whole document in a loop gets it without blocking the others.
func TestRepeatedDiffRequestsDoNotBlockOthers(t *testing.T) {
	managed(t, Config{}, func(t *testing.T, m *Manager) {
		a, as := connect(t, m, "r", "a", ReadWrite)
		receive(a, put)
		wantSent(t, as, one, ack("1"))
		release := hold(m) // blocks background builds
		const times, inline = 100, 8
		for range times {
			receive(a, reconnectAt(0))
		}
		answer := []string{`{"type":"patch","clientId":"","documentPatches":[{"a":{"_exists":true}}],"timestamp":1}`, `{"type":"synced","timestamp":1}`}
		wantSent(t, as, slices.Repeat(answer, inline)...)
		release()
		synctest.Wait()
		wantSent(t, as, slices.Repeat(answer, times-inline)...)
	})
}

// However many sessions of one room wait for their diffs, a join in another room is served early.
func TestDiffsAreScheduledFairlyByRoom(t *testing.T) {
	managed(t, Config{}, func(t *testing.T, m *Manager) {
		for _, room := range []string{"crowded", "other"} {
			writer, _ := connect(t, m, room, "writer", ReadWrite)
			receive(writer, fmt.Sprintf(`{"type":"patch","messageId":"m","documentPatches":[{"k":{"_exists":true,"t":%q}}]}`, strings.Repeat("x", smallDocument)))
		}
		release := hold(m)
		var built, ahead atomic.Int64
		join := func(room string, n int) {
			s, socket := connect(t, m, room, fmt.Sprint(n), ReadOnly)
			socket.onSend = func(text string) {
				if len(text) > smallDocument {
					if n := built.Add(1); room == "other" {
						ahead.Store(n - 1)
					}
				}
			}
			receive(s, fmt.Sprintf(`{"type":"reconnect","protocolVersion":2,"lastTimestamp":0.%03d}`, n)) // no two share a diff
			synctest.Wait()
		}
		const crowd = 100
		for i := range crowd {
			join("crowded", i)
		}
		join("other", 0)
		release()
		synctest.Wait()
		if built.Load() != int64(crowd+1) || ahead.Load() > int64(crowd/2) {
			t.Errorf("%d of %d diffs were sent before the other room's", ahead.Load(), built.Load())
		}
	})
}

// frameSocket records where the large frames that it is sent are in memory.
type frameSocket struct{ sent map[*byte]int }

func (frameSocket) Close(wire.Close) {}
func (s frameSocket) Send(f wire.Frame) {
	if text := f.Text(); len(text) > smallDocument {
		s.sent[&text[0]]++ // the room is locked
	}
}

func TestLargeDiffIsBuiltOnceForManyJoiners(t *testing.T) {
	managed(t, Config{Storage: large(t)}, func(t *testing.T, m *Manager) {
		const joiners = 50
		socket, release := frameSocket{map[*byte]int{}}, hold(m)
		for n := range joiners + 1 {
			s, err := m.Connect(t.Context(), "r", ConnectOptions{Socket: socket, Client: fmt.Sprint(n), Grant: Grant{Permission: ReadWrite}})
			if err != nil {
				t.Fatal(err)
			}
			receive(s, reconnect)
			if n == 1 {
				s.Leave() // the others still get it
			}
		}
		release()
		synctest.Wait()
		if got := slices.Collect(maps.Values(socket.sent)); !slices.Equal(got, []int{joiners}) {
			t.Errorf("the frames were sent %v times, want one frame %d times", got, joiners)
		}
	})
}
