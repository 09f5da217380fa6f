package hosttest

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"time"

	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
)

// App provides the application callbacks for the hosts under test. The zero value is ready for use.
type App struct {
	mu     sync.Mutex
	events []string
}

// OnSessionJoined records the call. Like the other methods, it is a [room.Config] callback.
func (a *App) OnSessionJoined(s room.SessionAdded) {
	a.record(s.Room, fmt.Sprintf("%s joined, %d present", s.Client, s.Present))
}

// OnSessionRemoved records the call.
func (a *App) OnSessionRemoved(s room.SessionRemoved) {
	a.record(s.Room, fmt.Sprintf("%s left, %d remain", s.Client, s.Remaining))
}

// OnDocumentPatch records the call.
func (a *App) OnDocumentPatch(p room.DocumentPatch) {
	a.record(p.Room, fmt.Sprintf("%s made %d: %s", p.Client, p.Timestamp, p.Patches))
}

func (a *App) record(roomID, what string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.events = append(a.events, roomID+": "+what)
}

// of returns the calls recorded for a room.
func (a *App) of(roomID string) (events []string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, s := range a.events {
		if what, ok := strings.CutPrefix(s, roomID+": "); ok {
			events = append(events, what)
		}
	}
	return events
}

func testCallbacks(x *fixture) {
	_, one := x.connect("one", room.ReadWrite)
	_, two := x.connect("two", room.ReadWrite)
	two.Receive(fmt.Appendf(nil, `{"type":"reconnect","protocolVersion":%d,"lastTimestamp":0}`, wire.Version))
	two.Receive([]byte(`{"type":"patch","messageId":"m","documentPatches":[{"a":{"_exists":true}}]}`))
	two.Leave()
	_ = poll.Wait(x.ctx, func() bool { return len(x.app.of(x.room)) >= 4 }) // two has left
	last := x.write(`[{"a":{"n":1}}]`)
	one.Leave()
	want := []string{
		"one joined, 1 present", "two joined, 2 present", fmt.Sprintf(`two made %d: [{"a":{"_exists":true}}]`, last-1), "two left, 1 remain",
		fmt.Sprintf(`server made %d: [{"a":{"n":1}}]`, last), "one left, 0 remain",
	}
	_ = poll.Wait(x.ctx, func() bool { return len(x.app.of(x.room)) >= len(want) })
	x.same(x.app.of(x.room), want)
}

func testCreateAndDeleteCallbacks(x *fixture) {
	x.create(example)
	x.must(x.host().Delete(x.ctx, x.room, time.Hour))
	_ = poll.Wait(x.ctx, func() bool { return len(x.app.of(x.room)) >= 2 })
	events := strings.Join(x.app.of(x.room), "\n")
	x.is(regexp.MustCompile(`\d{12,}`).ReplaceAllString(events, "N"),
		`server made 7: [{"a/B":{"_exists":true,"x":1},"c/D":{"_exists":false}}]`+"\n"+`server made N: [{"a/B":{"_exists":false}}]`)
}

// FilterPatch rejects patches that contain "refuse", panics on "panic", substitutes another patch
// for "add", and replaces 1000 with 2.
func (*App) FilterPatch(_ context.Context, s room.SessionInfo, patches json.RawMessage) (json.RawMessage, error) {
	switch {
	case s.Room == "" || s.Client == "" || s.Permission != room.ReadWrite:
		return nil, fmt.Errorf("%+v is asked about", s)
	case bytes.Contains(patches, []byte("refuse")):
		return nil, errors.New("refused")
	case bytes.Contains(patches, []byte("panic")):
		panic("it says so")
	case bytes.Contains(patches, []byte("nonsense")):
		return json.RawMessage(`[{"a":1}]`), nil
	case bytes.Contains(patches, []byte("add")):
		return json.RawMessage(`[{"added":{"_exists":true}}]`), nil
	}
	return bytes.ReplaceAll(patches, []byte("1000"), []byte("2")), nil
}

func testFilter(x *fixture) {
	x.create("")
	first := x.write(`[{"a":{"_exists":true,"n":1}}]`)
	one, s := x.connect("one", room.ReadWrite)
	defer s.Leave()
	two, other := x.connect("two", room.ReadWrite)
	defer other.Leave()
	for n, word := range []string{"refuse", "panic", "nonsense"} {
		s.Receive(fmt.Appendf(nil, `{"type":"patch","messageId":"m%d","documentPatches":[{"a":{"n":%q}},{"b":{"_exists":true}}],"ephemeralPatches":[{"c%d":{"_exists":true}}]}`, n, word, n))
		one.awaitFrame(x, fmt.Sprintf(`"messageId":"m%d","timestamp":%d}`, n, first))
		two.awaitFrame(x, fmt.Sprintf(`"ephemeralPatches":[{"c%d":{"_exists":true}}]`, n))
	}
	one.await(x, "truth", func(frames []string, _ *wire.Close) bool {
		n := 0
		for _, f := range frames {
			if f == fmt.Sprintf(`{"type":"patch","clientId":"","documentPatches":[{"a":{"_exists":true,"n":1},"b":{"_exists":false}}],"timestamp":%d}`, first) {
				n++
			}
		}
		return n == 3
	})
	s.Receive([]byte(`{"type":"patch","messageId":"n","documentPatches":[{"a":{"n":1000}}]}`))
	one.awaitFrame(x, `"documentPatches":[{"a":{"_exists":true,"n":2}}]`)
	two.awaitFrame(x, `"documentPatches":[{"a":{"n":2}}]`)
	s.Receive(fmt.Appendf(nil, `{"type":"reconnect","protocolVersion":%d,"lastTimestamp":%d,"documentPatches":[{"a":{"n":"refuse"}}]}`, wire.Version, first+1))
	one.awaitFrame(x, fmt.Sprintf(`{"type":"synced","timestamp":%d}`, first+1))
	x.is(x.state(), `{"a":{"_exists":true,"n":2}}`)
	s.Receive([]byte(`{"type":"patch","messageId":"o","documentPatches":[{"a":{"n":"add"}}]}`))
	one.awaitFrame(x, `"documentPatches":[{"a":{"_exists":true,"n":2},"added":{"_exists":true}}]`)
}
