// Package hosttest is the conformance suite for [room.Host] implementations.
package hosttest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
)

// Run runs the suite. start returns hosts that serve the same rooms, so a change made through one
// is visible through the others. A single-process implementation returns one host. The hosts must
// use app's callbacks.
func Run(t *testing.T, start func(t *testing.T, app *App) []room.Host) {
	app := &App{}
	hosts := start(t, app)
	tests := []struct {
		name string
		test func(*fixture)
	}{
		{"a room that is not there", testMissing},
		{"writing", testWrite},
		{"writing what cannot be", testBadWrites},
		{"writing again", testKeyedWrites},
		{"a large document", testLarge},
		{"creating", testCreate},
		{"creating without timestamps", testCreateWithoutTimestamps},
		{"creating while somebody waits", testCreateIsBroadcast},
		{"restoring", testRestore},
		{"deleting", testDelete},
		{"a deleted room that is made anew", testDeletedAndRecreated},
		{"creating and deleting with a guard", testGuards},
		{"banning", testBan},
		{"banning a subject", testSubjectBan},
		{"a grant to a subject", testSubjectGrant},
		{"sessions", testSessions},
		{"every member of a session", testSessionMembers},
		{"every member of a room", testRoomMembers},
		{"deleted rooms in the list", testListDeleted},
		{"zero and negative arguments", testZeroArguments},
		{"sessions that nobody sees", testHidden},
		{"moving cursors", testMovingCursors},
		{"an onlooker", testObserver},
		{"listing", testList},
		{"a filter", testFilter},
		{"callbacks", testCallbacks},
		{"callbacks for creating and deleting", testCreateAndDeleteCallbacks},
		{"events of the application", testSay},
		{"erasing", testErase},
	}
	for n, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
			defer cancel()
			test.test(&fixture{T: t, ctx: ctx, hosts: hosts, app: app, room: fmt.Sprintf("host test %02d", n)})
		})
	}
}

// fixture is the state of one test.
type fixture struct {
	*testing.T
	ctx       context.Context
	hosts     []room.Host
	app       *App
	hostCalls int
	edits     int
	room      string
}

// host returns the next host, round-robin.
func (x *fixture) host() room.Host {
	x.hostCalls++
	return x.hosts[x.hostCalls%len(x.hosts)]
}

func (x *fixture) must(err error) {
	x.Helper()
	if err != nil {
		x.Fatal(err)
	}
}

func (x *fixture) fails(err, want error) {
	x.Helper()
	if !errors.Is(err, want) {
		x.Errorf("%v, not %v", err, want)
	}
}

func (x *fixture) write(patches string) int64 {
	x.Helper()
	n, err := x.host().Write(x.ctx, x.room, room.Write{Patches: json.RawMessage(patches)})
	x.must(err)
	return n
}

func (x *fixture) create(snapshot string) {
	x.Helper()
	var s *room.Snapshot
	if snapshot != "" {
		var err error
		s, err = room.ParseSnapshot([]byte(snapshot))
		x.must(err)
	}
	_, err := x.host().Create(x.ctx, x.room, s)
	x.must(err)
}

// state is the document's state.
func (x *fixture) state(keys ...string) string {
	x.Helper()
	s, err := x.host().Document(x.ctx, x.room, keys...)
	x.must(err)
	var parts struct{ State json.RawMessage }
	x.must(json.Unmarshal([]byte(text(x, s)), &parts))
	return string(parts.State)
}

func text(x *fixture, s *room.Snapshot) string {
	b, err := s.MarshalJSON()
	x.must(err)
	return string(b)
}

func (x *fixture) is(got, want string) {
	x.Helper()
	if got != want {
		x.Errorf("%.300s\nnot %.300s", got, want)
	}
}

// client is a session's socket.
type client struct {
	mu      sync.Mutex
	frames  []string
	closed  *wire.Close
	changed chan struct{}
}

func (c *client) Send(f wire.Frame) {
	c.note(func() { c.frames = append(c.frames, string(f.Text())) })
}
func (c *client) Close(why wire.Close) {
	c.note(func() { c.closed = &why })
}

func (c *client) note(what func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	what()
	close(c.changed)
	c.changed = make(chan struct{})
}

// await waits until what the client has received satisfies a condition.
func (c *client) await(x *fixture, what string, is func(frames []string, closed *wire.Close) bool) {
	x.Helper()
	for {
		c.mu.Lock()
		ok, news, frames := is(c.frames, c.closed), c.changed, len(c.frames)
		c.mu.Unlock()
		if ok {
			return
		}
		select {
		case <-news:
		case <-x.ctx.Done():
			x.Fatalf("no %s; there were %d frames", what, frames)
		}
	}
}

func (c *client) awaitFrame(x *fixture, part string) {
	x.Helper()
	c.await(x, part, func(frames []string, _ *wire.Close) bool {
		for _, f := range frames {
			if strings.Contains(f, part) {
				return true
			}
		}
		return false
	})
}

func (c *client) awaitClose(x *fixture, want wire.Close) {
	x.Helper()
	c.await(x, "close", func(_ []string, closed *wire.Close) bool { return closed != nil })
	if *c.closed != want {
		x.Errorf("closed with %v, not %v", *c.closed, want)
	}
}

func (x *fixture) connect(name string, p room.Permission) (*client, room.Session) {
	x.Helper()
	c := &client{changed: make(chan struct{})}
	s, err := x.host().Connect(x.ctx, x.room, room.ConnectOptions{Socket: c, Client: name, Grant: room.Grant{Permission: p}})
	x.must(err)
	return c, s
}
