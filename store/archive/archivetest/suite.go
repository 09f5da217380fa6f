// Package archivetest has the tests that every [archive.Backend] must pass, and backends for other tests.
package archivetest

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/weftsync/weft/store/archive"
)

// Run tests a backend. It calls open in each subtest, which must return a backend without any objects.
func Run(t *testing.T, open func(t *testing.T) archive.Backend) {
	for _, test := range []struct {
		name string
		run  func(suite)
	}{
		{"Contents", suite.contents},
		{"Conditions", suite.conditions},
		{"Tags", suite.tags},
		{"Races", suite.races},
		{"WholeReads", suite.atomicReads},
		{"Order", suite.order},
		{"Paging", suite.paging},
		{"LongKeys", suite.longKeys},
		{"SizeLimit", suite.sizeLimit},
		{"Cancellation", suite.cancellation},
		{"Archive", suite.storesAnArchive},
		{"Files", suite.storesFiles},
	} {
		t.Run(test.name, func(t *testing.T) { test.run(suite{t, open(t)}) })
	}
}

type suite struct {
	*testing.T
	b archive.Backend
}

func (s suite) put(key, body string, was archive.Tag) archive.Tag {
	s.Helper()
	tag, err := s.b.Put(s.Context(), key, []byte(body), was)
	if err != nil || tag == "" {
		s.Fatalf("Put(%q) with the tag %q returned the tag %q and the error %v", key, was, tag, err)
	}
	return tag
}

func (s suite) tags() {
	b, ok := s.b.(interface {
		Tag(ctx context.Context, key string) (archive.Tag, error)
	})
	if !ok {
		s.Skip("the method Tag is optional")
	}
	if got, err := b.Tag(s.Context(), "key"); err == nil && got != "" {
		s.Errorf("a missing object has the tag %q", got)
	}
	var want archive.Tag
	for _, body := range []string{"first", "second"} {
		want = s.put("key", body, want)
		if got, err := b.Tag(s.Context(), "key"); err != nil || got != want {
			s.Errorf("Tag returned %q and the error %v, want %q", got, err, want)
		}
	}
}

func (s suite) wantConflict(key string, was archive.Tag, why string) {
	s.Helper()
	if _, err := s.b.Put(s.Context(), key, []byte("refused"), was); !errors.Is(err, archive.ErrConflict) {
		s.Fatalf("Put(%q) %s returned %v, want ErrConflict", key, why, err)
	}
}

func (s suite) wantObject(key, body string, tag archive.Tag) {
	s.Helper()
	got, gotTag, err := s.b.Get(s.Context(), key, math.MaxInt64)
	if err != nil || string(got) != body || gotTag != tag {
		s.Fatalf("Get(%q) returned %.40q, the tag %q and the error %v, want %.40q and %q", key, got, gotTag, err, body, tag)
	}
}

func (s suite) wantMissing(key string) {
	s.Helper()
	if _, _, err := s.b.Get(s.Context(), key, math.MaxInt64); !errors.Is(err, archive.ErrNotFound) {
		s.Fatalf("Get(%q) returned %v, want ErrNotFound", key, err)
	}
}

func (s suite) remove(key string) {
	s.Helper()
	if err := s.b.Delete(s.Context(), key); err != nil {
		s.Fatalf("Delete(%q): %v", key, err)
	}
}

// wantListing compares one listing with what it must be if all, which is sorted, are the backend's keys.
func (s suite) wantListing(all []string, prefix, after string, limit int) {
	s.Helper()
	var want []string
	for _, key := range all {
		if strings.HasPrefix(key, prefix) && key > after && len(want) < limit {
			want = append(want, key)
		}
	}
	if got, err := s.b.List(s.Context(), prefix, after, limit); err != nil || !slices.Equal(got, want) {
		s.Fatalf("List(%q, %q, %d) returned the error %v and %d keys %q, want %d keys %q",
			prefix, after, limit, err, len(got), got[:min(len(got), 20)], len(want), want[:min(len(want), 20)])
	}
}

