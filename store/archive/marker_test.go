package archive_test

import (
	"context"
	"maps"
	"strings"
	"testing"

	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store/archive"
	"github.com/weftsync/weft/store/archive/archivetest"
)

func TestInitAndOpen(t *testing.T) {
	s := emptySite(t)
	_, err := archive.Open(t.Context(), s.config)
	failsWith(t, err, archive.ErrUnfit, "the site", "check the location", "weft archive init")
	var id string
	for _, want := range []bool{true, false} {
		created, err := archive.Init(t.Context(), s.config)
		succeeds(t, err)
		equals(t, "created", created, want)
		equals(t, "the id is new", s.open().ID() != id, want)
		id = s.ID()
	}
	equals(t, "keys", strings.Join(s.keys(""), " "), "archive")
	for text, says := range map[string]string{`{"id":"a","format":2}`: "later release", `{}`: "not an archive's marker", strings.Repeat(" ", 1<<17): "not an archive's marker"} {
		s.set("archive", []byte(text))
		_, err = archive.Open(t.Context(), s.config)
		failsWith(t, err, archive.ErrUnfit, says)
		_, err = archive.Init(t.Context(), s.config)
		failsWith(t, err, archive.ErrUnfit, says)
	}
}

// heedless ignores one of the two conditions.
type heedless struct {
	*archivetest.Memory
	ofAbsence bool
}

func (b heedless) Put(ctx context.Context, key string, body []byte, was archive.Tag) (archive.Tag, error) {
	if b.ofAbsence == (was == "") {
		_, was, _ = b.Get(ctx, key, 1<<20)
	}
	return b.Memory.Put(ctx, key, body, was)
}

func TestIgnoredConditionsAreRefused(t *testing.T) {
	for condition, ofAbsence := range map[string]bool{"If-None-Match": true, "If-Match": false} {
		s := newSite(t)
		s.config.Backend = heedless{s.memory, ofAbsence}
		_, err := archive.Init(t.Context(), s.config)
		failsWith(t, err, archive.ErrUnfit, condition)
		failsWith(t, s.open().Attach(t.Context(), ""), archive.ErrUnfit, condition)
		failsWith(t, newSite(t).Copy(t.Context(), archive.Config{Backend: heedless{new(archivetest.Memory), ofAbsence}}, nil), archive.ErrUnfit, condition)
	}
}

func TestAttachAndRelease(t *testing.T) {
	s := newSite(t)
	for _, id := range []string{"", "blue", "blue"} {
		succeeds(t, s.Attach(t.Context(), id))
	}
	for _, id := range []string{"", "green"} {
		failsWith(t, s.Attach(t.Context(), id), archive.ErrUnfit, `"blue"`, "--cluster-id", "--release")
	}
	succeeds(t, archive.Release(t.Context(), s.config))
	succeeds(t, s.Attach(t.Context(), "green"))
}

func TestWithoutItsMarkerAnArchiveIsNotEmpty(t *testing.T) {
	for _, marker := range [][]byte{nil, newSite(t).body("archive")} {
		s, ctx := newSite(t), t.Context()
		s.set("archive", marker)
		_, fetch := s.Fetch(ctx, "r", nil)
		_, summaries := s.Summaries(ctx, []string{"r"})
		_, ids := s.IDs(ctx, room.ListOptions{Limit: 10})
		_, memos := s.Memos(ctx)
		update := s.UpdateMemos(ctx, func(m map[string]string) { m["a"] = "b" })
		for _, err := range []error{fetch, summaries, ids, memos, update, s.owner("r", nil).edit("a").try(), s.Verify(ctx, nil)} {
			failsWith(t, err, archive.ErrUnfit)
		}
		equals(t, "puts", s.requests()["put"], 0)
	}
}

func TestUpdateMemos(t *testing.T) {
	s := newSite(t)
	set := func(name, text string) {
		succeeds(t, s.UpdateMemos(t.Context(), func(m map[string]string) { m[name] = text }))
	}
	s.before("put", "memos", func() { set("\xff", "") })
	set("a", "1")
	if got, err := s.Memos(t.Context()); err != nil || !maps.Equal(got, map[string]string{"a": "1", "\xff": ""}) {
		t.Errorf("%q, %v", got, err)
	}
	s.requests()
	set("a", "1")
	s.wantRequests(1, 0, 0)
	succeeds(t, s.UpdateMemos(t.Context(), func(m map[string]string) { clear(m) }))
	if got, err := s.Memos(t.Context()); err != nil || len(got) != 0 {
		t.Errorf("%q, %v", got, err)
	}
	s.set("memos", []byte{})
	_, err := s.Memos(t.Context())
	failsWith(t, err, room.ErrBadSnapshot, "memos")
}
