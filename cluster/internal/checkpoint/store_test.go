package checkpoint

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/cluster/internal/format"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/room"
)

// TestStore gives each subtest its own Redis, which the subtest may fill or make forget its scripts.
func TestStore(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]func(*storeTest){
		"RoundTrip":             testStoreRoundTrip,
		"RoomIDs":               testStoreRoomIDs,
		"WritesWhatChanged":     testStoreWritesWhatChanged,
		"GrowsAndShrinks":       testStoreGrowsAndShrinks,
		"Fence":                 testStoreFence,
		"FencedScript":          testStoreFencedScript,
		"CrashBeforeCompletion": testStoreCrashBeforeCompletion,
		"UnknownOutcome":        testStoreUnknownOutcome,
		"FailingSaves":          testStoreFailingSaves,
		"LateCalls":             testStoreLateCalls,
		"LostTail":              testStoreLostTail,
		"FullRedis":             testStoreFullRedis,
		"ForgottenScripts":      testStoreFlushedScripts,
		"LoadDuringSave":        testStoreLoadDuringSave,
		"LoadDuringFirstSave":   testStoreLoadDuringFirstSave,
		"OrdinaryBoard":         testStoreOrdinaryBoard,
		"SizeOfDeletedRoom":     testStoreSizeOfDeletedRoom,
		"LoadsAndSavesAtOnce":   testStoreConcurrentLoadsAndSaves,
		"MovedPages":            testStoreMovedSlabs,
		"BadData":               testStoreBadData,
		"Unreachable":           testStoreUnreachable,
		"Random":                testStoreRandom,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(newStoreTest(t, clustertest.StartRollbackRedis(t), "test"+name+":"))
		})
	}
}

// storeTest is a test with a store, a direct connection to its Redis, and a spy
// on all that the store sends.
type storeTest struct {
	*testing.T
	ctx    context.Context
	prefix string
	db     *redis.Client
	spy    *spy
	store  *Store
	fence  Fence
}

func newStoreTest(t *testing.T, server *clustertest.RollbackRedis, prefix string) *storeTest {
	x := &storeTest{T: t, ctx: t.Context(), prefix: prefix, db: server.Client, spy: &spy{}, fence: Fence{Partition: 7}}
	x.claim(1, "n.1")
	client := clustertest.Dial(t, server.Addr)
	client.AddHook(x.spy)
	x.store = New(Config{Client: client, Prefix: prefix})
	return x
}

// claim sets the partition's owner, in the fence and in Redis.
func (x *storeTest) claim(epoch uint64, owner string) {
	x.fence.Epoch, x.fence.Owner, x.fence.Chain = epoch, owner, &Chain{}
	x.db.HSet(x.ctx, x.key("own"), "epoch", epoch, "owner", owner, "released", 0, "link", 0)
}

// spy counts what is sent, and may interfere.
type spy struct {
	mu      sync.Mutex
	calls   int
	bytes   int
	largest int // call, in bytes
	// around, if set, replaces the call. what is "ahead", "changes" or "whole" for a save, and
	// otherwise the command's name.
	around func(what string, cmd redis.Cmder, call func() error) error
}

func (s *spy) DialHook(next redis.DialHook) redis.DialHook { return next }

func (s *spy) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return next
}

func (s *spy) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		size := 0
		for _, arg := range cmd.Args() {
			switch arg := arg.(type) {
			case string:
				size += len(arg)
			case []byte:
				size += len(arg)
			default:
				size += len(fmt.Sprint(arg))
			}
		}
		s.mu.Lock()
		s.calls++
		s.bytes += size
		s.largest = max(s.largest, size)
		around := s.around
		s.mu.Unlock()
		if around == nil {
			return next(ctx, cmd)
		}
		what := cmd.Name()
		const kindAt = 20 + format.Newest - format.Oldest // in a call of save.lua
		if args := cmd.Args(); strings.HasPrefix(what, "eval") && len(args) > kindAt {
			what, _ = args[kindAt].(string)
		}
		return around(what, cmd, func() error { return next(ctx, cmd) })
	}
}

// set wraps all later calls in f.
func (s *spy) set(f func(what string, cmd redis.Cmder, call func() error) error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.around = f
}

// sent measures what f sends: calls, bytes, and the size of the largest call.
func (s *spy) sent(f func()) (calls, bytes, largest int) {
	s.mu.Lock()
	s.calls, s.bytes, s.largest = 0, 0, 0
	s.mu.Unlock()
	f()
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.calls, s.bytes, s.largest
}

