package pacing

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/internal/observe/overload"
	"github.com/weftsync/weft/internal/wire"
)

// fakePeer is both the session and the socket of a pacer. As the session, it acknowledges every message.
type fakePeer struct {
	Socket
	pacer      *Pacer
	unanswered time.Duration
	cursors    int

	mu               sync.Mutex
	toRoom, toClient []string
}

func newFakePeer(lag time.Duration) *fakePeer {
	e := new(fakePeer)
	e.pacer = &Pacer{Socket: e, Load: new(overload.Gauge), Tasks: new(sync.WaitGroup)}
	e.lag(lag)
	return e
}

func (e *fakePeer) lag(d time.Duration) {
	for range 100 {
		e.pacer.Load.Sample(overload.Wait{ForCPU: d}, time.Second)
	}
}

func (e *fakePeer) Unanswered() time.Duration { return e.unanswered }

func (e *fakePeer) MovingCursors() int { return e.cursors }

func (e *fakePeer) Send(f wire.Frame) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.toClient = append(e.toClient, string(f.Text()))
}

func (e *fakePeer) Receive(text []byte) {
	e.toRoom = append(e.toRoom, string(text))
	if e.unanswered == 0 {
		e.pacer.Send(wire.Ack(parse(string(text)).MessageID, 7).AsSoft())
	}
}

func (e *fakePeer) sendFromClient(text string) {
	buffer := []byte(text)
	e.pacer.Receive(e, buffer)
	clear(buffer) // as the socket's reader may
}

type state map[string]map[string]any

type message struct {
	MessageID                         json.RawMessage
	ClientID                          string
	DocumentPatches, EphemeralPatches []state
}

func parse(text string) (m message) {
	_ = json.Unmarshal([]byte(text), &m)
	return m
}

func move(id int) string {
	return fmt.Sprintf(`{"type":"patch","messageId":"%d","ephemeralPatches":[{"a/user":{"x":%[1]d}}]}`, id)
}

// anyPatches returns the lists of a move, or now and then of an edit, a selection, a removal or a delta.
func anyPatches(random *rand.Rand, n int) (document, presence string) {
	key, field := fmt.Sprint("e", random.IntN(2), "/c"), fmt.Sprint("f", random.IntN(3))
	switch random.IntN(20) {
	case 0:
		return fmt.Sprintf(`[{"d/c":{"n":%d}}]`, n), fmt.Sprintf(`[{%q:{%q:%d}}]`, key, field, n)
	case 1:
		return "[]", fmt.Sprintf(`[{%q:{"_exists":true}}]`, key)
	case 2:
		return "[]", fmt.Sprintf(`[{%q:{"_exists":false}}]`, key)
	case 3:
		return "[]", fmt.Sprintf(`[{%q:{%q:{"__buf":1,"len":1,"runs":[[0,[%d]]]}}}]`, key, field, n)
	}
	return "[]", fmt.Sprintf(`[{%q:{%q:%d}}]`, key, field, n)
}

// timeline returns each message other than a move, together with the presence at that point, and then the last
// presence.
func timeline(texts []string) (steps []string) {
	presence := state{}
	for _, text := range texts {
		if strings.Contains(text, `"_`) || strings.Contains(text, "d/c") {
			steps = append(steps, fmt.Sprint(presence, text))
		}
		for key, fields := range parse(text).EphemeralPatches[0] {
			switch {
			case fields["_exists"] == false:
				delete(presence, key)
			case presence[key] != nil:
				maps.Copy(presence[key], fields)
			case fields["_exists"] == true:
				presence[key] = fields
			}
		}
	}
	return append(steps, fmt.Sprint(presence))
}

func TestMergingPreservesOrderAndEveryAck(t *testing.T) {
	for seed := range uint64(50) {
		synctest.Test(t, func(t *testing.T) {
			e, random := newFakePeer(time.Second), rand.New(rand.NewPCG(seed, 0))
			var sent, acks []string
			for n := range 300 {
				document, presence := anyPatches(random, n)
				sent = append(sent, fmt.Sprintf(`{"type":"patch","messageId":"%d","documentPatches":%s,"ephemeralPatches":%s}`, n, document, presence))
				acks = append(acks, fmt.Sprintf(`{"type":"ack","messageId":"%d","timestamp":7}`, n))
				e.sendFromClient(sent[n])
				time.Sleep(time.Duration(random.IntN(120)) * time.Millisecond)
			}
			e.pacer.Tasks.Wait()
			if !slices.Equal(timeline(e.toRoom), timeline(sent)) || !slices.Equal(e.toClient, acks) || len(e.toRoom) > 200 {
				t.Fatalf("seed %d: the room got %q, and the client %q", seed, e.toRoom, e.toClient)
			}
		})
	}
}

func TestWhenMovesAreMerged(t *testing.T) {
	for _, c := range []struct {
		name            string
		lag, unanswered time.Duration
		cursors         int
		merges          bool
	}{
		{name: "a quiet node", cursors: 39},
		{name: "a crowd", cursors: 40, merges: true},
		{name: "a node that is behind", lag: 50 * time.Millisecond, merges: true},
		{name: "a slow owner", unanswered: time.Second, merges: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			e := newFakePeer(c.lag)
			e.unanswered, e.cursors = c.unanswered, c.cursors
			want := []string{move(0), move(1), move(2), move(3)}
			for _, text := range want {
				e.sendFromClient(text)
			}
			if e.pacer.Tasks.Wait(); c.merges {
				want = []string{move(0), move(3)}
			}
			if !slices.Equal(e.toRoom, want) {
				t.Errorf("%s: %q", c.name, e.toRoom)
			}
		})
	}
}

