package checkpoint

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/format"
	"github.com/weftsync/weft/cluster/internal/roomkey"
	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/room"
)

// Another owner replaces a checkpoint while it is read.
func testStoreLoadDuringSave(x *storeTest) {
	s := newRoomState(x)
	s.fill(0, 15000, "1")
	last := x.save("r", s.checkpoint(), nil)
	other := *x
	other.spy = &spy{}
	other.store = New(Config{Client: x.db, Prefix: x.prefix})
	hmgets := 0
	x.spy.set(func(what string, _ redis.Cmder, call func() error) error {
		if what == "hmget" {
			if hmgets++; hmgets == 2 {
				s.fill(0, 15000, "2")
				last = other.save("r", s.checkpoint(), last)
			}
		}
		return call()
	})
	c, _ := x.load("r")
	x.spy.set(nil)
	if hmgets <= 3 {
		x.Errorf("%d calls: nothing was read again", hmgets)
	}
	want := s.checkpoint()
	if _, _, same := documents(x, c.Snapshot, want.Snapshot); c.Applied != want.Applied || !same {
		x.Errorf("it has %s, want %s", c.Applied, want.Applied)
	}

	// The checkpoint keeps being replaced.
	x.spy.set(func(what string, _ redis.Cmder, call func() error) error {
		if what == "hmget" {
			s.fill(0, 5000, "3")
			last = other.save("r", s.checkpoint(), last)
		}
		return call()
	})
	if _, _, err := x.store.Load(x.ctx, 7, "r"); err == nil || errors.Is(err, room.ErrBadSnapshot) {
		x.Errorf("a checkpoint that keeps changing: %v", err)
	}
}

// A load always returns a consistent checkpoint.
func testStoreConcurrentLoadsAndSaves(x *storeTest) {
	const saves = 20
	state := func(i int) string { return fmt.Sprintf(`%d,"z":"%s"`, i, strings.Repeat("z", 200)) }
	s := newRoomState(x)
	save := func(last *Stored, i int) *Stored {
		s.fill(0, 6000, state(i)) // in two patches
		s.receive("writer", fmt.Sprintf(`{"type":"patch","ephemeralPatches":[{"at":{"_exists":true,"n":%d}}]}`, s.Document().Timestamp()))
		return x.save("r", s.checkpoint(), last)
	}
	last := save(nil, 0)
	done := make(chan struct{})
	var wg sync.WaitGroup
	for range 2 {
		wg.Go(func() {
			for over := false; !over; {
				select {
				case <-done:
					over = true
				default:
				}
				c, _, err := x.store.Load(x.ctx, 7, "r")
				if err != nil {
					if errors.Is(err, room.ErrBadSnapshot) {
						x.Error(err)
					}
					continue
				}
				text, _ := c.Snapshot.MarshalJSON()
				if want := fmt.Sprintf(`"n":%d}`, c.Snapshot.Timestamp()); !strings.Contains(string(c.Sessions[0].Presence), want) {
					x.Errorf("presence %s with timestamp %d", c.Sessions[0].Presence, c.Snapshot.Timestamp())
				}
				y := text[strings.Index(string(text), `"y":`):]
				y = y[:strings.IndexByte(string(y), ',')]
				if n := strings.Count(string(text), string(y)+","); n != 6000 {
					x.Errorf("%d of 6000 keys have %s", n, y)
				}
			}
		})
	}
	for i := range saves {
		last = save(last, i+1)
	}
	close(done)
	wg.Wait()
	x.want("r", s.checkpoint())
}