func (x *storeTest) save(id string, c *Checkpoint, last *Stored) *Stored {
	x.Helper()
	s, err := x.store.Save(x.ctx, x.fence, id, c, last)
	if err != nil {
		x.Fatal(err)
	}
	return s
}

// load loads a room that must exist.
func (x *storeTest) load(id string) (*Checkpoint, *Stored) {
	x.Helper()
	c, s, err := x.store.Load(x.ctx, x.fence.Partition, id)
	if err != nil {
		x.Fatal(err)
	}
	if c == nil || s == nil {
		x.Fatalf("there is no room %q", id)
	}
	return c, s
}

// want checks that a room matches a checkpoint and has no extra slabs. An empty room must leave
// nothing in Redis.
func (x *storeTest) want(id string, want *Checkpoint) {
	x.Helper()
	if want.isEmpty() {
		if keys := x.db.Keys(x.ctx, x.key("?:"+id)).Val(); len(keys) > 0 {
			x.Errorf("Redis keeps %q", keys)
		}
		return
	}
	x.wantCheckpoint(id, want)
	slabs, err := x.db.HGet(x.ctx, x.key("r:"+id), "pages").Int()
	if err != nil {
		x.Fatal(err)
	}
	versions := map[string]string{}
	fields := x.db.HKeys(x.ctx, x.key("d:"+id)).Val()
	for _, field := range fields {
		slab, version, _ := strings.Cut(field, "@")
		version, _, _ = strings.Cut(version, ".")
		if had, ok := versions[slab]; ok && had != version {
			x.Errorf("Redis has slab %s of %s twice", slab, id)
		}
		versions[slab] = version
	}
	if len(versions) != slabs {
		x.Errorf("Redis has %d slabs of %s, and %d belong to it", len(versions), id, slabs)
	}
}

func (x *storeTest) wantCheckpoint(id string, want *Checkpoint) {
	x.Helper()
	got, _ := x.load(id)
	if got.Applied != want.Applied {
		x.Errorf("applied up to %q, want %q", got.Applied, want.Applied)
	}
	if len(got.Sessions)+len(want.Sessions) > 0 && !reflect.DeepEqual(got.Sessions, want.Sessions) {
		x.Errorf("sessions\n got %+v\nwant %+v", got.Sessions, want.Sessions)
	}
	if !maps.Equal(got.EdgeOf, want.EdgeOf) {
		x.Errorf("edges = %v, want %v", got.EdgeOf, want.EdgeOf)
	}
	if a, b, same := documents(x, got.Snapshot, want.Snapshot); !same {
		x.Errorf("document\n got %.500s\nwant %.500s", a, b)
	}
	rooms, err := x.store.Live(x.ctx, x.fence.Partition)
	if err != nil {
		x.Fatal(err)
	}
	if slices.Contains(rooms, id) != (len(want.Sessions) > 0) {
		x.Errorf("%d sessions, live rooms = %q", len(want.Sessions), rooms)
	}
}