func (s suite) contents() {
	s.wantListing(nil, "", "", 10)
	large := make([]byte, 3<<20)
	_, _ = rand.Read(large) // never fails
	for key, body := range map[string]string{"empty": "", "a/b/binary": "\x00\xff\r\n", "a/large": string(large)} {
		s.wantMissing(key)
		s.remove(key)
		s.wantObject(key, body, s.put(key, body, ""))
		s.remove(key)
		s.wantMissing(key)
	}
	s.wantListing(nil, "", "", 10)
}

func (s suite) conditions() {
	const key = "heads/a.h"
	first := s.put(key, "one", "")
	s.wantConflict(key, "", "without a tag on an existing object")
	other := s.put("heads/b.h", "other", "")
	s.wantConflict(key, other, "with another object's tag")
	s.wantConflict("heads/b.h", "", "without a tag on another existing object")
	s.wantObject(key, "one", first)
	second := s.put(key, "two", first)
	if second == first {
		s.Fatalf("two contents have the tag %q", first)
	}
	s.wantConflict(key, first, "with an earlier tag")
	s.wantObject(key, "two", second)
	s.remove(key)
	s.wantConflict(key, second, "with the tag of a deleted object")
	s.wantMissing(key)
	third := s.put(key, "new", "")
	s.wantConflict(key, first, "with a tag from before a delete")
	s.wantObject(key, "new", third)
}

// races has 8 writers create an object, then replace it.
func (s suite) races() {
	var was archive.Tag
	for round := range 6 {
		key := fmt.Sprintf("race/%d/object", round/3)
		if round%3 == 0 {
			was = ""
		}
		var (
			tags    [8]archive.Tag
			errs    [8]error
			writers sync.WaitGroup
		)
		start := make(chan struct{})
		for n := range tags {
			writers.Go(func() {
				<-start
				tags[n], errs[n] = s.b.Put(s.Context(), key, fmt.Append(nil, round, n), was)
			})
		}
		close(start)
		writers.Wait()
		winner := slices.Index(errs[:], nil)
		for n, err := range errs {
			if n != winner && !errors.Is(err, archive.ErrConflict) || winner < 0 {
				s.Fatalf("round %d: want one success and otherwise ErrConflict, got %v", round, errs)
			}
		}
		was = tags[winner]
		s.wantObject(key, fmt.Sprint(round, winner), was)
	}
}

// atomicReads reads an object while it is replaced.
func (s suite) atomicReads() {
	const key, size = "object", 64 << 10
	tag := s.put(key, strings.Repeat("a", size), "")
	bodies := map[archive.Tag]byte{tag: 'a'}
	seen := map[archive.Tag]byte{}
	for letter := byte('b'); letter <= 'k'; letter++ {
		var reader errgroup.Group
		reader.Go(func() error {
			body, tag, err := s.b.Get(s.Context(), key, size)
			if err != nil {
				return err
			}
			if len(body) != size || bytes.Count(body, body[:1]) != size {
				return errors.New("the body is not one that was written")
			}
			seen[tag] = body[0]
			return nil
		})
		next, err := s.b.Put(s.Context(), key, bytes.Repeat([]byte{letter}, size), tag)
		if err := errors.Join(err, reader.Wait()); err != nil {
			s.Fatal(err)
		}
		tag, bodies[next] = next, letter
		for tag, letter := range seen {
			if bodies[tag] != letter {
				s.Fatalf("Get returned the body %q with the tag of %q", letter, bodies[tag])
			}
		}
	}
}

// order has keys that a walk through folders, or a language's collation, would sort differently.
func (s suite) order() {
	all := []string{"a-b/1", "a.h", "a/1", "a/2.h", "a/2/x", "a0", "a_b", "aab", "b/c/d", "z"}
	for _, key := range slices.Backward(all) {
		s.put(key, key, "")
	}
	for _, prefix := range []string{"", "a", "a/", "a/2", "a_", "a.h", "b/c/", "c/"} {
		for _, after := range append([]string{"", "a", "a/", "a/15", "b/", "zz"}, all...) {
			s.wantListing(all, prefix, after, 2)
		}
		s.wantListing(all, prefix, "", 100)
	}
}

