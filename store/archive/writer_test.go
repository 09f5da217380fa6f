package archive_test

import (
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store/archive"
	. "github.com/weftsync/weft/store/archive/internal/fixture"
	"github.com/weftsync/weft/store/archive/internal/format"
	"github.com/weftsync/weft/store/storetest"
)

func TestArchiveIsAStorage(t *testing.T) {
	storetest.Run(t, func(t *testing.T) room.Storage { return NewSite(t).Archive })
}

func TestSaveKeepsOneSnapshot(t *testing.T) {
	s := NewSite(t)
	o := s.Owner("r", nil).Edit("a").Write()
	for range 5 {
		Succeeds(t, s.Save(t.Context(), "r", o.Edit("b").Snapshot()))
	}
	Equals(t, "objects", len(s.Keys("data/")), 2)
	o.Edit("c").Write().WantArchived()
	Equals(t, "history", s.Kinds("r"), "edit gap edit")
	s.WantIntact()
}

func TestRequestsOfAWriter(t *testing.T) {
	s := NewSite(t)
	o := s.Owner("r", nil).Write().Final()
	Equals(t, "puts for a room without content", s.Requests()["put"], 0)
	o.Edit("a").Write()
	Equals(t, "requests", fmt.Sprint(s.Requests()), "map[delete:1 get:2 list:1 put:3]") // head and lease record; "first", snapshot and head
	o.Edit("b").Edit("c").Write()
	s.WantRequests(0, 1, 0)
	o.Write()
	s.WantRequests(0, 0, 0)
	o.Successor().Write()
	s.WantRequests(1, 0, 0)
	o.Apply(request.NewBan("mallory", time.Hour, "")).Write()
	s.WantRequests(0, 1, 0)
	o.Final()
	s.WantRequests(3, 3, 0)
	o.Final()
	s.WantRequests(3, 0, 0)
	o.WantArchived()
	s.WantRequests(2, 0, 0)
	if n := len(s.Body(format.HeadKey("r"))); n > 1000 {
		t.Errorf("a final head has %d bytes", n)
	}
}

func board500(t *testing.T) *room.Snapshot {
	f, err := os.Open("testdata/board500.json.gz")
	Succeeds(t, err)
	defer f.Close()
	z, err := gzip.NewReader(f)
	Succeeds(t, err)
	text, err := io.ReadAll(z)
	Succeeds(t, err)
	board, err := room.ParseSnapshot(text)
	Succeeds(t, err)
	return board
}

func TestSizeOfABoard(t *testing.T) {
	s := NewSite(t)
	s.Owner("board", board500(t)).Write().Final().WantArchived()
	if t.Logf("%d bytes", s.Bytes()); s.Bytes() > 120_000 {
		t.Error("the board takes more than 120 kB")
	}
}

// Someone drags a shape of the board without a pause, and the room is written every 10 s.
func TestCostOfADrag(t *testing.T) {
	const intervals, edits = 30, 220
	s := NewSite(t)
	o := s.Owner("board", board500(t)).Write()
	s.Requests()
	before, largest := s.Bytes(), 0
	for i := range intervals * edits {
		o.Patch(`{"eabdf9fe-d7fa-487d-a9b0-a39502c3e3f4/block":{"position":[%v,%v]}}`, float64(i*7919%100003)/37, float64(i*104729%99991)/41)
		if (i+1)%edits == 0 {
			o.Write()
			largest = max(largest, len(s.Body(format.HeadKey("board"))))
		}
	}
	requests, perEdit := s.Requests(), (s.Bytes()-before)/(intervals*edits)
	t.Logf("%v in %d intervals, %d bytes per edit, largest head %d bytes", requests, intervals, perEdit, largest)
	if len(requests) != 1 || requests["put"] > intervals*6/5 || perEdit > 100 {
		t.Error("that is too much")
	}
	o.WantArchived()
	s.WantIntact()
}

