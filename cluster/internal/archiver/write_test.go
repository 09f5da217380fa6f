package archiver_test

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weftsync/weft/cluster/internal/archiver"
	"github.com/weftsync/weft/cluster/internal/checkpoint"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/storage"
	"github.com/weftsync/weft/internal/storage/writebehind"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store/archive"
)

// eachStore runs a test with an archive, and with a storage that cannot compare and swap.
func eachStore(t *testing.T, test func(*testBackends)) {
	t.Run("archive", func(t *testing.T) { virtual(t, test) })
	t.Run("plain storage", func(t *testing.T) {
		virtual(t, func(s *testBackends) {
			s.storage = struct{ room.Storage }{s.storage}
			test(s)
		})
	})
}

func TestChangesAreWrittenTogetherWithinTheInterval(t *testing.T) {
	eachStore(t, func(s *testBackends) {
		n := s.start("a")
		r := n.open("r")
		r.draw("a/N")
		r.save()
		pass(interval / 4)
		last := r.draw("b/N")
		r.save()
		if got := n.Status(); got.Pending != 1 || got.Lag < interval/4 || !n.HasUnarchived("r") || !slices.Equal(n.Unarchived(), []string{"r"}) {
			s.Errorf("before the write: %+v, %q", got, n.Unarchived())
		}
		pass(interval * 3 / 4)
		s.wantArchived("r", last)
		if got := n.Status(); got.Pending != 0 || got.Writes != 1 || n.HasUnarchived("r") || n.Unarchived() != nil {
			s.Errorf("after the write: %+v, %q", got, n.Unarchived())
		}
		if s.tail("r") != "" || s.redis.ZCard(s.ctx, keys.Due(partition)).Val() != 0 {
			s.Error("Redis still lists the changes as due")
		}
	})
}

func TestOnlyCheckpointsAreArchived(t *testing.T) {
	virtual(t, func(s *testBackends) {
		n := s.start("a")
		r := n.open("r")
		drawn := r.draw("a/N")
		pass(2 * interval)
		s.wantArchived("r", nil)
		if !n.NeedsCheckpoint("r") || !n.woken.Load() {
			s.Error("the owner is not asked for a checkpoint")
		}
		r.save()
		s.wantArchived("r", drawn)
	})
}

func TestUrgentChangesAndAStopDoNotWait(t *testing.T) {
	virtual(t, func(s *testBackends) {
		n := s.start("a")
		r := n.open("r")
		first := r.draw("a/N")
		n.Changed(r.applied, &replog.Recorded{Room: "r", Urgent: true})
		r.save()
		s.wantArchived("r", first)

		second := r.draw("b/N")
		if n.Expedite() {
			s.Error("the partition is done before the write")
		}
		r.save()
		s.wantArchived("r", second)
		if !n.Expedite() {
			s.Error("the partition is not done after the write")
		}
	})
}

func hangs(ctx context.Context, _, _ string) error {
	<-ctx.Done()
	return ctx.Err()
}

func TestFailedWritesAreReportedAndRepeated(t *testing.T) {
	for want, fault := range map[error]fault{errDown: down, context.DeadlineExceeded: hangs} {
		virtual(t, func(s *testBackends) {
			n := s.start("a")
			r := n.open("r")
			s.setFault(fault)
			first, last := r.draw("a/N"), r.draw("b/N")
			r.save()
			pass(time.Minute)
			if got := n.Status(); !errors.Is(got.Err, want) || got.Pending != 1 || got.Failures == 0 || got.Failures > 20 {
				s.Errorf("during the outage: %+v", got)
			}
			s.setFault(nil)
			pass(time.Minute)
			s.wantHistory("r", first, last)
			if got := n.Status(); got.Err != nil || got.Pending != 0 {
				s.Errorf("after the outage: %+v", got)
			}
		})
	}
}

func TestNextOwnerArchivesEveryStep(t *testing.T) {
	virtual(t, func(s *testBackends) {
		a := s.start("a")
		r := a.open("r")
		long := strings.Repeat("x", 70<<10) // a call to Redis takes only one such change
		steps := []*room.Snapshot{r.write("a/N", long), r.write("b/N", long), r.draw("c/N")}
		r.save()
		steps = append(steps, r.draw("d/N"), r.draw("e/N"))
		r.save()
		a.kill()
		pass(interval)
		s.wantArchived("r", nil)
		s.start("b") // the changes are overdue
		s.wantHistory("r", steps...)
	})
}