// A key with nothing to write still takes a slot in its slab in memory, but not in Redis.
func testStoreMovedSlabs(x *storeTest) {
	var state []string
	for i := range 600 {
		state = append(state, fmt.Sprintf(`"k%d":{"_exists":true,"x":1}`, i))
	}
	snapshot, err := room.ParseSnapshot([]byte(`{"timestamp":1,"timestamps":{"nothing":{}},"state":{` + strings.Join(state, ",") + `}}`))
	if err != nil {
		x.Fatal(err)
	}
	x.save("r", &Checkpoint{Applied: "1-1", Snapshot: snapshot}, nil)
	c, last := x.load("r")
	s := newRoomState(x)
	s.State = engine.RestoreState(c.Snapshot, nil, room.Limits{})
	for i := range 600 { // covers whichever key has moved
		s.patch(fmt.Sprintf(`{"k%d":{"x":2}}`, i))
		last = x.save("r", s.checkpoint(), last)
		if i%50 == 0 || i == 599 {
			x.want("r", s.checkpoint())
		}
		if i < 20 {
			x.want("r", s.checkpoint())
		}
	}
}

func testStoreBadData(x *storeTest) {
	s := newRoomState(x)
	s.fill(0, 5000, "1")
	s.receive("writer", `{"type":"patch","ephemeralPatches":[{"secret":{"_exists":true}}]}`)
	good := s.checkpoint()
	const id = "bad\nroom"
	meta, slabs, sessions := x.key("r:"+id), x.key("d:"+id), x.key("s:"+id)
	slab := func() string { return "3@" + x.db.HGet(x.ctx, meta, "id").Val() }
	for name, corrupt := range map[string]func() error{
		"later format":               func() error { return x.db.HSet(x.ctx, meta, "format", format.Newest+1).Err() },
		"no format":                  func() error { return x.db.HDel(x.ctx, meta, "format").Err() },
		"no id":                      func() error { return x.db.HDel(x.ctx, meta, "id").Err() },
		"no log position":            func() error { return x.db.HDel(x.ctx, meta, "applied").Err() },
		"no timestamp":               func() error { return x.db.HDel(x.ctx, meta, "timestamp").Err() },
		"a negative timestamp":       func() error { return x.db.HSet(x.ctx, meta, "timestamp", -1).Err() },
		"a large timestamp":          func() error { return x.db.HSet(x.ctx, meta, "timestamp", uint64(1<<60)).Err() },
		"non-numeric timestamp":      func() error { return x.db.HSet(x.ctx, meta, "timestamp", "now").Err() },
		"no number of slabs":         func() error { return x.db.HDel(x.ctx, meta, "pages").Err() },
		"too many slabs":             func() error { return x.db.HSet(x.ctx, meta, "pages", 1<<40).Err() },
		"negative slabs":             func() error { return x.db.HSet(x.ctx, meta, "pages", -1).Err() },
		"versions are missing":       func() error { return x.db.HDel(x.ctx, meta, "d3").Err() },
		"too many versions":          func() error { return x.db.HSet(x.ctx, meta, "d3", "\x41\x01\x01v").Err() },
		"too few versions":           func() error { return x.db.HSet(x.ctx, meta, "d3", "\x3f\x01\x01v").Err() },
		"slab without parts":         func() error { return x.db.HSet(x.ctx, meta, "d3", "\x40\x00\x01v").Err() },
		"a part is missing":          func() error { return x.db.HSet(x.ctx, meta, "d3", "\x40\x02\x01v").Err() },
		"a slab is missing":          func() error { return x.db.HDel(x.ctx, slabs, slab()).Err() },
		"no slab":                    func() error { return x.db.Del(x.ctx, slabs).Err() },
		"slab not JSON":              func() error { return x.db.HSet(x.ctx, slabs, slab(), `{"state":{"secret`).Err() },
		"a slab is empty":            func() error { return x.db.HSet(x.ctx, slabs, slab(), ``).Err() },
		"a slab is a list":           func() error { return x.db.HSet(x.ctx, slabs, slab(), `["secret"]`).Err() },
		"no order":                   func() error { return x.db.HDel(x.ctx, meta, "order").Err() },
		"truncated order":            func() error { return x.db.HSet(x.ctx, meta, "order", "\x09x").Err() },
		"order of other sessions":    func() error { return x.db.HSet(x.ctx, meta, "order", "\x01x").Err() },
		"no sessions":                func() error { return x.db.Del(x.ctx, sessions).Err() },
		"extra session":              func() error { return x.db.HSet(x.ctx, sessions, "x", "").Err() },
		"invalid session":            func() error { return x.db.HSet(x.ctx, sessions, "writer", "\xff\xffsecret").Err() },
		"string instead of hash":     func() error { return x.db.Set(x.ctx, meta, "secret", 0).Err() },
		"string instead of slabs":    func() error { return x.db.Set(x.ctx, slabs, "secret", 0).Err() },
		"string instead of sessions": func() error { return x.db.Set(x.ctx, sessions, "secret", 0).Err() },
	} {
		x.db.Del(x.ctx, meta, slabs, sessions)
		last := x.save(id, good, nil)
		if err := corrupt(); err != nil {
			x.Fatalf("%s: %v", name, err)
		}
		before := x.db.HGetAll(x.ctx, slabs).Val()
		c, stored, err := x.store.Load(x.ctx, 7, id)
		if !errors.Is(err, room.ErrBadSnapshot) || c != nil || stored != nil {
			x.Errorf("%s: %v", name, err)
			continue
		}
		if !strings.Contains(err.Error(), `"bad\nroom"`) || strings.Contains(err.Error(), "secret") || strings.Contains(err.Error(), "\n") {
			x.Errorf("%s: the error omits the room or leaks content: %v", name, err)
		}
		if after := x.db.HGetAll(x.ctx, slabs).Val(); !maps.Equal(before, after) {
			x.Errorf("%s: loading has changed something", name)
		}
		if strings.HasPrefix(name, "string instead of") {
			continue
		}
		// An owner that has the room in memory can still save it.
		if _, err := x.store.Save(x.ctx, x.fence, id, good, last); err != nil {
			x.Errorf("%s: %v", name, err)
		}
	}
}