func TestChangesAreRecordedInOrder(t *testing.T) {
	s := NewSite(t)
	o := s.Owner("r", nil).Edit("a").LargeEdit().Edit("b").Apply(request.NewDelete(0)).Edit("c")
	want, u := slices.Clone(o.Changes), o.Update()
	o.Edit("beyond")
	superseded := want[0]
	superseded.Client = "an earlier one with the same timestamp"
	slices.Reverse(o.Changes)
	o.Changes = slices.Concat([]room.Change{superseded}, o.Changes, o.Changes)
	Succeeds(t, o.Writer.Write(t.Context(), u))
	if !reflect.DeepEqual(s.History("r"), want) {
		t.Fatalf("the history is %s", s.Kinds("r"))
	}
	h, last := s.Head("r"), want[len(want)-1]
	if g := h.Segments[0]; g.From != 0 || g.To != last.Timestamp || g.Start != want[0].Time || g.End != last.Time || h.Snapshots[0].Time != last.Time {
		t.Errorf("the head has %+v and %+v", g, h.Snapshots)
	}
	o.Write().Apply(request.NewDelete(0)).Write().WantArchived()
	Equals(t, "snapshots", len(s.Head("r").Snapshots), 1)
	o.Final()
	s.WantIntact()
}

func TestWhenASnapshotIsWritten(t *testing.T) {
	loses := func(percent int) func(*Owner) {
		return func(o *Owner) {
			const part = 20 << 10
			o.Patch(`{"a/note":{"_exists":true,"kept":%q,"lost":%q}}`, strings.Repeat("x", (100-percent)*part), strings.Repeat("x", percent*part))
			o.Write().Patch(`{"a/note":{"lost":""}}`)
		}
	}
	for name, test := range map[string]struct {
		do        func(*Owner)
		snapshots int
		history   string
	}{
		"an edit":           {func(o *Owner) { o.Edit("b") }, 1, "edit edit"},
		"a segment":         {func(o *Owner) { o.LargeEdit() }, 1, "edit edit"},
		"heavy changes":     {func(o *Owner) { o.LargeEdit().Write().LargeEdit().LargeEdit().LargeEdit() }, 2, "edit edit edit edit edit"},
		"one bulk change":   {func(o *Owner) { o.Edit(strings.Repeat("x", 3<<20)).Write().Edit(strings.Repeat("x", 2<<20)) }, 3, "edit edit edit"},
		"a fifth smaller":   {loses(20), 2, "edit edit edit"},
		"a third smaller":   {loses(33), 3, "edit edit edit"},
		"the next day":      {func(o *Owner) { o.Now += meta.Clock(time.Unix(24*3600, 0)); o.Edit("b") }, 2, "edit edit"},
		"a lost change":     {func(o *Owner) { o.Edit("b").Edit("c").Edit("d").Changes[1] = room.Change{} }, 2, "edit gap edit"},
		"all changes lost":  {func(o *Owner) { o.Edit("b").Changes = nil }, 2, "edit gap"},
		"no patches":        {func(o *Owner) { o.Edit("b").Edit("c").Changes[0].Patches = nil }, 2, "edit edit edit"},
		"a forgotten range": {func(o *Owner) { o.State.Forget(o.Now); o.Edit("b") }, 1, "edit edit"},
	} {
		t.Run(name, func(t *testing.T) {
			s := NewSite(t)
			o := s.Owner("r", nil).Edit("a").Write()
			test.do(o)
			o.Write().WantArchived()
			Equals(t, "snapshots", len(s.Head("r").Snapshots), test.snapshots)
			Equals(t, "history", s.Kinds("r"), test.history)
			o.Edit("z").Write().WantArchived()
			s.WantIntact()
		})
	}
}

func TestImportWithoutATimestamp(t *testing.T) {
	doc, err := room.ParseSnapshot([]byte(`{"timestamp":0,"state":{"a/note":{"_exists":true}}}`))
	Succeeds(t, err)
	create, err := request.NewCreate(doc)
	Succeeds(t, err)
	s := NewSite(t)
	s.Owner("r", nil).Apply(request.NewBan("mallory", time.Hour, "")).Write().Apply(create).Edit("a").Write().WantArchived()
	s.WantIntact()
}

func TestPausedOwnerCannotOverwrite(t *testing.T) {
	for name, prepare := range map[string]func(*Owner){
		"first write": func(*Owner) {},
		"own tag":     func(o *Owner) { o.Edit("first").Write() },
		"read tag":    func(o *Owner) { o.Successor().Edit("first").Write(); o.Edit("first") },
	} {
		t.Run(name, func(t *testing.T) {
			s := NewSite(t)
			a := s.Owner("r", nil)
			prepare(a)
			b := a.Edit("a").Successor()
			s.Before("put", "heads/", func() { a.Deposed = true; b.Edit("b").Final() })
			wantAhead(t, a.TryWrite())
			b.WantArchived()
		})
	}
}

