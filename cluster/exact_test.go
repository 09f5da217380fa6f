package cluster

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/testutil/testrand"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/history"
	"github.com/weftsync/weft/room/protocol"
	"github.com/weftsync/weft/store/archive"
	"github.com/weftsync/weft/store/archive/archivetest"
)

var (
	exactSeed   = flag.Uint64("seed", 0, "the seed of TestEveryMomentIsExact; 0: a random one")
	exactRounds = flag.Int("rounds", 1, "how often TestEveryMomentIsExact has each of its events")
)

// editRecorder edits the room "room", and remembers what it has looked like.
type editRecorder struct {
	t       *testing.T
	rand    *rand.Rand // belongs to the test's goroutine
	archive *archive.Archive
	hosts   []room.Host

	mu   sync.Mutex
	seen map[int64]*observation
	// reads counts the recorded reads, of which several may have one timestamp.
	reads int
}

type observation struct {
	text string
	// kept is a timestamp that has survived. It is earlier than the sighting's if that may have been lost.
	kept int64
}

// The history returns byte for byte what a read returned. The one exception is a moment that was lost
// before it was archived, with Redis or with a single node. For that it returns the last earlier state
// that was not lost, with that state's timestamp.
//
// The seed decides the edits and the events, but not how they interleave.
func TestEveryMomentIsExact(t *testing.T) {
	t.Parallel()
	seed := cmp.Or(*exactSeed, rand.Uint64())
	t.Logf("repeat with -seed %d -rounds %d", seed, *exactRounds)
	begin := func(t *testing.T, a *archive.Archive) *editRecorder {
		return &editRecorder{t: t, rand: rand.New(rand.NewPCG(seed, 0)), archive: a, seen: map[int64]*observation{}}
	}
	t.Run("cluster", func(t *testing.T) {
		s := newTestBackends(t)
		c, started := begin(t, s.direct), 0
		node := func(i int) *Node { return c.hosts[i].(*Node) }
		start := func() {
			started++
			name, more := fmt.Sprint("n", started), []func(*Config){func(c *Config) { c.ColdAfter = time.Millisecond }}
			if len(c.hosts) > 0 {
				more = append(more, joining(node(0), name))
			}
			c.hosts = append(slices.Clip(c.hosts), s.node(name, more...))
		}
		start()
		start()
		rollBack := func(dead bool) {
			kept := c.read()
			moment := s.redis.Moment()
			c.edit(func() {
				c.awaitReads(40)
				if c.rand.IntN(2) == 0 { // the archive is ahead of what Redis keeps
					c.moment(c.read())
				}
				kept = max(kept, c.archived())
				if dead {
					crash(node(0))
					crash(node(1))
					c.hosts = nil
				}
				s.redis.RollBack(moment)
			})
			c.mayHaveLost(kept)
			for len(c.hosts) < 2 {
				start()
			}
		}
		c.play(map[string]func(){
			"the owner is killed": func() {
				c.edit(func() {
					i := 0
					if node(1).current.Load().ownership.Owns(replog.PartitionOf("room")) {
						i = 1
					}
					crash(node(i))
					c.hosts = []room.Host{c.hosts[1-i]}
					c.read()
				})
				start()
			},
			"Redis rolls back":                    func() { rollBack(false) },
			"Redis rolls back, and the nodes die": func() { rollBack(true) },
			"the room goes cold":                  func() { s.awaitCold("room") },
		})
	})
	t.Run("one node", func(t *testing.T) {
		t.Parallel()
		config := archive.Config{Backend: new(archivetest.Memory)}
		_, err := archive.Init(t.Context(), config)
		check(t, err)
		a, err := archive.Open(t.Context(), config)
		check(t, err)
		c := begin(t, a)
		start := func() (stop func(context.Context)) {
			storage, err := a.Single(t.Context(), archive.SingleConfig{})
			check(t, err)
			m := room.NewManager(room.Config{Storage: storage, SaveInterval: 20 * time.Millisecond})
			c.hosts = []room.Host{m}
			return func(ctx context.Context) { _, _ = m.CloseAll(ctx, protocol.CloseRestart), storage.Close(ctx) }
		}
		stop := start()
		defer func() { stop(t.Context()) }()
		c.play(map[string]func(){
			"the node restarts": func() { stop(t.Context()); stop = start() },
			"the node is replaced unsaved": func() {
				kept := c.archived()
				ended, cancel := context.WithCancel(t.Context())
				cancel()
				c.edit(func() { stop(ended) })
				stop = start()
				c.mayHaveLost(kept)
			},
		})
	})
}

