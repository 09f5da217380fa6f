package writebehind_test

import (
	"context"
	"crypto/sha256"
	"encoding/base32"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store/archive"
)

var (
	firstSeed = flag.Int("seed", 1, "the simulation's first seed")
	seeds     = flag.Int("seeds", 12, "how many scenarios the simulation plays")
)

// TestSimulation plays random scenarios in virtual time, with the real manager and archive on a store that
// loses replies, goes back in time, loses or damages objects, and has a second writer. These laws hold:
//
//   - No timestamp is issued twice.
//   - An acknowledged edit stays, unless every copy of it was destroyed. A page that has it is then asked.
//   - A store that went back is reported, and one that did not is not.
//   - A second writer is handed the archive, or refused without a change to the marker.
//   - An idle node writes nothing.
func TestSimulation(t *testing.T) {
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { play(t, uint64(seed)) })
		})
	}
}

const idleTimeout = 20 * time.Second

var roomIDs = []string{"a", "b", "c"}

type scenario struct {
	t          *testing.T
	random     *rand.Rand
	store      *store
	node       *node
	dumps      []map[string]object
	pages      map[string][]*page
	kept       map[string]map[string]bool // the keys that each room must have
	issued     map[string]map[int64]bool
	keys       int
	rolledBack bool // the store has gone back
}

type node struct {
	*room.Manager
	link      *link
	single    *archive.Single
	handovers sync.WaitGroup
}

// page is what a browser remembers of a room.
type page struct {
	last int64
	keys map[string]bool
}

func play(t *testing.T, seed uint64) {
	s := &scenario{
		t: t, random: rand.New(rand.NewPCG(seed, 0)), store: &store{random: rand.New(rand.NewPCG(seed, 1)), objects: map[string]object{}},
		pages: map[string][]*page{}, kept: map[string]map[string]bool{}, issued: map[string]map[int64]bool{},
	}
	for _, id := range roomIDs {
		s.pages[id], s.kept[id], s.issued[id] = []*page{{}, {}, {}}, map[string]bool{}, map[int64]bool{}
	}
	_, err := archive.Init(t.Context(), archive.Config{Backend: &link{store: s.store}})
	s.must(err)
	s.node = s.start()
	defer func() { s.node.kill() }()
	steps := []func(){s.edit, s.edit, s.edit, s.edit, s.edit, s.edit, s.wait, s.wait, s.dump, s.dump, s.rollBack, s.restart, s.deploy, s.crash, s.corrupt, s.staging, s.idle}
	for range 60 {
		steps[s.random.IntN(len(steps))]()
	}
	if status, _ := s.node.ArchiveStatus(); !s.rolledBack && !status.WentBack.IsZero() {
		t.Error("the store never went back, but the node says so")
	}
	s.restart()
	for _, id := range roomIDs {
		s.visit(id, s.pages[id][0])
	}
}

func (s *scenario) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// repeat calls try until no reply is lost.
func repeat(try func() error) error {
	for {
		if err := try(); !errors.Is(err, errReply) {
			return err
		}
	}
}

func (s *scenario) open(l *link) *archive.Archive {
	a, err := archive.Open(s.t.Context(), archive.Config{Backend: l})
	s.must(err)
	return a
}

func (s *scenario) start() *node {
	n := &node{link: &link{store: s.store, lossy: true}}
	var once sync.Once
	handOver := func(string) {
		once.Do(func() {
			n.handovers.Go(func() {
				if err := n.stop(); err != nil {
					s.t.Error("the handover failed:", err)
				}
			})
		})
	}
	s.must(repeat(func() (err error) {
		n.single, err = s.open(n.link).Single(s.t.Context(), archive.SingleConfig{Name: "node", OnAsked: handOver})
		return err
	}))
	n.Manager = room.NewManager(room.Config{Storage: n.single, SaveInterval: 10 * time.Second, IdleTimeout: idleTimeout})
	return n
}