func TestOwnershipIsConfirmedAfterEveryRead(t *testing.T) {
	s := NewSite(t)
	a := s.Owner("r", nil).Edit("a").Write()
	b := a.Successor()
	a.Edit("stale").Edit("stale") // by its timestamp alone, it would follow b's head
	s.Before("put", "heads/", func() {
		b.Edit("b").Write()
		s.Before("get", "heads/", func() { a.Deposed = true })
	})
	FailsWith(t, a.TryWrite(), ErrNotOwner)
	b.WantArchived()
	s.Requests()
	FailsWith(t, a.TryFinal(), ErrNotOwner)
	s.WantRequests(1, 0, 0) // not even an upload
}

func TestWriteAfterAFailure(t *testing.T) {
	for name, fault := range map[string]func(func() error) error{
		"refused":          func(func() error) error { return ErrInjected },
		"no reply":         func(call func() error) error { return errors.Join(call(), ErrInjected) },
		"stored, repeated": func(call func() error) error { call(); return call() },
	} {
		for _, prefix := range []string{"heads/", "data/"} {
			t.Run(name+" "+prefix, func(t *testing.T) {
				s := NewSite(t)
				o := s.Owner("r", nil).Edit("a").Write().LargeEdit()
				s.Once("put", prefix, fault)
				if err := o.TryWrite(); name != "stored, repeated" {
					FailsWith(t, err, ErrInjected, prefix)
				}
				o.Edit("b").Write().WantArchived()
				Equals(t, "history", s.Kinds("r"), "edit edit edit")
				Equals(t, "objects", len(s.Keys("data/")), 2)
			})
		}
	}
}

func wantAhead(t *testing.T, err error) *archive.Room {
	t.Helper()
	ahead, ok := errors.AsType[*archive.AheadError](err)
	if !ok {
		t.Fatalf("the error is %v, and not that the head is ahead", err)
	}
	return ahead.Room
}

func TestHeadThatIsAhead(t *testing.T) {
	s := NewSite(t)
	a := s.Owner("r", nil).Edit("a").Write()
	b := a.Successor() // as after a rollback of Redis
	a.Edit("lost").Write()
	wantAhead(t, b.TryWrite())
	b.State.Forget(b.Now)
	lost := wantAhead(t, b.Patch(`{"b/note":{"_exists":true}}`).TryWrite())
	a.WantArchived()
	Equals(t, "place", lost.Place, archive.Place{Born: "born", Position: "3-0"})

	r, err := request.NewRecover(lost.Snapshot)
	Succeeds(t, err)
	u := b.Apply(r).Update()
	u.Recovered = lost.Snapshot.Timestamp() + 1
	wantAhead(t, b.Writer.Write(t.Context(), u))
	u.Recovered--
	Succeeds(t, b.Writer.Write(t.Context(), u))
	b.WantArchived()
	Equals(t, "history", s.Kinds("r"), "edit edit gap edit resent")
	Succeeds(t, s.Sweep(t.Context(), "r"))
	pinned, err := s.Store.ReadSnapshot(t.Context(), "r", s.Head("r").Pins[0].Snapshot)
	Succeeds(t, err)
	Equals(t, "difference from the pin", string(room.Difference(pinned, a.Snapshot())), "[]")
	s.WantIntact()

	b.Erase().Write()
	Equals(t, "lost content remains", s.Mentions("lost"), false)
}

func TestRecordThatIsAhead(t *testing.T) {
	s := NewSite(t)
	a := s.Owner("r", nil).Edit("a").Write()
	b := a.Successor()
	a.Entry = 9 // "10-0" is later than "9-0"
	a.Apply(request.NewBan("mallory", time.Hour, "")).Write()
	u := b.Update()
	u.Place.Position = "9-0"
	Equals(t, "bans", len(wantAhead(t, b.Writer.Write(t.Context(), u)).Snapshot.Bans()), 1)
	u.Place.Born = "another log" // whose positions say nothing
	Succeeds(t, b.Writer.Write(t.Context(), u))
	b.WantArchived()
}