// play imports a document, has each event happen between edits, and checks the history.
func (c *editRecorder) play(events map[string]func()) {
	ctx := c.t.Context()
	first, err := room.ParseSnapshot([]byte(`{"timestamp":0,"state":{"k0/N":{"x":1,"points":[1,2,3]},"k1/N":{"y":2}}}`))
	check(c.t, err)
	_, err = c.hosts[0].Create(ctx, "room", first)
	check(c.t, err)
	c.read()
	events["an earlier moment is restored"] = func() {
		c.edit(func() {
			all := c.timestamps()
			at := all[c.rand.IntN(len(all))]
			c.retry("a restore", func(h room.Host) error {
				past, _ := h.History()
				_, err := past.Restore(ctx, "room", history.Restore{At: history.Timestamp(at)})
				c.mu.Lock()
				defer c.mu.Unlock()
				if errors.Is(err, history.ErrNoTimestamp) && c.seen[at].kept < at { // a lost moment cannot be restored
					at = all[c.rand.IntN(len(all))]
				}
				return err
			})
		})
	}
	events["the room is deleted"] = func() {
		c.edit(func() {
			c.retry("a deletion", func(h room.Host) error {
				if err := h.Delete(ctx, "room", 0); !errors.Is(err, room.ErrNoRoom) {
					return err
				}
				return nil
			})
		})
		c.retry("a new room", func(h room.Host) error {
			if _, err := h.Create(ctx, "room", first); !errors.Is(err, room.ErrExists) {
				return err
			}
			return nil
		})
	}
	for range *exactRounds {
		names := slices.Sorted(maps.Keys(events))
		c.rand.Shuffle(len(names), func(i, k int) { names[i], names[k] = names[k], names[i] })
		for _, name := range names {
			c.edit(func() {})
			c.t.Logf("at timestamp %d, %s", c.read(), name)
			events[name]()
		}
	}
	c.edit(func() {})
	c.verify()
}

func (c *editRecorder) verify() {
	c.moment(c.read())
	all, lost := c.timestamps(), 0
	for _, at := range all {
		got := c.moment(at)
		want, saw := c.seen[got.Timestamp()]
		if got.Timestamp() != at {
			lost++
		}
		if got.Timestamp() < c.seen[at].kept || got.Timestamp() > at {
			c.t.Fatalf("timestamp %d gives %d, although %d was kept", at, got.Timestamp(), c.seen[at].kept)
		}
		if saw && textOf(got) != want.text {
			c.t.Fatalf("timestamp %d gives\n%s\nbut was\n%s", at, textOf(got), want.text)
		}
	}
	for _, h := range c.hosts {
		if s, _ := h.ArchiveStatus(); s.Mismatches > 0 {
			c.t.Errorf("%d of a node's %d checks have failed", s.Mismatches, s.Checks)
		}
	}
	c.t.Logf("%d moments, of which %d were lost", len(all), lost)
}

func textOf(s *room.Snapshot) string {
	text, _ := s.MarshalJSON()
	return string(text)
}

// retry calls do with any host until it succeeds, since the hosts may still be recovering.
func (c *editRecorder) retry(what string, do func(room.Host) error) {
	c.t.Helper()
	poll.Until(c.t, what, func() bool {
		err := do(c.hosts[testrand.N(len(c.hosts))])
		if err != nil {
			c.t.Logf("%s: %v", what, err)
		}
		return err == nil
	})
}

// read records the document, and returns its timestamp.
func (c *editRecorder) read() (timestamp int64) {
	c.retry("the document", func(h room.Host) (err error) { timestamp, err = c.record(c.t.Context(), h); return err })
	return timestamp
}

func (c *editRecorder) record(ctx context.Context, h room.Host) (int64, error) {
	s, err := h.Document(ctx, "room")
	if err != nil {
		return 0, err
	}
	at, text := s.Timestamp(), textOf(s)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.reads++; c.seen[at] == nil {
		c.seen[at] = &observation{text: text, kept: at}
	} else if c.seen[at].text != text {
		c.t.Errorf("timestamp %d is\n%s\nbut was\n%s", at, text, c.seen[at].text)
	}
	return at, nil
}

