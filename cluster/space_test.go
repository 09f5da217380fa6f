package cluster

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/storage/filestore"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/files"
	"github.com/weftsync/weft/room/protocol"
	"github.com/weftsync/weft/room/roomhttp"
	"github.com/weftsync/weft/store"
)

// waitsForever makes a test time out if a request waits for space in vain.
func waitsForever(c *Config) { c.spaceTimeout = time.Hour }

// fill sets a limit of 32 MiB above what Redis uses, and fills it to a percentage with the key "other data".
func (s *testBackends) fill(n *Node, percent int64) {
	ctx := s.t.Context()
	limit := s.usedMemory() + 32<<20
	check(s.t, s.redis.SetRange(ctx, "other data", limit*percent/100-s.usedMemory(), "x").Err())
	limit = s.usedMemory() * 100 / percent // the allocator has rounded up
	setMaxMemory(s.t, s.redis.Client, limit)
	poll.Until(s.t, "the limit to be known", func() bool { return n.current.Load().Headroom.Of(ctx, 0).MaxMemory() == limit })
}

// makeScarce fills Redis beyond what backends may use, and returns once the node knows that cooling would not help.
func (s *testBackends) makeScarce(n *Node) {
	s.fill(n, 80)
	poll.Until(s.t, "Redis to be scarce", n.current.Load().Headroom.Of(s.t.Context(), 0).StaysScarce)
}

// callAPI sends a call like "PUT /path body" for a room. It has an idempotency key if it is a POST.
func callAPI(ctx context.Context, t *testing.T, n *Node, id, call string) *httptest.ResponseRecorder {
	service, err := files.New(files.Config{Host: n})
	check(t, err)
	api, err := roomhttp.New(roomhttp.Config{Host: n, Files: service})
	check(t, err)
	method, rest, _ := strings.Cut(call, " ")
	path, body, _ := strings.Cut(rest, " ")
	r := httptest.NewRequestWithContext(ctx, method, "/v1/rooms/"+id+path, strings.NewReader(body))
	if method == http.MethodPost {
		r.Header.Set("Idempotency-Key", path)
	}
	if strings.HasPrefix(body, "{") {
		r.Header.Set("Content-Type", "application/json")
	}
	if body == "stream" {
		r.Header.Set("Accept", "text/event-stream")
	}
	w := httptest.NewRecorder()
	api.ServeHTTP(w, r)
	return w
}

func TestAPIBringsNoRoomIntoAScarceRedis(t *testing.T) {
	const ok, done, missing, refused = http.StatusOK, http.StatusNoContent, http.StatusNotFound, http.StatusServiceUnavailable
	calls := []struct {
		call   string
		status int
	}{
		{"GET ", ok},
		{"PUT ", refused},
		{"GET /document", ok},
		{`PATCH /document {"documentPatches":[{"n/Note":{"x":1}}]}`, refused},
		{"GET /entities", ok},
		{"GET /entities/n", ok},
		{"DELETE /entities/n", refused},
		{"GET /export", ok},
		{"GET /changes?since=0", refused},
		{"GET /changes?since=0 stream", refused},
		{"GET /presence", refused},
		{`PUT /presence/c {"ephemeralPatches":[]}`, refused},
		{"DELETE /presence/c", missing},
		{"POST /events {}", done},
		{"GET /sessions", ok},
		{`PATCH /sessions/s {"permissions":"readonly"}`, missing},
		{"DELETE /sessions/s", missing},
		{"GET /bans", ok},
		{"GET /subjects", ok},
		{"GET /history", ok},
		{`POST /versions {"name":"v"}`, http.StatusCreated},
		{"GET /versions", ok},
		{`POST /restore {"at":"NOW"}`, refused},
		{`POST /revert {"from":"NOW","subject":"u"}`, refused},
		{"PUT /files/f text", http.StatusCreated},
		{"GET /files", ok},
		{"POST /prune-files", ok},
	}
	s := newTestBackends(t)
	n := s.node("a", idlesQuickly, waitsForever)
	var ids []string
	for i := range calls {
		ids = append(ids, fmt.Sprint("r", i))
		_, err := n.Create(t.Context(), ids[i], bulkRoom(t, 100))
		check(t, errors.Join(err, n.Ban(t.Context(), ids[i], "troll", time.Hour, "")))
	}
	s.awaitCold(ids...)
	s.makeScarce(n)
	for i, c := range calls {
		ctx, cancel := context.WithTimeout(t.Context(), poll.Timeout) // a stream has no end
		w := callAPI(ctx, t, n, ids[i], strings.Replace(c.call, "NOW", time.Now().UTC().Format(time.RFC3339Nano), 1))
		if ctx.Err() != nil {
			t.Errorf("%s has waited for space that cooling cannot free", c.call)
		}
		cancel()
		if w.Code != c.status || w.Code == refused && w.Header().Get("Retry-After") == "" {
			t.Errorf("%s: %d %v %.300s", c.call, w.Code, w.Header(), w.Body)
		}
		if n.stats.archive.Fetched.Swap(0) > 0 {
			t.Errorf("%s has brought its room into Redis", c.call)
		}
	}
	visit(t, n, ids[0], "client").drawn("k/N")
	if w := callAPI(t.Context(), t, n, ids[0], "GET /presence"); w.Code != ok {
		t.Errorf("a room that is in Redis: %d %s", w.Code, w.Body)
	}
}