// documents encodes two documents and reports whether they are equal apart from field order, which
// a tombstone's timestamps do not preserve.
func documents(t testing.TB, a, b *room.Snapshot) (textA, textB []byte, same bool) {
	t.Helper()
	text := func(s *room.Snapshot) []byte {
		if s == nil {
			s = new(room.Snapshot)
		}
		text, err := s.MarshalJSON()
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
	textA, textB = text(a), text(b)
	if bytes.Equal(textA, textB) { // the usual case; parsing large documents is slow
		return textA, textB, true
	}
	var values [2]any
	for n, text := range [][]byte{textA, textB} {
		if err := json.Unmarshal(text, &values[n]); err != nil {
			t.Fatal(err)
		}
	}
	return textA, textB, reflect.DeepEqual(values[0], values[1])
}

func (x *storeTest) key(name string) string {
	return schema.Keys{Prefix: x.prefix}.Partition(x.fence.Partition, name)
}

// fieldsKept returns the number of slab fields.
func (x *storeTest) fieldsKept(id string) int64 {
	x.Helper()
	n, err := x.db.HLen(x.ctx, x.key("d:"+id)).Result()
	if err != nil {
		x.Fatal(err)
	}
	return n
}

func testStoreRoundTrip(x *storeTest) {
	if c, s, err := x.store.Load(x.ctx, 7, "none"); c != nil || s != nil || err != nil {
		x.Errorf("missing room: %v, %v, %v", c, s, err)
	}
	if rooms, err := x.store.Live(x.ctx, 7); err != nil || len(rooms) > 0 {
		x.Errorf("live rooms = %q, %v", rooms, err)
	}
	c := &Checkpoint{Applied: "0-0", Sessions: []engine.SessionState{{ID: "s", Grant: room.Grant{Permission: room.ReadOnly}}}}
	seen := x.save("r", c, nil)
	x.want("r", c)
	if c, _ := x.load("r"); c.Snapshot == nil || c.EdgeOf == nil {
		x.Error("nil was not replaced by an empty value")
	}
	nothing := &Checkpoint{Applied: "0-1"}
	for range 2 {
		seen = x.save("r", nothing, seen)
		x.want("r", nothing)
	}
	x.save("r", c, seen)
	x.want("r", c)

	s := newRoomState(x)
	s.join("s2", "client\xff\n", json.RawMessage(`{"name":"<é>"}`))
	s.join("s1", "client\xff\n", nil)
	s.join("s0", "other", json.RawMessage{})
	s.join("s9", "third", nil)
	s.join("s5", "silent", nil)
	s.edges["s9"] = ""
	s.receive("s9", `{"type":"patch","ephemeralPatches":[{"cursor":{"_exists":true,"x":1.50,"<":"\u2028é"}}]}`)
	s.receive("s0", `{"type":"patch","ephemeralPatches":[{"cursor":{"_exists":true}}]}`)
	s.receive("s2", `{"type":"patch","documentPatches":[{"a":{"_exists":true,"b":{"__buf":1,"len":3,"runs":[[1,[5]]]}},"b":{"_exists":true,"n":1e400},"c":{"_exists":false}},{"b":{"_exists":false}}]}`)
	c = s.checkpoint()
	c.Sessions[0].Grant.Permission = room.ReadOnly
	c.Sessions[1].Grant.Metadata = json.RawMessage{}
	if len(c.Sessions) != 5 || c.Sessions[0].ID != "s9" || c.Sessions[0].Presence == nil {
		x.Fatalf("the checkpoint is not what this test needs: %+v", c.Sessions)
	}
	stored := x.save("r", c, nil)
	delete(c.EdgeOf, "s9") // an empty edge is not stored
	x.want("r", c)

	// Only the order changes.
	slices.Reverse(c.Sessions)
	stored = x.save("r", c, stored)
	x.want("r", c)
	c.Sessions = c.Sessions[1:3]
	maps.DeleteFunc(c.EdgeOf, func(id, _ string) bool { return id != c.Sessions[0].ID && id != c.Sessions[1].ID })
	stored = x.save("r", c, stored)
	x.want("r", c)
	c.Sessions, c.EdgeOf = nil, nil
	x.save("r", c, stored)
	x.want("r", c)

	c.Sessions = []engine.SessionState{{ID: "twice"}, {ID: "twice"}}
	if _, err := x.store.Save(x.ctx, x.fence, "r", c, nil); err == nil {
		x.Error("accepted a duplicate session")
	}
}

func testStoreRoomIDs(x *storeTest) {
	ids := []string{"", "r", "r:d", "r:s", "d:r", "s:r", "{p1}", "}{", "a{b}c", "line\nline\r\n", "é😀", "\xff\x00", "*", strings.Repeat("long", 200)}
	for i, id := range ids {
		s := newRoomState(x)
		s.applied = 100 * i
		s.fill(0, i+1, "1")
		x.save(id, s.checkpoint(), nil)
	}
	for i, id := range ids {
		s := newRoomState(x)
		s.applied = 100 * i
		s.fill(0, i+1, "1")
		x.want(id, s.checkpoint())
	}
	rooms, err := x.store.Live(x.ctx, x.fence.Partition)
	if err != nil {
		x.Fatal(err)
	}
	slices.Sort(rooms)
	slices.Sort(ids)
	if !slices.Equal(rooms, ids) {
		x.Errorf("live rooms = %q, want %q", rooms, ids)
	}
	if c, _, err := x.store.Load(x.ctx, 8, "r"); c != nil || err != nil {
		x.Errorf("another partition has the room, too: %v, %v", c, err)
	}
}

func testStoreWritesWhatChanged(x *storeTest) {
	s := newRoomState(x)
	s.fill(0, 100_000, `"some text of the usual length"`)
	for i := range 200 {
		s.join(fmt.Sprintf("session%03d", i), "client"+strconv.Itoa(i), json.RawMessage(`{"name":"somebody"}`))
	}
	const oneSlab = 16 * 130 // from the approximate size of a key in this test
	last := (*Stored)(nil)
	step := func(what string, maxCalls, maxBytes int) {
		x.Helper()
		c := s.checkpoint()
		calls, bytes, largest := x.spy.sent(func() { last = x.save("big", c, last) })
		x.Logf("%s: %d calls, %d bytes, the largest %d", what, calls, bytes, largest)
		if calls > maxCalls || bytes > maxBytes || largest > 300<<10 {
			x.Errorf("%s: %d calls, %d bytes, the largest %d; at most %d and %d expected", what, calls, bytes, largest, maxCalls, maxBytes)
		}
		if n := x.fieldsKept("big"); n != int64(s.Document().Len()+15)/16 {
			x.Errorf("%s: Redis has %d slabs", what, n)
		}
	}
	step("everything", 210, 7000*oneSlab)                  // one call is repeated if Redis does not know the script yet
	step("nothing", 1, 484+format.Newest*len(x.key("v1"))) // a save names a key for each format version
	sweeps := x.timesCalled("hscan")
	s.patch(`{"key77777/Shape":{"x":-1}}`)
	step("a key", 1, oneSlab+1000)
	s.patch(`{"key1/Shape":{"x":-1},"key99999/Shape":{"_exists":false}}`)
	step("two keys", 1, 2*oneSlab+1000)
	s.fill(100_000, 100_001, "1")
	step("a new key", 1, oneSlab+1000)
	s.receive("session007", `{"type":"patch","ephemeralPatches":[{"cursor":{"_exists":true,"x":1}}]}`)
	step("presence", 1, 200*20+1000)
	s.receive("session007", `{"type":"patch","ephemeralPatches":[{"cursor":{"_exists":true,"x":2}}]}`)
	step("presence again", 1, 1000)
	s.leave("session007")
	step("a session leaves", 1, 200*20+1000)
	if n := x.timesCalled("hscan") - sweeps; n > 0 {
		x.Errorf("Redis looked through all slabs %d times", n)
	}

	x.want("big", s.checkpoint())

	// Another process continues from the checkpoint.
	c, stored := x.load("big")
	s.State = engine.RestoreState(c.Snapshot, c.Sessions, room.Limits{})
	last = stored
	s.patch(`{"key50000/Shape":{"x":-1}}`)
	step("a key, after loading", 1, oneSlab+1000)
	x.want("big", s.checkpoint())
}

// timesCalled is how often Redis has run a command.
func (x *storeTest) timesCalled(command string) (n int) {
	x.Helper()
	stats, err := x.db.InfoMap(x.ctx, "commandstats").Result()
	if err != nil {
		x.Fatal(err)
	}
	fmt.Sscanf(stats["Commandstats"]["cmdstat_"+command], "calls=%d,", &n)
	return n
}

func testStoreGrowsAndShrinks(x *storeTest) {
	small, large := newRoomState(x), newRoomState(x)
	small.fill(0, 10, "1")
	large.fill(0, 10_000, `"`+strings.Repeat("long ", 20)+`"`)
	var last *Stored
	for _, s := range []*roomState{small, large, small, large, large, small} {
		s.patch(`{"key3/Shape":{"x":-1}}`)
		last = x.save("r", s.checkpoint(), last)
		x.want("r", s.checkpoint())
	}
	// A single slab that is too large for one call.
	small.patch(`{"key3/Shape":{"y":"` + strings.Repeat("y", 3<<20) + `"}}`)
	small.fill(10, 600, "2")
	_, _, largest := x.spy.sent(func() { last = x.save("r", small.checkpoint(), last) })
	if largest > 300<<10 {
		x.Errorf("a call of %d bytes", largest)
	}
	x.want("r", small.checkpoint())
	if parts := x.fieldsKept("r"); parts < 3<<20/(16<<10) {
		x.Errorf("a value of 3 MiB is in %d fields", parts)
	}
	small.patch(`{"key3/Shape":{"y":1}}`)
	last = x.save("r", small.checkpoint(), last)
	x.want("r", small.checkpoint())

	last = x.save("r", &Checkpoint{Applied: "9-9"}, last)
	x.want("r", &Checkpoint{Applied: "9-9"})

	// Documents whose history detectably differs from the stored one.
	past := func(timestamp int64, keys int, value string) *Checkpoint {
		var state []string
		for i := range keys {
			state = append(state, fmt.Sprintf(`"k%d":{"v":%s}`, i, value))
		}
		s, err := room.ParseSnapshot(fmt.Appendf(nil, `{"timestamp":%d,"state":{%s}}`, timestamp, strings.Join(state, ",")))
		if err != nil {
			x.Fatal(err)
		}
		return &Checkpoint{Applied: "9-9", Snapshot: s}
	}
	for _, c := range []*Checkpoint{past(10, 1000, "1"), past(9, 1000, "2"), past(11, 10, "3")} {
		last = x.save("r", c, last)
		x.want("r", c)
	}
}
