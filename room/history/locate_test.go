package history_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/internal/testutil/race"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/history"
	"github.com/weftsync/weft/room/protocol"
	"github.com/weftsync/weft/store/archive"
	"github.com/weftsync/weft/store/archive/archivetest"
)

func TestWritesTakeOnlyTimestampsThatTheRoomHad(t *testing.T) {
	s := newSite(t)
	must(s.host.Create(s.ctx, "i", must(room.ParseSnapshot([]byte(`{"timestamp":1,"state":{"a/N":{"x":1}}}`)))))
	edit := must(s.host.Write(s.ctx, "i", room.Write{Patches: []byte(`[{"a/N":{"x":2}}]`)})) // it skips far ahead
	for n, had := range map[int64]bool{1: true, edit - 1: true, edit: true, 915: false, time.Now().Unix(): false, time.Now().UnixMilli(): false, edit - 2: false, edit + 2: false} {
		at := history.Timestamp(n)
		_, restoring := s.Restore(s.ctx, "i", history.Restore{At: at, DryRun: true})
		_, saving := s.SaveVersion(s.ctx, "i", "v", at)
		_, from := s.Revert(s.ctx, "i", history.Revert{Span: history.Span{From: at}, Author: "server", DryRun: true})
		_, to := s.Revert(s.ctx, "i", history.Revert{Span: history.Span{To: at}, Author: "server", DryRun: true})
		for i, err := range []error{restoring, saving, from, to} {
			if had && err != nil || !had && !errors.Is(err, history.ErrNoTimestamp) {
				t.Errorf("call %d with %d: %v", i, n, err)
			}
		}
	}
}

func TestReadsRefuseAUnixTimeAsATimestamp(t *testing.T) {
	s := newSite(t)
	must(s.host.Create(s.ctx, "i", must(room.ParseSnapshot([]byte(`{"timestamp":1,"state":{"a/N":{"x":1}}}`)))))
	must(s.host.Write(s.ctx, "i", room.Write{Patches: []byte(`[{"a/N":{"x":2}}]`)})) // it skips far ahead
	for _, n := range []int64{time.Now().Unix(), time.Now().UnixMilli()} {
		_, reading := s.Document(s.ctx, "i", history.Timestamp(n))
		_, comparing := s.Changes(s.ctx, "i", history.Timestamp(n), history.Moment{})
		if !errors.Is(reading, history.ErrNoTimestamp) || !errors.Is(comparing, history.ErrNoTimestamp) {
			t.Errorf("with %d: %v, and %v", n, reading, comparing)
		}
	}
}

func TestThinnedMomentsAreNamedAndVersionsStayExact(t *testing.T) {
	race.Skip(t)
	synctest.Test(t, func(t *testing.T) {
		ctx, config := t.Context(), archive.Config{Backend: new(archivetest.Memory), Retention: time.Minute}
		must(archive.Init(ctx, config))
		storage := must(must(archive.Open(ctx, config)).Single(ctx, archive.SingleConfig{}))
		host := room.NewManager(room.Config{Storage: storage})
		defer storage.Close(context.Background())
		defer host.CloseAll(context.Background(), protocol.Close{})
		must(host.Create(ctx, "r", nil))
		s := &site{T: t, History: must(host.History()), ctx: ctx, host: host}
		write := func(x int) history.Point {
			time.Sleep(time.Second)
			return history.Point{Timestamp: s.write("ann", `{"a/N":{"_exists":true,"x":%d}}`, x), Time: time.Now().UTC()}
		}
		dayBefore := write(0)
		time.Sleep(24 * time.Hour)
		dropped, named := write(1), write(2)
		must(s.SaveVersion(ctx, "r", "v", history.Moment{}))
		after, last := write(3), write(4)
		time.Sleep(time.Hour)
		must(s.List(ctx, "r", history.Query{})) // it thins

		for asked, want := range map[history.Point]history.Point{dropped: dayBefore, named: named, after: named} {
			for _, at := range []history.Moment{history.Timestamp(asked.Timestamp), history.Time(asked.Time)} {
				if done := must(s.Restore(ctx, "r", history.Restore{At: at, DryRun: true})); done.From != want.Timestamp || !done.FromTime.Equal(want.Time) {
					t.Errorf("a restore to %v: %+v, want %v", asked, done, want)
				}
				if d := must(s.Changes(ctx, "r", at, history.Timestamp(last.Timestamp))); d.Since != want.Timestamp || !d.SinceTime.Equal(want.Time) {
					t.Errorf("the changes since %v: %+v, want %v", asked, d, want)
				}
			}
		}
	})
}
