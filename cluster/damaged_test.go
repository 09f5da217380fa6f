package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/cluster/internal/format"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/testutil/program"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/history"
	"github.com/weftsync/weft/room/protocol"
)

const plan = "plan"

func keyOfPlan(kind string) string {
	return backendKeys.Room(replog.PartitionOf(plan), kind, plan, false)
}

// notes returns a document with so many notes. A page has 16.
func notes(t *testing.T, prefix string, count int) *room.Snapshot {
	t.Helper()
	var state []string
	for i := range count {
		state = append(state, fmt.Sprintf(`"%s%d/Note":{"_exists":true,"text":"some words to damage"}`, prefix, i))
	}
	s, err := room.ParseSnapshot([]byte(`{"timestamp":1,"state":{` + strings.Join(state, ",") + `}}`))
	check(t, err)
	return s
}

// storePlan gives a room more pages than one directory field lists, and stops the node. It returns the room's timestamp.
func storePlan(t *testing.T, n *Node, db *redis.Client) int64 {
	t.Helper()
	_, err := n.Create(t.Context(), plan, notes(t, "old", 1100))
	check(t, err)
	timestamp := editAndLeave(t, n, plan, "last/Note")
	awaitPlanSaved(t, db, timestamp)
	leave(t, n)
	return timestamp
}

func awaitPlanSaved(t *testing.T, db *redis.Client, timestamp int64) {
	t.Helper()
	poll.Until(t, "the room to be saved and its log trimmed", func() bool {
		saved := db.HGet(t.Context(), keyOfPlan("r"), "timestamp").Val() == fmt.Sprint(timestamp)
		return saved && db.XLen(t.Context(), backendKeys.Log(replog.PartitionOf(plan))).Val() == 0
	})
}

func flipByte(t *testing.T, db *redis.Client) {
	t.Helper()
	field := db.HKeys(t.Context(), keyOfPlan("d")).Val()[0]
	page := []byte(db.HGet(t.Context(), keyOfPlan("d"), field).Val())
	page[len(page)/2] ^= 1
	check(t, db.HSet(t.Context(), keyOfPlan("d"), field, page).Err())
}

func setMeta(field string, value any) func(*testing.T, *redis.Client) {
	return func(t *testing.T, db *redis.Client) {
		check(t, db.HSet(t.Context(), keyOfPlan("r"), field, value).Err())
	}
}

func evict(kinds ...string) func(*testing.T, *redis.Client) {
	return func(t *testing.T, db *redis.Client) {
		for _, kind := range kinds {
			check(t, db.Del(t.Context(), keyOfPlan(kind)).Err())
		}
	}
}

func namesPlan(n *Node) bool {
	return strings.Contains(strings.Join(n.Troubles(), "\n"), `the room "plan" is damaged in Redis`)
}

// wantGapAfter checks that a room has reused no timestamp up to last, and asks a client that has seen it to resend.
func wantGapAfter(t *testing.T, n *Node, last int64) {
	t.Helper()
	if info, err := n.Info(t.Context(), plan); err != nil || info.Timestamp <= last+1 {
		t.Errorf("after timestamp %d, the room is %+v, %v", last, info, err)
	}
	if back := reconnectAt(t, n, plan, int(last)); !back.has(`"resync"`) {
		t.Error("a client that has seen the damaged room is not asked to resend")
	}
}

func TestDamagedRoomStaysClosedUntilItIsRestored(t *testing.T) {
	t.Parallel()
	for name, damage := range map[string]func(*testing.T, *redis.Client){
		"a wrong byte":            flipByte,
		"evicted pages":           evict("d"),
		"an evicted description":  evict("r"),
		"a page count of 64":      setMeta("pages", 64),
		"a page count of 0":       setMeta("pages", 0),
		"an invalid log position": setMeta("applied", "17x0-0"),
		"an invalid record":       setMeta("record", `{"created":tr`),
	} {
		t.Run(name, func(t *testing.T) {
			addr := clustertest.StartRealRedis(t)
			db := clustertest.Dial(t, addr)
			last := storePlan(t, startNode(t, addr, nil), db)
			damage(t, db)
			stored := func() string {
				return fmt.Sprint(db.HGetAll(t.Context(), keyOfPlan("r")).Val(), db.HGetAll(t.Context(), keyOfPlan("d")).Val())
			}
			before := stored()

			n := startNode(t, addr, nil)
			if _, err := n.Document(t.Context(), plan); !errors.Is(err, room.ErrDamaged) {
				t.Fatalf("reading the room: %v", err)
			}
			if _, err := n.Create(t.Context(), plan, notes(t, "template", 1)); !errors.Is(err, room.ErrExists) {
				t.Errorf("creating the room: %v", err)
			}
			file := notes(t, "new", 20)
			for _, partial := range []room.Restore{{Document: file, DryRun: true}, {Document: file, Keys: []string{"new1"}}} {
				if _, err := n.Restore(t.Context(), plan, partial); !errors.Is(err, room.ErrDamaged) {
					t.Errorf("a restore that does not replace the room: %v", err)
				}
			}
			list, _, err := n.List(t.Context(), room.ListOptions{})
			if err != nil || len(list) != 1 || !list[0].Damaged || !namesPlan(n) || !n.Ready() {
				t.Errorf("the list is %+v, %v; the troubles are %q", list, err, n.Troubles())
			}
			if stored() != before {
				t.Fatal("the damaged room was changed without being asked")
			}

			_, err = n.Restore(t.Context(), plan, room.Restore{Document: file})
			check(t, err)
			if s, err := n.Document(t.Context(), plan); err != nil || s.Len() != 20 {
				t.Errorf("after the restore: %v", err)
			}
			wantGapAfter(t, n, last)
			poll.Until(t, "the trouble to end", func() bool { return !namesPlan(n) })
		})
	}
}

