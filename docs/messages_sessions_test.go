package docs_test

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/weftsync/weft"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/wefttest"
)

const pageToken = "any text, also ü"

// session is a room with clients that follow reference/messages.md.
type session struct {
	*testing.T
	server  *wefttest.Server
	room    string
	clients []*client
}

func startForClients(t *testing.T) *wefttest.Server {
	return wefttest.Start(t, weft.Config{
		Authorize: func(_ context.Context, r weft.Request) (weft.Grant, error) {
			if r.Token != pageToken {
				t.Errorf("the token arrives as %q", r.Token)
			}
			return weft.Grant{Permission: weft.ReadWrite}, nil
		},
		Tune: func(s *weft.Settings) {
			s.Rooms.Limits.MaxDocumentBytes = 1 << 20
			s.Sockets.MaxMessageBytes = 1 << 20
		},
	})
}

func newSession(ctx context.Context, t *testing.T, server *wefttest.Server, id string) *session {
	s := &session{T: t, server: server, room: id}
	for i := range 3 {
		c := newClient(server.URL, id, fmt.Sprint("client-", i), pageToken)
		s.must(c.connect(ctx))
		t.Cleanup(func() { _ = c.socket.CloseNow() })
		s.clients = append(s.clients, c)
	}
	return s
}

func (s *session) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *session) cut(ctx context.Context, c *client) {
	_ = c.socket.CloseNow()
	s.must(c.connect(ctx))
}

// settle waits until all edits have arrived everywhere, checks each copy, and returns the room's components as JSON.
func (s *session) settle(ctx context.Context) string {
	s.Helper()
	for _, c := range s.clients {
		for !c.live || len(c.edits) > 0 {
			s.must(c.receive(ctx))
		}
	}
	doc, err := s.server.Rooms().Document(ctx, s.room)
	s.must(err)
	text, err := doc.MarshalJSON()
	s.must(err)
	var stored struct{ State patch }
	s.must(json.Unmarshal(text, &stored))
	want := s.liveText(stored.State)
	for i, c := range s.clients {
		for c.timestamp < doc.Timestamp() {
			s.must(c.receive(ctx))
		}
		if got := s.liveText(c.copy); got != want {
			s.Fatalf("client %d has\n%.2000s\nand the room\n%.2000s", i, got, want)
		}
	}
	return want
}

func (s *session) liveText(components patch) string {
	live := patch{}
	for key, fields := range components {
		if fields["_exists"] == false {
			continue
		}
		live[key] = object{}
		for name, value := range fields {
			if name != "_exists" { // a singleton need not have it
				live[key][name] = value
			}
		}
	}
	text, err := json.Marshal(live)
	s.must(err)
	return string(text)
}

func randomEdit(r *rand.Rand) patch {
	key, field, n := fmt.Sprintf("n%d/note", r.IntN(3)), string(rune('a'+r.IntN(4))), float64(r.IntN(1000))
	switch r.IntN(7) {
	case 0, 1:
		return patch{key: {"_exists": true, field: n}}
	case 2:
		return patch{key: {"_exists": false}}
	case 3:
		length := 1 + r.IntN(5)
		return patch{key: {"points": object{"__buf": 1, "len": length, "runs": []any{[]any{r.IntN(length), []any{n}}}}}}
	case 4:
		return patch{"SINGLETON/settings": {field: n}}
	}
	return patch{key: {field: n}}
}

// play has clients edit, read and lose their sockets with whatever is on its way, while a backend edits too.
func (s *session) play(ctx context.Context, r *rand.Rand) {
	for range 100 {
		c := s.clients[r.IntN(len(s.clients))]
		switch n := r.IntN(20); {
		case n < 6:
			c.edit(ctx, randomEdit(r))
		case n < 8:
			s.cut(ctx, c)
		case n < 9:
			patches, err := json.Marshal([]patch{{fmt.Sprintf("n%d/note", r.IntN(3)): {"_exists": true, "backend": r.IntN(1000)}}})
			s.must(err)
			_, err = s.server.Rooms().Write(ctx, s.room, room.Write{Patches: patches})
			s.must(err)
		default:
			for i := r.IntN(6); i > 0 && (!c.live || len(c.edits) > 0); i-- {
				s.must(c.receive(ctx))
			}
		}
	}
}

func TestAClientFromThePageStaysInSync(t *testing.T) {
	first, second := startForClients(t), startForClients(t)
	for range 60 {
		seed := rand.Uint64()
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			r, s := rand.New(rand.NewPCG(seed, 0)), newSession(ctx, t, first, fmt.Sprint(seed))
			s.clients[0].edit(ctx, patch{"first/note": {"_exists": true}})
			s.settle(ctx)
			s.play(ctx, r)
			s.settle(ctx)
			backup, err := first.Rooms().Document(ctx, s.room)
			s.must(err)
			s.clients[0].edit(ctx, patch{"lost/note": {"_exists": true}})
			s.play(ctx, r)
			s.settle(ctx)

			// The room goes back to the backup.
			_, err = second.Rooms().Create(ctx, s.room, backup)
			s.must(err)
			s.server = second
			for _, c := range s.clients {
				c.url = strings.Replace(c.url, first.URL, second.URL, 1)
				s.cut(ctx, c)
			}
			s.play(ctx, r)
			if got := s.settle(ctx); !strings.Contains(got, "lost/note") {
				t.Errorf("the resync has not brought the lost note back: %s", got)
			}
		})
	}
}

func TestAClientFromThePageGetsPastBadEdits(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	s := newSession(ctx, t, startForClients(t), "board")
	c, large := s.clients[0], strings.Repeat("x", 700_000)
	for _, p := range []patch{
		{"large/note": {"_exists": true, "text": large}},
		{"full/note": {"_exists": true, "text": large}},
		{"large/note": {"points": object{"__buf": 1, "len": -1}}},
		{"between/note": {"_exists": true}},
		{"huge/note": {"_exists": true, "text": large + large}},
		{"last/note": {"_exists": true}},
	} {
		c.edit(ctx, p)
	}
	if got, want := s.settle(ctx), `{"between/note":{},"large/note":{"text":"`+large+`"},"last/note":{}}`; got != want {
		t.Errorf("the room has %s", strings.ReplaceAll(got, large, "…"))
	}

	s.must(s.server.Rooms().Erase(ctx, s.room, 0, room.Guard{}))
	_, err := s.server.Rooms().Create(ctx, s.room, nil)
	s.must(err)
	for _, c := range s.clients {
		s.cut(ctx, c)
	}
	if got := s.settle(ctx); got != "{}" {
		t.Errorf("after an erasure, the room has %.200s", got)
	}
}