// The size decides whether a load waits for memory.
func testStoreSizeOfDeletedRoom(x *storeTest) {
	s := newRoomState(x)
	s.fill(0, 2000, "1")
	s.leave("writer")
	s.Apply(engine.Event{Kind: engine.Asked, Request: &request.Request{Kind: request.AskDelete}})
	x.save("r", s.checkpoint(), nil)
	if size, err := x.store.Size(x.ctx, 7, "r"); err != nil || size != s.Document().Size() {
		x.Errorf("size %d, %v; want %d", size, err, s.Document().Size())
	}
}

func testStoreOrdinaryBoard(x *storeTest) {
	s := newRoomState(x)
	s.fill(0, 2000, "1")
	x.save("r", s.checkpoint(), nil)
	hmgets := 0
	x.spy.set(func(what string, _ redis.Cmder, call func() error) error {
		if what == "hmget" {
			hmgets++
		}
		return call()
	})
	c, _ := x.load("r")
	x.spy.set(nil)
	if _, _, same := documents(x, c.Snapshot, s.checkpoint().Snapshot); hmgets != 1 || !same {
		x.Errorf("%d calls for the slabs; the same document: %v", hmgets, same)
	}
}

// A room's first save finishes while a load has seen only its slabs.
func testStoreLoadDuringFirstSave(x *storeTest) {
	s := newRoomState(x)
	s.fill(0, 100, "1")
	x.save("r", s.checkpoint(), nil)
	meta := x.store.roomKey(7, roomkey.Checkpoint, "r")
	x.db.Rename(x.ctx, meta, meta+"-later")
	x.spy.set(func(what string, _ redis.Cmder, call func() error) error {
		if what == "sismember" {
			x.db.Rename(x.ctx, meta+"-later", meta)
		}
		return call()
	})
	defer x.spy.set(nil)
	if c, _, err := x.store.Load(x.ctx, 7, "r"); err != nil || c == nil {
		x.Errorf("the room is not loaded: %v", err)
	}
}