func TestFinalRewritesABadSnapshot(t *testing.T) {
	for name, corrupt := range map[string]func(s *Site, key string){
		"missing": func(s *Site, key string) { s.Set(key, nil) },
		"damaged": func(s *Site, key string) { s.Set(key, s.Body(key)[1:]) },
		"another document": func(s *Site, _ string) {
			Succeeds(s.T, s.Save(s.T.Context(), "r", s.Owner("r", nil).Edit("other").Snapshot()))
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := NewSite(t)
			o := s.Owner("r", nil).Edit("a").Final()
			corrupt(s, format.DataPrefix("r")+s.Head("r").Snapshots[0].Name)
			o.Final().WantArchived()
			s.WantIntact()
		})
	}
}

func TestReadingASnapshotBackBuildsNoSecondDocument(t *testing.T) {
	const components = 10_000
	var entries []string
	for i := range components {
		entries = append(entries, fmt.Sprintf(`"%d/note":{"_exists":true}`, i))
	}
	for name, change := range map[string]func(o *Owner){
		"edited":  func(o *Owner) { o.Edit("a") },
		"banned":  func(o *Owner) { o.Apply(&request.Request{Kind: request.AskBan, Client: "bob", For: 1e9}) }, // only the head changes
		"deleted": func(o *Owner) { o.Apply(request.NewDelete(time.Minute)) },
		"erased":  func(o *Owner) { o.Erase() },
	} {
		o := NewSite(t).Owner("r", nil).Patch("{%s}", strings.Join(entries, ",")).Final()
		change(o)
		if allocations := testing.AllocsPerRun(1, func() { o.Final() }); allocations > components/2 {
			t.Errorf("%s: %.0f allocations for %d components", name, allocations, components)
		}
		o.WantArchived()
	}
}

func TestFinalFailsIfUploadsVanish(t *testing.T) {
	s := NewSite(t)
	s.Intercept(func(op, key string, call func() error) error {
		if op == "put" && key != format.HeadKey("r") {
			return nil
		}
		return call()
	})
	FailsWith(t, s.Owner("r", nil).Edit("a").TryFinal(), room.ErrBadSnapshot, format.DataPrefix("r"))
}

func TestErasure(t *testing.T) {
	s := NewSite(t)
	neighbour := s.Owner("r2", nil).Edit("stays").Final()
	o := s.Owner("r", nil).Edit("secret").Final().Edit("secret").Write()
	stale := o.Successor().Edit("secret")
	for i := range 1200 { // more than a page
		s.Set(format.DataPrefix("r")+"litter"+time.Duration(i).String(), []byte("x"))
	}
	o.Edit("secret").Erase().Edit("anew")
	s.Once("delete", "data/", func(func() error) error { return ErrInjected })
	FailsWith(t, o.TryWrite(), ErrInjected)
	o = o.Successor().Write() // finds the head written, and still sweeps
	o.WantArchived()
	neighbour.WantArchived()
	Equals(t, "content remains", s.Mentions("secret"), false)
	Equals(t, "objects", len(s.Keys(format.DataPrefix("r"))), 1)
	Equals(t, "history", s.Kinds("r"), "erase import edit")
	s.WantIntact()

	u := stale.Update()
	wantAhead(t, stale.Writer.Write(t.Context(), u))
	u.Recovered = o.Snapshot().Timestamp()
	wantAhead(t, stale.Writer.Write(t.Context(), u))
	if s.Save(t.Context(), "r", u.Snapshot) == nil {
		t.Error("a late save succeeded")
	}
	Equals(t, "content is back", s.Mentions("secret"), false)
}

func TestSecondSweepCatchesALateUpload(t *testing.T) {
	s := NewSite(t)
	stale := s.Owner("r", nil).Edit("secret").Write()
	o := stale.Successor()
	s.Before("put", "data/", func() { o.Erase().Write() })
	stale.Edit("secret").Changes = nil // so that it uploads a snapshot
	wantAhead(t, stale.TryWrite())
	Equals(t, "the upload has arrived", s.Mentions("secret"), true)

	Succeeds(t, s.Tend(t.Context(), time.Now()))
	s.Requests()
	Succeeds(t, s.Tend(t.Context(), time.Now().Add(23*time.Hour)))
	s.WantRequests(1, 0, 2)
	s.Set("erased/000000000001-damaged", []byte("x"))
	if s.Tend(t.Context(), time.Now().Add(25*time.Hour)) == nil {
		t.Error("a damaged note is not reported")
	}
	Equals(t, "content remains", s.Mentions("secret"), false)
	Equals(t, "notes", len(s.Keys("erased/")), 1)
	Equals(t, "flagged", s.Head("r").Erasing, false)
	o.WantArchived()
}