func TestOnlyMovesAreBuffered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newFakePeer(time.Second)
		want := []string{
			move(0), `{"type":"auth-refresh","token":"t"}`, "not JSON",
			`{"type":"patch","messageId":"1","ephemeralPatches":[{"a/user":5}]}`,
			`{"type":"patch","messageId":"2","ephemeralPatches":[{}]}`,
			`{"type":"patch","ephemeralPatches":[{"a/user":{"x":1}}]}`,
			strings.Replace(move(3), "a/user", "SINGLETON/laser", 1),
			strings.Replace(move(4), "a/user", strings.Repeat("a", maxMoveBytes), 1),
			strings.Replace(move(5), `"patch"`, `"reconnect"`, 1),
		}
		for n, text := range want {
			if e.sendFromClient(text); !slices.Equal(e.toRoom, want[:n+1]) {
				t.Fatalf("%s was held or changed", text)
			}
		}
	})
}

func TestBufferedMovesAreBoundedAndEndWithTheSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newFakePeer(0)
		e.unanswered = time.Hour
		for n := range 2 * maxPendingAcks {
			e.sendFromClient(strings.Replace(move(n), `"x"`, fmt.Sprintf(`"%0100d"`, n), 1))
		}
		if e.pacer.acks.count.Load() > maxPendingAcks+maxMergedIDs || slices.ContainsFunc(e.toRoom, func(text string) bool { return len(text) > 2*maxMoveBytes }) {
			t.Errorf("%d acks are owed, or a merged move is too long", e.pacer.acks.count.Load())
		}

		e = newFakePeer(time.Second)
		e.sendFromClient(move(0))
		e.sendFromClient(move(1))
		e.pacer.Stop()
		if e.pacer.Tasks.Wait(); len(e.toRoom) != 1 {
			t.Errorf("after the session's end: %q", e.toRoom)
		}
	})
}

func TestPaceFollowsTheRoomAndTheLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newFakePeer(0)
		for _, c := range []struct {
			cursors int
			lag     time.Duration
			want    string
		}{
			{2, 0, ""},
			{30, 0, ""},
			{200, 0, `{"type":"pace","presence":300,"edits":100}`},
			{201, 0, ""},
			{2, time.Second, `{"type":"pace","presence":350,"edits":200}`},
			{2, 0, `{"type":"pace","presence":30,"edits":30}`},
		} {
			time.Sleep(paceMessageInterval)
			e.lag(c.lag)
			e.cursors = c.cursors
			e.toClient = nil
			if e.pacer.SendPace(e); strings.Join(e.toClient, "") != c.want {
				t.Errorf("%+v: got %q", c, e.toClient)
			}
		}
	})
}

func TestWaitingPreservesEachSendersOrder(t *testing.T) {
	for seed := range uint64(50) {
		var w Waiting
		random := rand.New(rand.NewPCG(seed, 0))
		sent, got := map[string][]string{}, map[string][]string{}
		into := func(bySender map[string][]string) func(wire.Frame) {
			return func(f wire.Frame) {
				sender := parse(string(f.Text())).ClientID
				bySender[sender] = append(bySender[sender], string(f.Text()))
			}
		}
		for n := range 600 {
			sender := []byte([]string{`"a"`, `"a\"b"`, `"a\\"`}[random.IntN(3)])
			document, presence := anyPatches(random, n)
			f := wire.Broadcast(sender, nil, []byte(presence), 0)
			if document != "[]" {
				f = wire.Broadcast(sender, []byte(document), []byte(presence), int64(n))
			}
			into(sent)(f)
			w.Add(f, into(got))
		}
		w.Flush(into(got))
		for sender := range sent {
			if !reflect.DeepEqual(timeline(got[sender]), timeline(sent[sender])) || len(got[sender]) > len(sent[sender])*2/3 || w.size != 0 {
				t.Fatalf("seed %d, sender %s: %q", seed, sender, got[sender])
			}
		}
	}
}

func TestMovesDoNotOvertakeTheRoomsPresenceMessage(t *testing.T) {
	var w Waiting
	var senders []string
	for _, sender := range []string{`"a"`, `""`} {
		w.Add(wire.Broadcast([]byte(sender), nil, []byte(`[{"a/user":{"x":1}}]`), 0), func(f wire.Frame) {
			senders = append(senders, parse(string(f.Text())).ClientID)
		})
	}
	if !slices.Equal(senders, []string{"a", ""}) {
		t.Errorf("%q", senders)
	}
}

func TestLoneMovePassesAsItWasSent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const lone = `{"type":"patch","messageId":"1","ephemeralPatches":[{"a/user":{"x":1}},{},{"a/user":{"x":2}}]}`
		e := newFakePeer(time.Second)
		e.sendFromClient(move(0))
		e.sendFromClient(lone)
		e.pacer.Tasks.Wait()
		if want := []string{move(0), lone}; !slices.Equal(e.toRoom, want) {
			t.Errorf("the room got %q, want %q", e.toRoom, want)
		}
	})
}