func TestRoomWhoseKeysAreRepairedIsNoLongerDamaged(t *testing.T) {
	t.Parallel()
	for name, interval := range map[string]time.Duration{"somebody asks": time.Hour, "nobody asks": 20 * time.Millisecond} {
		t.Run(name, func(t *testing.T) {
			addr := clustertest.StartRealRedis(t)
			db := clustertest.Dial(t, addr)
			last := storePlan(t, startNode(t, addr, nil), db)
			check(t, db.Rename(t.Context(), keyOfPlan("d"), "backup").Err())
			n := startNode(t, addr, func(c *Config) { c.recheckInterval = interval })
			if _, err := n.Document(t.Context(), plan); !errors.Is(err, room.ErrDamaged) {
				t.Fatalf("reading the room: %v", err)
			}
			if _, err := n.Info(t.Context(), plan); !errors.Is(err, room.ErrDamaged) || !namesPlan(n) {
				t.Fatalf("describing the room: %v; the troubles are %q", err, n.Troubles())
			}

			check(t, db.Rename(t.Context(), "backup", keyOfPlan("d")).Err())
			if name == "somebody asks" {
				if info, err := n.Info(t.Context(), plan); err != nil || info.Timestamp != last || info.ID != plan {
					t.Errorf("the repaired room is %+v, %v", info, err)
				}
			}
			poll.Until(t, "the trouble to end", func() bool { return !namesPlan(n) })
			if list, _, err := n.List(t.Context(), room.ListOptions{}); err != nil || len(list) != 1 || list[0].Damaged {
				t.Errorf("the list is %+v, %v", list, err)
			}
		})
	}
}

func TestListAsksOnceWhichRoomsAreDamaged(t *testing.T) {
	t.Parallel()
	const others = 50
	addr := clustertest.StartRealRedis(t)
	db := clustertest.Dial(t, addr)
	first := startNode(t, addr, nil)
	for i := range others {
		_, err := first.Create(t.Context(), fmt.Sprint("other", i), notes(t, "note", 1))
		check(t, err)
	}
	storePlan(t, first, db)
	flipByte(t, db)
	n := startNode(t, addr, nil)
	if _, err := n.Document(t.Context(), plan); !errors.Is(err, room.ErrDamaged) {
		t.Fatalf("reading the room: %v", err)
	}

	check(t, db.ConfigResetStat(t.Context()).Err())
	list, _, err := n.List(t.Context(), room.ListOptions{})
	if err != nil || len(list) != others+1 {
		t.Fatalf("the list has %d rooms: %v", len(list), err)
	}
	for _, info := range list {
		if info.Damaged != (info.ID == plan) {
			t.Errorf("the list has %+v", info)
		}
	}
	stats := db.Info(t.Context(), "commandstats").Val()
	if !strings.Contains(stats, "cmdstat_zmscore:calls=1,") {
		t.Errorf("Redis was called so:\n%s", stats)
	}
}

func TestDamagedRoomIsRestoredFromAVersionAtAnyNode(t *testing.T) {
	s := newTestBackends(t)
	first := s.node("first")
	editAndLeave(t, first, plan, "good/Note")
	past, err := first.History()
	check(t, err)
	_, err = past.SaveVersion(t.Context(), plan, "good", history.Moment{})
	check(t, err)
	last := editAndLeave(t, first, plan, "later/Note")
	leave(t, first)
	flipByte(t, s.redis.Client)

	a := s.node("a")
	b := s.node("b", joining(a, "b"))
	if _, err := a.Document(t.Context(), plan); !errors.Is(err, room.ErrDamaged) {
		t.Fatalf("reading the room: %v", err)
	}
	poll.Until(t, "both nodes to name the room", func() bool { return namesPlan(a) && namesPlan(b) })
	past, err = b.History()
	check(t, err)
	if versions, err := past.Versions(t.Context(), plan); err != nil || len(versions) != 1 {
		t.Errorf("the versions are %v, %v", versions, err)
	}
	_, err = past.Restore(t.Context(), plan, history.Restore{At: history.Moment{Version: "good"}})
	check(t, err)
	s.awaitArchived(plan, `"later/Note":{"_exists":false}`)
	if info, err := a.Info(t.Context(), plan); err != nil || info.Keys != 1 || info.Timestamp <= last+1 {
		t.Errorf("after timestamp %d, the room is %+v, %v", last, info, err)
	}
	poll.Until(t, "the trouble to end", func() bool { return !namesPlan(a) && !namesPlan(b) })
}