func (s suite) paging() {
	all := []string{"archive", "data/0/0"}
	for n := range 1010 {
		all = append(all, fmt.Sprintf("heads/%04d.h", n))
	}
	all = append(all, "later")
	var writers errgroup.Group
	writers.SetLimit(16)
	for _, key := range all {
		writers.Go(func() error {
			_, err := s.b.Put(s.Context(), key, []byte(key), "")
			return err
		})
	}
	if err := writers.Wait(); err != nil {
		s.Fatal(err)
	}
	s.wantListing(all, "", "", math.MaxInt)
	s.wantListing(all, "heads/", "", 1001)
	s.wantListing(all, "heads/", "heads/0002.h", 1005)
	s.wantListing(all, "heads/", "heads/0999.h", 1000)
	s.wantListing(all, "heads/", "heads/1009.h", 1000)
	s.wantListing(all, "heads/01", "data/", 1000)
	s.wantListing(all, "heads/", "", 0)
}

func (s suite) longKeys() {
	stem := strings.Repeat(strings.Repeat("k", 255)+"/", 3) + strings.Repeat("k", 131)
	all := []string{stem + "1", stem + "2", strings.Repeat("z", 220)}
	for _, key := range all {
		s.wantObject(key, "new"+key, s.put(key, "new"+key, s.put(key, "old", "")))
	}
	s.wantListing(all, "", "", 10)
	s.wantListing(all, stem, all[0], 10)
	s.remove(all[0])
	s.wantListing(all[1:], "", "", 10)
}

func (s suite) sizeLimit() {
	const size = 100_000
	s.put("object", strings.Repeat("x", size), "")
	if body, _, err := s.b.Get(s.Context(), "object", size); err != nil || len(body) != size {
		s.Errorf("Get with the exact size returned %d bytes and the error %v", len(body), err)
	}
	for _, maxBytes := range []int64{0, size - 1} {
		if _, _, err := s.b.Get(s.Context(), "object", maxBytes); !errors.Is(err, archive.ErrTooLarge) {
			s.Errorf("Get of at most %d bytes returned %v, want ErrTooLarge", maxBytes, err)
		}
	}
}

func (s suite) cancellation() {
	tag := s.put("object", "kept", "")
	ctx, cancel := context.WithCancel(s.Context())
	cancel()
	_, _, get := s.b.Get(ctx, "missing", 10)
	_, put := s.b.Put(ctx, "object", []byte("changed"), tag)
	_, list := s.b.List(ctx, "", "", 10)
	for name, err := range map[string]error{"Get": get, "Put": put, "List": list, "Delete": s.b.Delete(ctx, "object")} {
		if !errors.Is(err, context.Canceled) {
			s.Errorf("%s with a canceled context returned %v", name, err)
		}
	}
	s.wantObject("object", "kept", tag)
}

// storesAnArchive does what a node does when it starts.
func (s suite) storesAnArchive() {
	ctx, c := s.Context(), archive.Config{Backend: s.b, Location: "the backend"}
	if _, err := archive.Open(ctx, c); !errors.Is(err, archive.ErrUnfit) {
		s.Fatalf("Open without a marker returned %v, want ErrUnfit", err)
	}
	if created, err := archive.Init(ctx, c); err != nil || !created {
		s.Fatalf("Init returned %v, %v", created, err)
	}
	a, err := archive.Open(ctx, c)
	if err != nil {
		s.Fatal(err)
	}
	if err := a.Attach(ctx, "test"); err != nil {
		s.Fatal(err)
	}
	if r, err := a.Fetch(ctx, strings.Repeat("r", 512), nil); r != nil || err != nil {
		s.Errorf("Fetch of a missing room returned %v, %v", r, err)
	}
}
