package revoke

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/authz"
	"github.com/weftsync/weft/room"
)

// fakeMemos is a Memos shared by two nodes.
type fakeMemos struct {
	mu        sync.Mutex
	all       map[string]string
	changes   int
	fail      error
	fullReads int // number of full reads
}

func (s *fakeMemos) Memos(_ context.Context, known string) (map[string]string, string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	version := strconv.Itoa(s.changes)
	if s.fail != nil || version == known {
		return nil, version, s.fail
	}
	s.fullReads++
	return maps.Clone(s.all), version, nil
}

func (s *fakeMemos) SetMemo(_ context.Context, name, text string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.changes++
	if s.all[name] = text; text == "" {
		delete(s.all, name)
	}
	return s.fail
}

func TestRevocationAppliesOnEveryNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		memos := &fakeMemos{all: map[string]string{"something": "else"}}
		here, there := New(memos), New(memos)
		ctx, cancel := context.WithCancel(t.Context())
		var swept atomic.Int64
		var task sync.WaitGroup
		task.Go(func() { there.Run(ctx, slog.New(slog.DiscardHandler), func() { swept.Add(1) }) })
		defer task.Wait()
		defer cancel()
		grant := room.Grant{Permission: room.ReadWrite, Subject: "ada", TokenID: "t1"}
		authorizer := there.Authorizer(authz.AuthorizerFunc(func(context.Context, authz.Info) (room.Grant, error) { return grant, nil }))
		is := func(kind authz.Kind) {
			t.Helper()
			_, err := authorizer.Authorize(t.Context(), authz.Info{ClientID: "c"})
			var denied *authz.Denied
			if errors.As(err, &denied); err == nil != (kind == "") || err != nil && denied.Kind != kind || there.Holds("c", grant) != (err != nil) {
				t.Errorf("%v, want %q", err, kind)
			}
		}
		for name, kind := range map[string]authz.Kind{
			Token + "t1": authz.BadToken, Subject + "ada": authz.Refused, Client + "c": authz.Refused,
			Token + "ada": "", Subject + "c": "", Client + "t1": "", Client: "",
		} {
			if err := here.Set(t.Context(), name, time.Now().Add(time.Hour)); err != nil {
				t.Fatal(err)
			}
			before := swept.Load()
			time.Sleep(2 * pollInterval)
			is(kind)
			if swept.Load() == before {
				t.Error("connected sessions were not checked")
			}
			if err := here.Set(t.Context(), name, time.Time{}); err != nil {
				t.Fatal(err)
			}
			time.Sleep(2 * pollInterval)
			is("")
		}

		if err := here.Set(t.Context(), Client+"c", time.Now().Add(time.Minute)); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * pollInterval)
		memos.mu.Lock()
		memos.fail = errors.New("away")
		memos.mu.Unlock()
		time.Sleep(2 * pollInterval)
		is(authz.Refused)
		if err := here.Set(t.Context(), Client+"c", time.Time{}); err == nil {
			t.Error("no error although the revocation was not shared")
		}
		time.Sleep(time.Minute)
		is("") // it has expired
	})
}

func TestRevocationsAreBounded(t *testing.T) {
	l := New(nil)
	now := time.Now()
	for n := range maxRevocations {
		l.merge(map[string]revocation{fmt.Sprint(Client, n): {Until: now.Add(time.Hour), Set: now}})
	}
	if err := l.Set(t.Context(), Client+"x", time.Now().Add(time.Hour)); !errors.Is(err, ErrTooMany) {
		t.Errorf("one more: %v", err)
	}
	if err := l.Set(t.Context(), Client+"1", time.Time{}); err != nil {
		t.Error(err)
	}
	if err := l.Set(t.Context(), Client+"x", time.Now().Add(time.Hour)); err != nil || !l.Holds("x", room.Grant{}) {
		t.Error(err)
	}
}

