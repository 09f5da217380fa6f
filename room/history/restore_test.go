package history_test

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"iter"
	"testing"
	"time"

	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/history"
	"github.com/weftsync/weft/room/protocol"
	"github.com/weftsync/weft/store/archive"
	"github.com/weftsync/weft/store/archive/archivetest"
)

// interferer is an archive with which a test interferes.
type interferer struct {
	afterDocument, afterScan func()                            // each runs once
	edit                     func(*history.Stretch) bool       // false hides the stretch
	moments                  map[history.Moment]history.Moment // to read instead
}

type interceptedStorage struct {
	*archive.Single
	by *interferer
}

func (s interceptedStorage) Record() history.Record {
	return interceptedRecord{s.Single.Record(), s.by}
}

type interceptedRecord struct {
	history.Record
	*interferer
}

func once(f *func()) {
	if do := *f; do != nil {
		*f = nil
		do()
	}
}

func (r interceptedRecord) DocumentAt(ctx context.Context, id string, at history.Moment, reserve func(int) error) (*room.Snapshot, error) {
	defer once(&r.afterDocument)
	return r.Record.DocumentAt(ctx, id, cmp.Or(r.moments[at], at), reserve)
}

func (r interceptedRecord) Stretches(ctx context.Context, id string, scan history.Scan) iter.Seq2[history.Stretch, error] {
	return func(yield func(history.Stretch, error) bool) {
		defer once(&r.afterScan)
		for s, err := range r.Record.Stretches(ctx, id, scan) {
			if (err != nil || r.edit == nil || r.edit(&s)) && !yield(s, err) {
				return
			}
		}
	}
}

func newInterceptedSite(t *testing.T) (*site, *interferer) {
	ctx, config, by := t.Context(), archive.Config{Backend: new(archivetest.Memory)}, new(interferer)
	must(archive.Init(ctx, config))
	storage := must(must(archive.Open(ctx, config)).Single(ctx, archive.SingleConfig{}))
	host := room.NewManager(room.Config{Storage: interceptedStorage{storage, by}})
	t.Cleanup(func() {
		host.CloseAll(context.Background(), protocol.Close{})
		storage.Close(context.Background())
	})
	must(host.Create(ctx, "r", nil))
	return &site{T: t, History: must(host.History()), ctx: ctx, host: host}, by
}

type components map[string]map[string]any

// live returns the room's components, without _exists.
func (s *site) live() string {
	var doc struct{ State components }
	must(0, json.Unmarshal([]byte(s.present()), &doc))
	for key, c := range doc.State {
		if c["_exists"] == false {
			delete(doc.State, key)
		}
		delete(c, "_exists")
	}
	return string(must(json.Marshal(doc.State)))
}

func (s *site) holds(want string) {
	s.Helper()
	if got := s.live(); got != want {
		s.Errorf("the room has %s, want %s", got, want)
	}
}

func (s *site) lastItem() history.Item { return must(s.List(s.ctx, "r", history.Query{})).Items[0] }

func TestRestoreAllOrAPart(t *testing.T) {
	const now = `{"a":{"x":2,"y":2},"d":{}}`
	for name, c := range map[string]struct {
		history.Restore
		want string
		done history.Restored
	}{
		"all":                  {history.Restore{}, `{"a":{"x":1},"b":{"x":1},"c":{"x":1}}`, history.Restored{Timestamp: 3, Created: 2, Changed: 1, Deleted: 1}},
		"keys":                 {history.Restore{Keys: []string{"d", "b", "b", "none"}}, `{"a":{"x":2,"y":2},"b":{"x":1}}`, history.Restored{Timestamp: 3, Created: 1, Deleted: 1}},
		"an empty list":        {history.Restore{Keys: []string{}}, now, history.Restored{Timestamp: 2}},
		"only deleted":         {history.Restore{OnlyDeleted: true}, `{"a":{"x":2,"y":2},"b":{"x":1},"c":{"x":1},"d":{}}`, history.Restored{Timestamp: 3, Created: 2}},
		"only deleted of keys": {history.Restore{OnlyDeleted: true, Keys: []string{"a", "c"}}, `{"a":{"x":2,"y":2},"c":{"x":1},"d":{}}`, history.Restored{Timestamp: 3, Created: 1}},
		"a dry run":            {history.Restore{DryRun: true}, now, history.Restored{Timestamp: 2, Created: 2, Changed: 1, Deleted: 1}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			c.At = history.Timestamp(s.write("ann", `{"a":{"_exists":true,"x":1},"b":{"_exists":true,"x":1},"c":{"_exists":true,"x":1}}`))
			s.write("bob", `{"a":{"x":2,"y":2},"b":{"_exists":false},"c":{"_exists":false},"d":{"_exists":true}}`)
			c.done.Timestamp += s.first - 1
			c.done.From, c.done.FromTime = s.first, must(s.List(s.ctx, "r", history.Query{Subject: "ann"})).Items[0].EndedAt
			if done := must(s.Restore(history.WithSubject(s.ctx, "eve"), "r", c.Restore)); done != c.done {
				t.Errorf("%+v, want %+v", done, c.done)
			}
			s.holds(c.want)
			if it := s.lastItem(); c.done.Timestamp == s.first+2 && (it.Kind != "restore" || it.Subject != "eve") {
				t.Errorf("the history has %+v", it)
			}
		})
	}
}