func TestRoomThatOnlyABackendHasJoinedGoesCold(t *testing.T) {
	s := newTestBackends(t)
	n := s.node("a", idlesQuickly)
	visitor, err := n.Connect(t.Context(), "r", room.ConnectOptions{ID: driver.NewHiddenSessionID(), Socket: deafSocket{}, Client: "backend"})
	check(t, err)
	_, err = n.Create(t.Context(), "r", bulkRoom(t, 100))
	check(t, err)
	visitor.Leave()
	s.awaitCold("r")
}

type deafSocket struct{}

func (deafSocket) Send(protocol.Frame)  {}
func (deafSocket) Close(protocol.Close) {}

// countedStorage is an application's storage that counts its loads.
type countedStorage struct {
	room.Storage
	loads atomic.Int64
}

func (c *countedStorage) Load(ctx context.Context, id string) (*room.Snapshot, error) {
	c.loads.Add(1)
	return c.Storage.Load(ctx, id)
}

type sizedStorage struct {
	*countedStorage
	size int64
}

func (s sizedStorage) StoredSize(string) int64 { return s.size }

func TestRefusalForSpaceLoadsNothingFromAnAppsStorage(t *testing.T) {
	for size, want := range map[int64]error{0: driver.ErrRedisShort, 100: driver.ErrRedisShort, 1 << 30: room.ErrNoSpace} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			s, storage := newTestBackends(t), &countedStorage{Storage: new(store.Memory)}
			check(t, storage.Save(t.Context(), "r", bulkRoom(t, 100)))
			n := s.node("a", idlesQuickly, waitsForever, func(c *Config) {
				if c.Storage = storage; size > 0 {
					c.Storage = sizedStorage{storage, size}
				}
			})
			s.makeScarce(n)
			_, err := n.Write(t.Context(), "r", room.Write{Patches: []byte(`[{"n/Note":{"x":1}}]`)})
			if !errors.Is(err, want) || storage.loads.Load() > 0 {
				t.Errorf("got %v after %d loads", err, storage.loads.Load())
			}
		})
	}
}

func TestRoomWithOnlyFilesIsErasedInAFullRedis(t *testing.T) {
	s := newTestBackends(t)
	n := s.node("a", idlesQuickly)
	ctx, cancel := context.WithTimeout(t.Context(), poll.Timeout)
	defer cancel()
	_, _, err := n.files().Room("r", 0).Put(ctx, filestore.Upload{ID: "f", Size: 4, Body: strings.NewReader("text")})
	check(t, err)
	setMaxMemory(t, s.redis.Client, 1)
	defer setMaxMemory(t, s.redis.Client, 0)
	poll.Until(t, "Redis to be full", func() bool { return n.current.Load().Headroom.Of(ctx, 0).Full() })
	check(t, n.Erase(ctx, "r", time.Hour, room.Guard{}))
	if has, err := n.files().Has(ctx, "r"); has || err != nil {
		t.Errorf("it has files: %t, %v", has, err)
	}
}

func TestLargeRequestMakesOtherNodesRoomsGoCold(t *testing.T) {
	s, ctx := newTestBackends(t), t.Context()
	a := s.node("a", idlesQuickly)
	b := s.node("b", idlesQuickly, func(c *Config) { c.Join = []string{a.current.Load().gossip.Address().String()} })
	_, err := a.SetNodeState(ctx, "a", driver.NodeDrained)
	check(t, err)
	poll.Until(t, "b to own all partitions", func() bool { return b.current.Load().ownership.Partitions() == replog.Partitions })
	const rooms, roomBytes = 16, 512 << 10
	for i := range rooms {
		w := visit(t, b, fmt.Sprint("room", i), "w")
		_, err := b.Restore(ctx, fmt.Sprint("room", i), room.Restore{Document: bulkRoom(t, roomBytes)})
		check(t, err)
		w.session.Leave()
	}
	poll.Until(t, "the rooms to leave memory", func() bool { return b.Stats().Rooms == 0 })
	used := s.usedMemory()
	limit := 3 * used // not short
	setMaxMemory(t, s.redis.Client, limit)
	poll.Until(t, "the limit to be known", func() bool { return a.current.Load().Headroom.Of(ctx, 0).MaxMemory() == limit })
	free := limit*3/4 - used
	_, err = a.Create(ctx, "large", bulkRoom(t, int(free+rooms/4*roomBytes)/2)) // which Redis holds twice
	check(t, err)
}

func TestBansInManyColdRoomsDoNotFillRedis(t *testing.T) {
	s, ctx := newTestBackends(t), t.Context()
	n := s.node("a", idlesQuickly, func(c *Config) { c.recentFor = always(time.Second) })
	const rooms, roomBytes = 48, 256 << 10
	document := bulkRoom(t, roomBytes)
	for i := range rooms {
		check(t, s.direct.Save(ctx, fmt.Sprint("r", i), document))
	}
	s.fill(n, 76) // less than half of the rooms fit
	server := n.current.Load().Headroom.Of(ctx, 0)

	var bans errgroup.Group
	for i := range rooms {
		bans.Go(func() error { return n.Ban(ctx, fmt.Sprint("r", i), "troll", time.Hour, "") })
	}
	check(t, bans.Wait())
	if used := s.usedMemory(); server.Full() || used > server.MaxMemory()*7/8 {
		t.Errorf("Redis uses %d of %d bytes", used, server.MaxMemory())
	}
}
