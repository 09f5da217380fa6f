package checkpoint

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
)

// roomState is a room that advances one applied entry at a time.
type roomState struct {
	t testing.TB
	*engine.State
	applied int
	edges   map[string]string
}

func newRoomState(t testing.TB) *roomState {
	return &roomState{t: t, State: engine.NewState(nil, room.Limits{}), edges: map[string]string{}}
}

func (s *roomState) join(id, client string, metadata json.RawMessage) {
	s.applied++
	s.edges[id] = "edge-of-" + client
	s.Apply(engine.Event{Kind: engine.Join, Session: id, Client: client, Grant: room.Grant{Permission: room.ReadWrite, Metadata: metadata}})
}

func (s *roomState) leave(id string) {
	s.applied++
	delete(s.edges, id)
	s.Apply(engine.Event{Kind: engine.Leave, Session: id})
}

func (s *roomState) receive(id, text string) {
	s.t.Helper()
	s.applied++
	m, err := wire.NewParser(wire.Limits{}).Parse([]byte(text))
	if err != nil {
		s.t.Fatal(err)
	}
	s.Apply(engine.Event{Kind: engine.Received, Session: id, Message: m})
}

// patch changes the document as the session "writer".
func (s *roomState) patch(patch string) {
	s.t.Helper()
	if _, _, ok := s.Session("writer"); !ok {
		s.join("writer", "client", nil)
	}
	s.receive("writer", `{"type":"patch","documentPatches":[`+patch+`]}`)
}

// fill adds keys from..to-1, a few thousand per patch.
func (s *roomState) fill(from, to int, value string) {
	s.t.Helper()
	for keys := range slices.Chunk(intsFrom(from, to), 4000) {
		b := []byte{'{'}
		for i, k := range keys {
			if i > 0 {
				b = append(b, ',')
			}
			b = fmt.Appendf(b, `"key%d/Shape":{"_exists":true,"x":%d,"y":%s}`, k, k, value)
		}
		s.patch(string(append(b, '}')))
	}
}

func intsFrom(from, to int) (list []int) {
	for i := from; i < to; i++ {
		list = append(list, i)
	}
	return list
}

func (s *roomState) checkpoint() *Checkpoint {
	return &Checkpoint{
		Applied:  fmt.Sprintf("1700000000000-%d", s.applied),
		Snapshot: s.Document().Snapshot(),
		Sessions: s.Checkpoint(),
		EdgeOf:   maps.Clone(s.edges),
	}
}

// Rooms are edited, saved under every kind of fault, and change owners. Redis always holds the
// result of the last save that took effect.
func testStoreRandom(x *storeTest) {
	for seed := range uint64(4 / clustertest.SizeDivisor) {
		x.randomRoom(fmt.Sprintf("room %d", seed), rand.New(rand.NewPCG(seed, 7)))
		if x.Failed() {
			x.Fatalf("seed %d", seed)
		}
	}
}

func (x *storeTest) randomRoom(id string, rng *rand.Rand) {
	s := newRoomState(x)
	var last, older *Stored
	var possible []*Checkpoint // Redis has one of these; nil: no room
	possible = append(possible, nil)
	value := `"` + strings.Repeat("v", rng.IntN(1500)) + `"`
	for range 80 {
		switch rng.IntN(9) {
		case 0:
			from := rng.IntN(1500)
			s.fill(from, from+rng.IntN(1500), value)
		case 1, 2:
			s.patch(fmt.Sprintf(`{"key%d/Shape":{"x":%d},"key%d/Shape":{"_exists":false,"x":0}}`, rng.IntN(2000), rng.IntN(9), rng.IntN(2000)))
		case 3:
			s.join(fmt.Sprint("s", rng.IntN(20)), fmt.Sprint("c", rng.IntN(5)), []json.RawMessage{nil, json.RawMessage(`1`), {}}[rng.IntN(3)])
		case 4:
			s.leave(fmt.Sprint("s", rng.IntN(20)))
		case 5:
			s.receive(fmt.Sprint("s", rng.IntN(20)), fmt.Sprintf(`{"type":"patch","ephemeralPatches":[{"k%d":{"_exists":%v,"v":%d}}]}`, rng.IntN(3), rng.IntN(3) > 0, rng.IntN(9)))
		case 6: // a new owner restores the room from its checkpoint
			x.claim(x.fence.Epoch+1, fmt.Sprint("n.", rng.IntN(3)))
			if got := x.oneOf(id, possible); got != nil {
				var c *Checkpoint
				c, last = x.load(id)
				s.State, s.edges, older = engine.RestoreState(c.Snapshot, c.Sessions, room.Limits{}), c.EdgeOf, last
				possible = []*Checkpoint{got}
			}
		default:
			c := s.checkpoint()
			from := []*Stored{last, last, last, older, nil}[rng.IntN(5)]
			failing, done := rng.IntN(4), false
			n := rng.IntN(4)
			x.spy.set(func(what string, _ redis.Cmder, call func() error) error {
				n--
				switch {
				case n >= 0 || failing > 1:
					return call()
				case failing == 0 || done:
					done = true
					return errDisconnected
				}
				done = true
				if err := call(); err != nil {
					return err
				}
				return errDisconnected
			})
			stored, err := x.store.Save(x.ctx, x.fence, id, c, from)
			x.spy.set(nil)
			switch {
			case err == nil:
				possible = []*Checkpoint{c}
				older, last = last, stored
			case errors.Is(err, errDisconnected):
				possible = append(possible, c)
			default:
				x.Fatal(err)
			}
			possible = []*Checkpoint{x.oneOf(id, possible)}
		}
	}
	x.save(id, s.checkpoint(), last)
	x.want(id, s.checkpoint())
}

// oneOf checks that a room matches one of the checkpoints, and returns the match. nil stands for no
// room.
func (x *storeTest) oneOf(id string, possible []*Checkpoint) *Checkpoint {
	x.Helper()
	got, _, err := x.store.Load(x.ctx, x.fence.Partition, id)
	if err != nil {
		x.Fatal(err)
	}
	for _, c := range possible {
		if (c == nil) == (got == nil) && (c == nil || c.Applied == got.Applied) {
			if c != nil {
				x.wantCheckpoint(id, c)
			}
			return c
		}
	}
	x.Fatalf("Redis has none of the %d acceptable checkpoints", len(possible))
	return nil
}