func (n *node) stop() error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	return errors.Join(n.CloseAll(ctx, wire.CloseRestart), repeat(func() error { return n.single.Close(ctx) }))
}

func (n *node) kill() {
	n.link.disconnect()
	n.handovers.Wait()
	_ = n.CloseAll(context.Background(), wire.CloseRestart)
	_ = n.single.Close(context.Background())
}

func (s *scenario) anyRoom() string { return roomIDs[s.random.IntN(len(roomIDs))] }

// socket collects the frames that a page is sent.
type socket struct {
	mu     sync.Mutex
	frames []string
}

func (c *socket) Send(f wire.Frame) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.frames = append(c.frames, string(f.Text()))
}

func (*socket) Close(wire.Close) {}

func (c *socket) got(kind string) bool {
	synctest.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.ContainsFunc(c.frames, func(f string) bool { return strings.Contains(f, `"type":"`+kind+`"`) })
}

func keysOf(s *room.Snapshot) map[string]bool {
	var doc struct{ State map[string]json.RawMessage }
	if s != nil {
		text, _ := s.MarshalJSON()
		_ = json.Unmarshal(text, &doc)
	}
	keys := map[string]bool{}
	for key := range doc.State {
		keys[key] = true
	}
	return keys
}

func missingKeys(have, want map[string]bool) (keys []string) {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(want)), func(key string) bool { return have[key] })
}

func (s *scenario) edit() {
	id := s.anyRoom()
	s.visit(id, s.pages[id][s.random.IntN(3)])
}

// visit has a page return to a room, supply what it is asked for, add a component and leave.
func (s *scenario) visit(id string, p *page) {
	c := new(socket)
	session, err := s.node.Connect(s.t.Context(), id, room.ConnectOptions{Socket: c, Client: "page", Grant: room.Grant{Permission: room.ReadWrite}})
	s.must(err)
	defer session.Leave()
	r, _ := s.node.Existing(id)
	send := func(keys ...string) {
		patch := map[string]any{}
		for _, key := range keys {
			patch[key] = map[string]bool{"_exists": true}
		}
		text, _ := json.Marshal(map[string]any{"type": "patch", "messageId": "m", "documentPatches": []any{patch}})
		session.Receive(text)
	}
	if lost := missingKeys(keysOf(r.Snapshot()), s.kept[id]); len(lost) > 0 {
		s.t.Fatalf("room %s has lost %v", id, lost)
	}
	session.Receive(fmt.Appendf(nil, `{"type":"reconnect","protocolVersion":2,"lastTimestamp":%d}`, p.last))
	if lost := missingKeys(keysOf(r.Snapshot()), p.keys); c.got("resync") {
		send(slices.Sorted(maps.Keys(p.keys))...)
	} else if len(lost) > 0 {
		s.t.Fatalf("a page has %v at %d, which room %s lacks, and is not asked for them", lost, p.last, id)
	}
	s.keys++
	send(fmt.Sprint("k", s.keys, "/Note"))
	now := r.Snapshot()
	p.last, p.keys, s.kept[id] = now.Timestamp(), keysOf(now), keysOf(now)
	s.t.Logf("room %s gets k%d at %d", id, s.keys, p.last)
	if s.issued[id][p.last] {
		s.t.Fatalf("room %s issued timestamp %d twice", id, p.last)
	}
	s.issued[id][p.last] = true
	time.Sleep(time.Duration(s.random.IntN(500)) * time.Millisecond)
}

func (s *scenario) wait() {
	d := time.Duration(1+s.random.IntN(40)) * time.Second
	s.t.Log("wait", d)
	time.Sleep(d)
}

// idle lets every room leave the node, and then listens to the store.
func (s *scenario) idle() {
	s.t.Log("idle")
	for range 20 {
		if time.Sleep(idleTimeout); len(s.node.RoomIDs()) == 0 {
			break
		}
	}
	before := s.store.dump()
	time.Sleep(10 * time.Second)
	for key, o := range s.store.dump() {
		if o.tag != before[key].tag && key != "thinning" {
			s.t.Fatalf("an idle node wrote %s", key)
		}
	}
}