func TestChangesDuringAWriteStayDue(t *testing.T) {
	virtual(t, func(s *testBackends) {
		a := s.start("a")
		r := a.open("r")
		first := r.draw("a/N")
		r.save()
		release := s.blockHeads("put")
		pass(interval)
		second, third := r.draw("b/N"), r.draw("c/N")
		r.save()
		release()
		s.wantArchived("r", first)
		a.kill()
		s.start("b")
		pass(interval)
		s.wantHistory("r", first, second, third)
	})
}

// blockHeads makes an operation on the rooms' heads wait until it is released.
func (s *testBackends) blockHeads(held string) (release func()) {
	free := make(chan struct{})
	s.setFault(func(ctx context.Context, op, key string) error {
		if op == held && isHead(key) {
			select {
			case <-free:
			case <-ctx.Done():
			}
		}
		return ctx.Err()
	})
	return func() { close(free); pass(0) }
}

func TestCorruptTailLosesNoEdit(t *testing.T) {
	virtual(t, func(s *testBackends) {
		a := s.start("a")
		r := a.open("r")
		r.draw("a/N")
		last := r.draw("b/N")
		r.save()
		a.kill()
		tail := s.tail("r")
		s.redis.Set(s.ctx, s.checkpoints.TailKey(partition, "r"), tail[:len(tail)-5], 0)
		s.start("b")
		pass(interval)
		s.wantArchived("r", last)
	})
}

func TestTheTailIsBounded(t *testing.T) {
	virtual(t, func(s *testBackends) {
		const size = 500 << 10
		r := s.start("a").open("r")
		for _, letter := range "abcdefghijk" {
			r.write("k/N", strings.Repeat(string(letter), size))
		}
		r.save()
		if n := len(s.tail("r")); n == 0 || n > 4<<20+size {
			s.Errorf("the tail has %d bytes", n)
		}
	})
}

func TestAnErasureLeavesNoContentInTheTail(t *testing.T) {
	virtual(t, func(s *testBackends) {
		n := s.start("a")
		r := n.open("r")
		r.write("k/N", "the secret")
		if r.save(); !strings.Contains(s.tail("r"), "the secret") {
			s.Fatalf("before the erasure, the tail is %q", s.tail("r"))
		}
		r.apply(&request.Request{Kind: request.AskErase})
		ended, cancel := context.WithCancel(s.ctx)
		if cancel(); n.Flush(ended, "r") == nil {
			s.Fatal("the first attempt has not failed")
		}
		if r.save(); strings.Contains(s.tail("r"), "the secret") {
			s.Errorf("the tail is %q", s.tail("r"))
		}
	})
}

func TestAFormerOwnerWritesNothing(t *testing.T) {
	eachStore(t, func(s *testBackends) {
		n := s.start("a")
		r := n.open("r")
		r.draw("a/N")
		r.save()
		s.claim("b.1")
		pass(2 * interval)
		s.wantArchived("r", nil)
		if got := n.Status(); got.Failures != 0 {
			s.Errorf("the archive is blamed: %+v", got)
		}
		r.draw("b/N")
		if err := n.Flush(s.ctx, "r"); !checkpoint.IsFenced(err) || !n.fenced.Load() {
			s.Errorf("a flush gives %v, and the owner is told: %v", err, n.fenced.Load())
		}
	})
}

func TestAnArchiveThatIsAheadGivesTheRoomItsChanges(t *testing.T) {
	eachStore(t, func(s *testBackends) {
		n := s.start("a")
		n.leaveUnused("r")
		pass(interval)
		r, ahead := n.open("r"), document("lost/N", 7)
		s.check(s.direct.Save(s.ctx, "r", ahead))
		n.Lost(n.entry())
		pass(0)
		s.wantArchived("r", ahead)
		if got := n.recovered.Load(); textOf(got) != textOf(ahead) {
			s.Fatalf("the room is given %s", textOf(got))
		}
		merged := r.apply(must(request.NewRecover(ahead)))
		r.save()
		pass(interval)
		s.wantArchived("r", merged)
	})
}

func TestABanThatOnlyTheArchiveHasOutlastsLaterEdits(t *testing.T) {
	virtual(t, func(s *testBackends) {
		a := s.start("a")
		a.leaveUnused("r")
		r, old := a.open("r"), a.open("r")
		r.apply(request.NewBan("eve", time.Hour, ""))
		r.save()
		pass(interval)
		old.save() // Redis goes back
		a.kill()

		b := s.start("b")
		r = b.open("r")
		r.draw("later/N")
		r.save()
		pass(interval)
		if got := b.recovered.Load(); got == nil || engine.Bars(engine.NewState(got, room.Limits{}), "eve", "", meta.Clock(time.Now())) == nil {
			s.Fatal("the room is not given its ban")
		}
	})
}

