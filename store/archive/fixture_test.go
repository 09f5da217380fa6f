package archive_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
	"github.com/weftsync/weft/store/archive"
	"github.com/weftsync/weft/store/archive/archivetest"
)

var errInjected, errNotOwner = errors.New("injected"), errors.New("another node owns the room")

// site is an archive in memory whose requests are counted.
type site struct {
	*archive.Archive
	t      testing.TB
	memory *archivetest.Memory
	config archive.Config

	mu     sync.Mutex
	counts map[string]int
	around func(op, key string, call func() error) error
}

// emptySite has no marker.
func emptySite(t testing.TB) *site {
	s := &site{t: t, memory: new(archivetest.Memory), counts: map[string]int{}}
	s.config = archive.Config{Location: "the site", Backend: archivetest.Intercepted{Backend: s.memory,
		Around: func(_ context.Context, op, key string, call func() error) error {
			s.mu.Lock()
			s.counts[op]++
			around := s.around
			s.mu.Unlock()
			if around != nil {
				return around(op, key, call)
			}
			return call()
		}}}
	return s
}

func newSite(t testing.TB) *site {
	s := emptySite(t)
	_, err := archive.Init(t.Context(), s.config)
	succeeds(t, err)
	s.open().requests()
	return s
}

func (s *site) open() *site {
	s.t.Helper()
	a, err := archive.Open(s.t.Context(), s.config)
	succeeds(s.t, err)
	s.Archive = a
	return s
}

func (s *site) intercept(around func(op, key string, call func() error) error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.around = around
}

// once replaces the next request with the given operation and key prefix.
func (s *site) once(op, prefix string, instead func(call func() error) error) {
	var first sync.Mutex
	s.t.Cleanup(func() {
		if first.TryLock() {
			s.t.Errorf("there was no %s of %s", op, prefix)
		}
	})
	s.intercept(func(o, key string, call func() error) error {
		if o == op && strings.HasPrefix(key, prefix) && first.TryLock() {
			return instead(call)
		}
		return call()
	})
}

// before runs do just before the next such request.
func (s *site) before(op, prefix string, do func()) {
	s.once(op, prefix, func(call func() error) error { do(); return call() })
}

// requests returns the counts since its last call.
func (s *site) requests() map[string]int {
	s.mu.Lock()
	defer s.mu.Unlock()
	defer clear(s.counts)
	return maps.Clone(s.counts)
}

func (s *site) wantRequests(get, put, list int) {
	s.t.Helper()
	if got := s.requests(); got["get"] != get || got["put"] != put || got["list"] != list || got["delete"] != 0 {
		s.t.Errorf("requests: %v; want get:%d list:%d put:%d", got, get, list, put)
	}
}

func (s *site) keys(prefix string) []string {
	keys, _ := s.memory.List(s.t.Context(), prefix, "", 1<<20)
	return keys
}

func (s *site) body(key string) []byte {
	body, _, _ := s.memory.Get(s.t.Context(), key, 1<<30)
	return body
}

// set replaces an object behind the archive's back. A nil body deletes it.
func (s *site) set(key string, body []byte) {
	if s.memory.Delete(s.t.Context(), key); body != nil {
		s.memory.Put(s.t.Context(), key, body, "")
	}
}

func (s *site) bytes() (n int) {
	for _, key := range s.keys("") {
		n += len(s.body(key))
	}
	return n
}

// mentions reports whether any object has the text.
func (s *site) mentions(text string) bool {
	return slices.ContainsFunc(s.keys(""), func(key string) bool {
		content, _ := archive.Expand(s.body(key))
		return bytes.Contains(content, []byte(text))
	})
}

func (s *site) head(id string) *archive.Head {
	s.t.Helper()
	h, err := s.Head(s.t.Context(), id)
	succeeds(s.t, err)
	return h
}

func (s *site) kinds(id string) string {
	s.t.Helper()
	changes, err := s.History(s.t.Context(), id)
	succeeds(s.t, err)
	var kinds []string
	for _, c := range changes {
		kinds = append(kinds, string(c.Kind))
	}
	return strings.Join(kinds, " ")
}