func (s *scenario) dump() {
	s.t.Log("dump", len(s.dumps))
	s.dumps = append(s.dumps, s.store.dump())
}

// allowLoss stops expecting the edits that the store lacks in the rooms that are not in memory.
func (s *scenario) allowLoss(inMemory []string) (lost bool) {
	// The copy stands still while it is read.
	a := s.open(&link{store: &store{random: s.random, objects: s.store.dump()}})
	for _, id := range roomIDs {
		if slices.Contains(inMemory, id) {
			continue
		}
		stored, err := a.Load(s.t.Context(), id)
		s.must(err)
		for _, key := range missingKeys(keysOf(stored), s.kept[id]) {
			delete(s.kept[id], key)
			lost = true
		}
	}
	return lost
}

// touch keeps the rooms that are in memory there for another idleTimeout, and returns them.
func (s *scenario) touch() []string {
	ids := s.node.RoomIDs()
	for _, id := range ids {
		_, err := s.node.Room(s.t.Context(), id)
		s.must(err)
	}
	time.Sleep(time.Second) // one that was leaving has left
	return s.node.RoomIDs()
}

func (s *scenario) rollBack() {
	if len(s.dumps) == 0 {
		return
	}
	inMemory, n := s.touch(), s.random.IntN(len(s.dumps))
	s.t.Log("back to dump", n, "with", inMemory, "in memory")
	began := time.Now()
	s.store.restore(s.dumps[n])
	s.dumps, s.rolledBack = s.dumps[:n+1], true
	lost := s.allowLoss(inMemory)
	if s.random.IntN(3) == 0 {
		s.restart()
	}
	for _, id := range roomIDs {
		s.visit(id, s.pages[id][0])
	}
	time.Sleep(5 * time.Second) // a reply may have been lost
	if status, _ := s.node.ArchiveStatus(); lost && meta.Clock(status.WentBack) < meta.Clock(began) {
		s.t.Fatal("the store went back, and the node does not say so")
	}
}

func (s *scenario) restart() {
	s.t.Log("restart")
	s.must(s.node.stop())
	s.node = s.start()
}

// deploy starts a node while the old one runs.
func (s *scenario) deploy() {
	s.t.Log("deploy")
	old := s.node
	defer old.kill()
	s.node = s.start()
}

func (s *scenario) crash() {
	s.t.Log("crash")
	s.node.kill()
	s.allowLoss(nil)
	s.node = s.start()
}

// corrupt damages or removes the head or the data of a room that is in memory, until that has left.
func (s *scenario) corrupt() {
	inMemory := s.touch()
	if len(inMemory) == 0 {
		return
	}
	id, remove := inMemory[s.random.IntN(len(inMemory))], s.random.IntN(2) == 0
	prefix := fmt.Sprintf("data/%x/", sha256.Sum256([]byte(id)))
	if s.random.IntN(2) == 0 {
		prefix = "heads/" + strings.ToLower(base32.HexEncoding.WithPadding(base32.NoPadding).EncodeToString([]byte(id)))
		s.rolledBack = s.rolledBack || remove // a lost head cannot be told from a store that went back
	}
	s.t.Log("harm", prefix, "remove:", remove)
	s.store.corrupt(prefix, remove)
	[]func(){s.idle, s.restart, s.deploy}[s.random.IntN(3)]()
}

// staging tries to attach a cluster to the archive.
func (s *scenario) staging() {
	s.t.Log("staging")
	time.Sleep(5 * time.Second) // the node has repaired the marker, if that went back
	before := s.store.dump()["archive"].tag
	if err := s.open(&link{store: s.store}).Attach(s.t.Context(), ""); !errors.Is(err, archive.ErrUnfit) {
		s.t.Fatalf("a cluster attaches to the archive of a running node: %v", err)
	}
	if s.store.dump()["archive"].tag != before {
		s.t.Fatal("a cluster that was refused has changed the marker")
	}
}