func TestARestoreOfKeysIsConditionalOnTheWholeRoom(t *testing.T) {
	s := newSite(t)
	seen := s.write("ann", `{"a":{"_exists":true}}`)
	s.write("bob", `{"b":{"_exists":true}}`)
	if _, err := s.Restore(s.ctx, "r", history.Restore{At: history.Timestamp(0), Keys: []string{"a"}, If: &seen}); !errors.Is(err, room.ErrChanged) {
		t.Error(err)
	}
}

func TestRestoreBringsBackADeletedRoom(t *testing.T) {
	for at, want := range []string{`{}`, `{"SINGLETON/s":{"x":1},"a":{}}`} {
		s := newSite(t)
		s.write("ann", `{"a":{"_exists":true},"SINGLETON/s":{"_exists":true,"x":1}}`)
		must(0, s.host.Delete(s.ctx, "r", time.Hour))
		r := history.Restore{At: s.nth(int64(at)), DryRun: true}
		if done := must(s.Restore(s.ctx, "r", r)); done.Created != 2*at {
			t.Errorf("a dry run: %+v", done)
		}
		if _, err := s.host.Info(s.ctx, "r"); !errors.Is(err, room.ErrNoRoom) {
			t.Errorf("after a dry run: %v", err)
		}
		r.DryRun = false
		must(s.Restore(s.ctx, "r", r))
		s.holds(want)
		if doc := must(s.host.Export(s.ctx, "r")); doc.ClosedUntil() != 0 {
			t.Error("the room still refuses joins")
		}
	}
}

func TestConcurrentErasureIsNeverUndone(t *testing.T) {
	for _, reverts := range []bool{false, true} {
		s, by := newInterceptedSite(t)
		s.write("ann", `{"a":{"_exists":true,"x":"secret"}}`)
		s.write("bob", `{"a":{"_exists":false}}`)
		by.afterDocument = func() {
			must(0, s.host.Erase(s.ctx, "r", 0, room.Guard{}))
			must(s.host.Create(s.ctx, "r", nil))
		}
		var err error
		if reverts {
			_, err = s.Revert(s.ctx, "r", history.Revert{Subject: "bob"})
		} else {
			_, err = s.Restore(s.ctx, "r", history.Restore{At: s.nth(1)})
		}
		if gone, is := errors.AsType[*history.GoneError](err); !is || gone.Oldest.Timestamp <= 2 {
			t.Errorf("reverts %t: %v", reverts, err)
		}
		if doc := must(s.host.Export(s.ctx, "r")); doc.WithoutTombstones().Len() != 0 {
			t.Errorf("the room has %s", text(doc))
		}
	}
}

func TestARetriedRestoreGetsTheFirstAnswer(t *testing.T) {
	s := newSite(t)
	s.write("ann", `{"a":{"_exists":true,"x":1}}`)
	v := must(s.SaveVersion(s.ctx, "r", "good", history.Moment{}))
	s.write("ann", `{"a":{"x":2}}`)
	for key, at := range map[string]history.Moment{"version": {Version: "good"}, "time": history.Time(time.Now().Add(time.Hour))} {
		r := history.Restore{At: at, Key: key}
		first := must(s.Restore(s.ctx, "r", r))
		s.write("bob", `{"a":{"x":%q}}`, key)
		if key == "version" {
			must(0, s.DeleteVersion(s.ctx, "r", v.ID))
		}
		if again, err := s.Restore(s.ctx, "r", r); again != first || err != nil {
			t.Errorf("%s: %+v, %v, want %+v", key, again, err, first)
		}
		s.holds(`{"a":{"x":"` + key + `"}}`)
		if _, err := s.Restore(s.ctx, "r", history.Restore{At: s.nth(1), Key: key}); !errors.Is(err, room.ErrKeyReused) {
			t.Errorf("another moment: %v", err)
		}
	}
}