// holds checks that the room reads back byte for byte.
func (s *site) holds(id string, want *room.Snapshot) {
	s.t.Helper()
	got, err := s.Load(s.t.Context(), id)
	if err != nil || got == nil {
		s.t.Fatalf("load: %v, %v", got, err)
	}
	g, _ := got.MarshalJSON()
	w, _ := want.MarshalJSON()
	if !bytes.Equal(g, w) || !bytes.Equal(got.Extras(), want.Extras()) {
		s.t.Fatalf("the archive has\n%.600s %s\nand not\n%.600s %s", g, got.Extras(), w, want.Extras())
	}
}

func (s *site) sound() {
	s.t.Helper()
	succeeds(s.t, s.Verify(s.t.Context(), nil))
}

// owner runs a room and writes it.
type owner struct {
	site    *site
	id      string
	state   *engine.State
	writer  *archive.Writer
	changes []room.Change
	now     int64
	entry   int
	deposed bool
}

func (s *site) owner(id string, from *room.Snapshot) *owner {
	o := &owner{site: s, id: id, state: engine.NewState(from, room.Limits{}), writer: s.Writer(id), now: room.Clock(time.Now())}
	o.state.KeepChanges()
	return o
}

// successor takes the room over as it is.
func (o *owner) successor() *owner {
	next := o.site.owner(o.id, o.snapshot())
	next.changes, next.now, next.entry = slices.Clone(o.changes), o.now, o.entry
	return next
}

func (o *owner) ask(r *engine.Request) *owner {
	o.site.t.Helper()
	o.now, o.entry = o.now+4500, o.entry+1
	for _, e := range o.state.Apply(engine.Event{Kind: engine.Asked, Request: r, Now: o.now}) {
		if e.Answer != nil && e.Answer.Refused != "" {
			o.site.t.Fatalf("%s was refused: %s", r.Kind, e.Answer.Refused)
		}
	}
	o.changes = append(o.changes, o.state.Changes()...)
	return o
}

func (o *owner) patch(format string, args ...any) *owner {
	o.site.t.Helper()
	r, err := engine.NewWrite(engine.Write{Patches: fmt.Appendf(nil, "["+format+"]", args...), Client: "pen"}, protocol.Limits{})
	succeeds(o.site.t, err)
	if s := o.snapshot(); s.Timestamp() == 0 && s.Record() == nil || s.Deleted() {
		o.ask(&engine.Request{Kind: engine.AskCreate})
	}
	r.Subject = "ada"
	return o.ask(r)
}

func (o *owner) edit(text string) *owner {
	return o.patch(`{"%d/note":{"_exists":true,"text":%q}}`, o.entry%8, text)
}

// large makes a change that fills a segment, and leaves the document small.
func (o *owner) large() *owner {
	return o.patch(`{"big/note":{"_exists":true,"text":%q}},{"big/note":{"text":""}}`, strings.Repeat("x", 256<<10))
}

func (o *owner) erase() *owner {
	r := engine.NewDelete(time.Minute)
	r.Kind = engine.AskErase
	return o.ask(r)
}

func (o *owner) snapshot() *room.Snapshot { return o.state.Document().Snapshot() }

func (o *owner) update() archive.Update {
	return archive.Update{
		Snapshot: o.snapshot(), Place: archive.Place{Born: "born", Position: fmt.Sprint(o.entry, "-0")},
		Changes: func(context.Context, int64) ([]room.Change, error) { return o.changes, nil },
		Confirm: func(context.Context) error {
			if o.deposed {
				return errNotOwner
			}
			return nil
		},
	}
}

func (o *owner) try() error { return o.writer.Write(o.site.t.Context(), o.update()) }

func (o *owner) write() *owner {
	o.site.t.Helper()
	succeeds(o.site.t, o.try())
	o.changes = nil
	return o
}

func (o *owner) tryFinal() error {
	u := o.update()
	u.Final = true
	return o.writer.Write(o.site.t.Context(), u)
}

func (o *owner) final() *owner {
	o.site.t.Helper()
	succeeds(o.site.t, o.tryFinal())
	o.changes = nil
	return o
}

func (o *owner) archived() {
	o.site.t.Helper()
	o.site.holds(o.id, o.snapshot())
}

func succeeds(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func failsWith(t testing.TB, err, want error, mentions ...string) {
	t.Helper()
	if !errors.Is(err, want) || slices.ContainsFunc(mentions, func(text string) bool { return !strings.Contains(err.Error(), text) }) {
		t.Fatalf("the error is %v; want %v with %q", err, want, mentions)
	}
}

func equals[T comparable](t testing.TB, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Fatalf("%s: %v, want %v", what, got, want)
	}
}