func TestRevocationsAreCountedOnlyAtTheLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := New(nil)
		set := func(n int) error { return l.Set(t.Context(), fmt.Sprint(Client, n), time.Now().Add(time.Hour)) }
		for n := range maxRevocations {
			if n == maxRevocations/2 {
				time.Sleep(2 * time.Hour)
			}
			if err := set(n); err != nil {
				t.Fatal(err)
			}
		}
		if len(l.known) != maxRevocations || l.Holds("0", room.Grant{}) {
			t.Errorf("below the limit, %d records are left", len(l.known))
		}
		if err := set(maxRevocations); err != nil || len(l.known) != maxRevocations/2+1 {
			t.Errorf("at the limit, %d records are left: %v", len(l.known), err)
		}
	})
}

// In a bulk revocation, the cost of each does not grow with their number.
func TestRevocationsAvoidFullRereads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		memos := &fakeMemos{all: map[string]string{}}
		here, there := New(memos), New(memos)
		for n := range 100 {
			for _, l := range []*List{here, there} {
				if err := l.Set(t.Context(), fmt.Sprint(Client, n), time.Now().Add(time.Hour)); err != nil {
					t.Fatal(err)
				}
			}
			time.Sleep(pollInterval / 20)
		}
		if memos.fullReads > 12 {
			t.Errorf("two nodes did %d full reads in five seconds", memos.fullReads)
		}
	})
}

// A killed Redis restarts without its last second of writes, including any revocations.
func TestLostMemosAreRewritten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		memos := &fakeMemos{all: map[string]string{}}
		here, there := New(memos), New(memos)
		ctx, cancel := context.WithCancel(t.Context())
		var tasks sync.WaitGroup
		for _, l := range []*List{here, there} {
			tasks.Go(func() { l.Run(ctx, slog.New(slog.DiscardHandler), func() {}) })
		}
		defer tasks.Wait()
		defer cancel()
		set := func(l *List, client string, until time.Time) {
			t.Helper()
			if err := l.Set(t.Context(), Client+client, until); err != nil {
				t.Fatal(err)
			}
		}
		hour := time.Now().Add(time.Hour)
		set(here, "given back", hour)
		set(here, "longer", hour)
		time.Sleep(2 * pollInterval)
		memos.mu.Lock()
		before := maps.Clone(memos.all)
		memos.mu.Unlock()
		set(here, "revoked", hour)
		set(there, "given back", time.Time{})
		set(there, "longer", hour.Add(time.Hour))

		memos.mu.Lock()
		memos.all, memos.changes = before, memos.changes+100
		memos.mu.Unlock()
		set(there, "next", hour)
		time.Sleep(3 * pollInterval)
		want := map[string]time.Time{Client + "longer": hour.Add(time.Hour), Client + "revoked": hour, Client + "next": hour}
		for name, l := range map[string]*List{"here": here, "there": there, "a new node": New(memos)} {
			if all, err := l.All(t.Context()); err != nil || !maps.EqualFunc(all, want, time.Time.Equal) {
				t.Errorf("%s: %v %v, want %v", name, all, err, want)
			}
		}
		time.Sleep(3 * time.Hour)
		set(there, "last", time.Now().Add(time.Minute)) // triggers removal of expired records
		time.Sleep(2 * pollInterval)
		memos.mu.Lock()
		defer memos.mu.Unlock()
		if len(memos.all) != 1 {
			t.Errorf("never expired: %v", memos.all)
		}
	})
}

// memosWithClock is a Memos with a shared clock.
type memosWithClock struct {
	fakeMemos
	ahead time.Duration
}

func (c *memosWithClock) Now() time.Time { return time.Now().Add(c.ahead) }

// A node with a slow clock still revokes for the requested duration.
func TestRevocationsSurviveClockSkew(t *testing.T) {
	memos := &memosWithClock{fakeMemos: fakeMemos{all: map[string]string{}}, ahead: time.Hour}
	slow, other := New(memos), New(memos)
	if err := slow.Set(t.Context(), Client+"a", time.Now().Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	if _, err := other.All(t.Context()); err != nil || !slow.Holds("a", room.Grant{}) || !other.Holds("a", room.Grant{}) {
		t.Errorf("the revocation is not in effect: %v", err)
	}
	memos.ahead += 61 * time.Second
	if slow.Holds("a", room.Grant{}) || other.Holds("a", room.Grant{}) {
		t.Error("the revocation lasted more than a minute")
	}
}