func (c *editRecorder) moment(at int64) (s *room.Snapshot) {
	c.retry("the history", func(h room.Host) error {
		past, err := h.History()
		if err == nil {
			s, err = past.Document(c.t.Context(), "room", history.Timestamp(at))
		}
		return err
	})
	return s
}

func (c *editRecorder) timestamps() []int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Sorted(maps.Keys(c.seen))
}

func (c *editRecorder) archived() int64 {
	s, err := c.archive.Load(c.t.Context(), "room")
	check(c.t, err)
	return cmp.Or(s, new(room.Snapshot)).Timestamp()
}

// mayHaveLost notes that the moments after kept may be gone. Nobody may be editing.
func (c *editRecorder) mayHaveLost(kept int64) {
	for _, s := range c.seen {
		s.kept = min(s.kept, kept)
	}
}

func (c *editRecorder) awaitReads(n int) {
	reads := func() int { c.mu.Lock(); defer c.mu.Unlock(); return c.reads }
	enough := reads() + n
	poll.Until(c.t, "edits", func() bool { return reads() >= enough })
}

// edit has three clients edit and read the room while an event happens.
func (c *editRecorder) edit(event func()) {
	ctx, cancel := context.WithCancel(c.t.Context())
	var clients sync.WaitGroup
	defer clients.Wait()
	defer cancel()
	for i := range 3 {
		h, r := c.hosts[i%len(c.hosts)], rand.New(rand.NewPCG(c.rand.Uint64(), 0))
		clients.Go(func() {
			for pause := time.Tick(5 * time.Millisecond); ctx.Err() == nil; <-pause {
				c.visit(ctx, h, fmt.Sprint("c", i), r, pause)
			}
		})
	}
	c.awaitReads(10 + c.rand.IntN(20))
	event()
}

// visit edits until the session ends. Any call may fail, since the host may be dead.
func (c *editRecorder) visit(ctx context.Context, h room.Host, client string, r *rand.Rand, pause <-chan time.Time) {
	w := new(recordingClient)
	session, err := h.Connect(ctx, "room", room.ConnectOptions{Client: client, Socket: w, Grant: room.Grant{Permission: room.ReadWrite}})
	if err != nil {
		return
	}
	defer session.Leave()
	for w.session = session; ctx.Err() == nil && w.closeReason() == nil; <-pause {
		for range 1 + r.IntN(2) {
			w.send(`{"type":"patch","messageId":"m","documentPatches":[%s]}`, randomPatch(r))
		}
		if r.IntN(8) == 0 {
			_, _ = h.Write(ctx, "room", room.Write{Patches: []byte("[" + randomPatch(r) + "]")})
		}
		_, _ = c.record(ctx, h)
	}
}

func randomPatch(r *rand.Rand) string {
	field := func() string { return fmt.Sprintf(`"f%d":%d.5`, r.IntN(5), r.IntN(100)) }
	key := fmt.Sprintf("k%d/N", r.IntN(12))
	switch n := r.IntN(40); {
	case n == 0: // so many tombstones that a snapshot has their times
		var all []string
		for i := range 110 {
			all = append(all, fmt.Sprintf(`"m%d/N":{"_exists":%t}`, i, key == "k0/N"))
		}
		return "{" + strings.Join(all, ",") + "}"
	case n < 3:
		return fmt.Sprintf(`{"SINGLETON/s":{%s}}`, field())
	case n < 8: // its field keeps a place without a value
		return fmt.Sprintf(`{%q:{%s,"_exists":false}}`, key, field())
	case n < 16:
		return fmt.Sprintf(`{%q:{%s,"_exists":true,"_version":"v1"}}`, key, field())
	case n < 28:
		length := 1 + r.IntN(20)
		return fmt.Sprintf(`{%q:{"points":{"__buf":1,"len":%d,"runs":[[%d,[%d.25]]]}}}`, key, length, r.IntN(length), r.IntN(100))
	}
	return fmt.Sprintf(`{%q:{%s}}`, key, field())
}