func TestATailThatRedisHasLostIsWrittenAgain(t *testing.T) {
	virtual(t, func(s *testBackends) {
		a := s.start("a")
		r := a.open("r")
		first, last := r.draw("a/N"), r.draw("b/N")
		r.save()
		s.redis.Del(s.ctx, keys.Due(partition), s.checkpoints.TailKey(partition, "r"))
		a.Rewound()
		r.save()
		a.kill()
		s.start("b")
		pass(interval)
		s.wantHistory("r", first, last)
	})
}

func TestRoomsOfAnOwnerWithoutTheArchiveAreCopied(t *testing.T) {
	virtual(t, func(s *testBackends) {
		s.start("a").kill()
		fence, ids := s.claim("without.1"), strings.Fields("a b c d e f")
		for _, id := range ids {
			must(s.checkpoints.Save(s.ctx, fence, id, &checkpoint.Checkpoint{Applied: "1-0", Snapshot: document(id, 3)}, nil))
		}
		for _, id := range ids[:4] { // damaged rooms hold up no others
			s.redis.HSet(s.ctx, s.checkpoints.RoomKeys(partition, id)[0], "applied", "?")
		}
		n := s.start("b", func(c *archiver.Config) { c.ColdAfter = 24 * time.Hour })
		pass(time.Second)
		for _, id := range ids[4:] {
			s.wantArchived(id, document(id, 3))
		}
		if got := n.Status(); got.Copying != 4 || n.Expedite() {
			s.Errorf("the damaged rooms count as copied: %+v", got)
		}
	})
}

func TestRoomsAreRewrittenAfterAnArchiveRollback(t *testing.T) {
	virtual(t, func(s *testBackends) {
		n := s.start("a")
		earlier, r := s.objects.Clone(), n.open("r")
		drawn := r.draw("k/N")
		r.save()
		pass(2 * interval)
		s.objects.Restore(earlier)
		pass(interval)
		s.wantArchived("r", drawn)
		if got := n.Status(); got.Rollbacks != 1 {
			s.Errorf("%+v", got)
		}
	})
}

// The room had no unarchived change, and is not in the new Redis yet when the archive's rollback is found.
func TestRoomThatIsRestoredLateIsArchivedAgain(t *testing.T) {
	virtual(t, func(s *testBackends) {
		n, lost := s.start("a"), replog.ID{MS: 1}
		n.Lost(lost)
		earlier, r := s.objects.Clone(), n.open("r")
		drawn := r.draw("k/N")
		r.save()
		pass(2 * interval)
		s.objects.Restore(earlier)
		s.redis.Del(s.ctx, append(s.checkpoints.RoomKeys(partition, "r"), keys.Rooms(partition))...)
		n.Rewound()
		pass(interval)
		r.save()
		n.Lost(lost)
		pass(interval)
		s.wantArchived("r", drawn)
	})
}

// The only sign of a rollback is the head that was written last, and a new node begins by writing that head.
func TestTheFirstWriteDoesNotHideARollback(t *testing.T) {
	virtual(t, func(s *testBackends) {
		a := s.start("a")
		earlier, quiet := s.objects.Clone(), a.leaveUnused("quiet")
		pass(interval)
		r := a.open("busy")
		r.draw("a/N")
		r.save()
		pass(2 * interval)
		r.draw("b/N")
		r.save()
		a.kill()
		pass(interval)
		s.objects.Restore(earlier)
		s.start("b", func(c *archiver.Config) { c.ColdAfter = time.Hour })
		pass(interval)
		s.wantArchived("quiet", quiet)
	})
}

func TestOnlyNodesOfTheSameRedisShareTheArchive(t *testing.T) {
	virtual(t, func(s *testBackends) {
		s.start("a")
		s.start("b")
		other := keys
		other.Prefix = "staging:"
		if _, err := archiver.Acquire(s.ctx, archiver.StoreOf(storage.Describe(s.direct), slog.Default()), s.redis, other, writebehind.Claim{Node: "c"}, nil); !errors.Is(err, archive.ErrUnfit) {
			s.Errorf("another cluster: %v", err)
		}
		const forever = -1
		if s.redis.PTTL(s.ctx, keys.ArchiveHolder()).Val() == forever {
			s.Error("a copy of this Redis would pass for the cluster")
		}
	})
}