func TestDamagedRoomCanBeErased(t *testing.T) {
	s := newTestBackends(t)
	storePlan(t, s.node("first"), s.redis.Client)
	flipByte(t, s.redis.Client)
	check(t, s.node("second").Erase(t.Context(), plan, time.Minute, room.Guard{}))
	left := fmt.Sprint(s.redis.HGetAll(t.Context(), keyOfPlan("d")).Val(), s.redis.Get(t.Context(), keyOfPlan("t")).Val(), s.document(plan))
	if strings.Contains(left, "some words") {
		t.Error("the room's content is still stored")
	}
}

func TestRoomOfANewerFormatIsNeverReplaced(t *testing.T) {
	t.Parallel()
	addr := clustertest.StartRealRedis(t)
	db := clustertest.Dial(t, addr)
	storePlan(t, startNode(t, addr, nil), db)
	newer := strconv.Itoa(format.Newest + 1)
	setMeta("format", newer)(t, db)
	n := startNode(t, addr, nil)
	i := n.current.Load()
	check(t, i.damaged.AllowReplacement(t.Context(), plan))
	i.edge.Send(replog.PartitionOf(plan), replog.Item{Kind: replog.ItemSessions, Room: plan})
	poll.Until(t, "the partition to stop", func() bool { return len(i.ownership.Stopped()) == 1 })
	if got := db.HGet(t.Context(), keyOfPlan("r"), "format").Val(); got != newer || namesPlan(n) {
		t.Errorf("the room has the format %q, and the troubles are %q", got, n.Troubles())
	}
	crash(n) // it could not hand the partition over
}

// requestRollback acts as a node of the previous format version that waits to join.
func requestRollback(t *testing.T, db *redis.Client, until string, holds func() bool) {
	t.Helper()
	check(t, db.HSet(t.Context(), backendKeys.Downgrade(), "version", format.Newest-1, "since", time.Now().UnixMilli()).Err())
	poll.Until(t, until, holds)
}

func TestRollbackWaitsOnlyForADamagedRoomThatItNames(t *testing.T) {
	if format.OldestWritten == format.Newest {
		t.Skip("it needs two versions to write; make test-faults runs it with the tag weftnext")
	}
	t.Parallel()
	for name, damage := range map[string]func(*testing.T, *redis.Client){"gone": evict("r", "d", "s"), "damaged": flipByte} {
		t.Run(name, func(t *testing.T) {
			addr := clustertest.StartRealRedis(t)
			db := clustertest.Dial(t, addr)
			storePlan(t, startNode(t, addr, nil), db)
			damage(t, db)
			log := new(program.Log)
			n := startNode(t, addr, func(c *Config) { c.Logger = slog.New(slog.NewTextHandler(log, nil)) })
			if name == "damaged" {
				requestRollback(t, db, "the log to name the room", func() bool {
					_, rest, found := strings.Cut(log.String(), "the rollback waits for a room")
					return found && strings.Contains(rest, "room=plan")
				})
				_, err := n.Restore(t.Context(), plan, room.Restore{Document: notes(t, "new", 1)})
				check(t, err)
			}
			requestRollback(t, db, "no room to be in the newest format", func() bool {
				return db.SCard(t.Context(), backendKeys.Version(replog.PartitionOf(plan), format.Newest)).Val() == 0
			})
		})
	}
}

func TestEvictedPagesOfAnOpenRoomAreSavedAgain(t *testing.T) {
	t.Parallel()
	addr := clustertest.StartRealRedis(t)
	db := clustertest.Dial(t, addr)
	storePlan(t, startNode(t, addr, nil), db)
	n := startNode(t, addr, nil)
	w := visit(t, n, plan, "w")
	w.drawn("before/Note")
	evict("d")(t, db)
	w.drawn("after/Note")
	leave(t, n)
	if s, err := startNode(t, addr, nil).Document(t.Context(), plan); err != nil || s.Len() != 1103 {
		t.Errorf("after a restart: %v", err)
	}
}

func TestLastNodeDoesNotWaitToArchiveADamagedRoom(t *testing.T) {
	s := newTestBackends(t)
	first := s.node("first", neverWrites)
	_, err := first.Create(t.Context(), plan, notes(t, "old", 1100))
	check(t, err)
	awaitPlanSaved(t, s.redis.Client, editAndLeave(t, first, plan, "unarchived/Note"))
	first.cancel() // it crashes
	first.tasks.Wait()
	first.current.Load().abandon()
	flipByte(t, s.redis.Client)
	n := s.node("second", neverWrites)
	poll.Until(t, "the takeover", func() bool { return n.current.Load().ownership.Partitions() == replog.Partitions })
	ctx, cancel := context.WithTimeout(t.Context(), poll.Timeout)
	defer cancel()
	err = n.Leave(ctx, protocol.CloseRestart)
	if err == nil || !strings.Contains(err.Error(), `"plan" is damaged in Redis`) || ctx.Err() != nil {
		t.Errorf("the stop ends with %v, and its context with %v", err, ctx.Err())
	}
}
