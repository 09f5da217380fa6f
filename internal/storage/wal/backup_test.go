package wal

import (
	"fmt"
	"maps"
	"os"
	"testing"
	"testing/synctest"
	"time"
)

func TestCopyOfARunningNodeHasTheEarlierEdits(t *testing.T) {
	for _, later := range []int{0, 2} {
		for _, logFirst := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				live, backup := newNode(t).start(), newNode(t)
				old := live.room("old").add(1).save().add(2)
				fresh := live.room("fresh").add(3)
				first := func() { backup.files = maps.Clone(live.files) }
				second := func() { must(t, os.CopyFS(backup.dir, os.DirFS(live.dir))) }
				between, want := 10*time.Second, 3+later
				if logFirst {
					first, second = second, first
					between, want = time.Hour, 3
				}
				first()
				old.save().add(later)
				fresh.save().add(later)
				advance(between)
				second()

				backup.start().room("old").want(want, nil).add(1)
				backup.kill() // before any save
				backup.start().room("old").want(want+1, nil).save()
				backup.room("fresh").want(want, nil).save()
				advance(time.Minute)
				backup.kill()
				if !backup.start().tails.Whole || backup.content("*.wal") != "" {
					t.Error("the log is not whole and empty once all rooms are saved")
				}
			})
		}
	}
}

func TestSegmentOfAnEarlierProcessSupersedesNothing(t *testing.T) {
	n := newNode(t)
	must(t, n.tryStart(100))
	n.room("a").add(30).save()
	must(t, n.syncUpto(t.Context(), n.seq))
	name := n.folder.Name(n.lastSegment)
	stale, err := os.ReadFile(name)
	must(t, err)
	must(t, n.Close(t.Context()))
	n.start().room("a").add(3)
	n.kill()
	must(t, os.WriteFile(name, stale, 0o600))
	n.start().room("a").want(33, nil)
}

func TestReplayOfALogThatExceedsTheMemory(t *testing.T) {
	n := newNode(t)
	must(t, n.tryStart(8<<10))
	notes := map[string]int{"large": 300}
	for i := range 20 {
		notes[fmt.Sprint(i)] = 10
	}
	for id, count := range notes {
		n.room(id).add(count)
	}
	n.kill()
	n.memory = 4 << 10
	n.start()
	for id, count := range notes {
		n.room(id).want(count, nil).save()
		must(t, n.trim(t.Context(), trimAll))
		var held int64
		for _, records := range n.tails.cache.records {
			held += int64(cap(records))
		}
		if held > n.memory {
			t.Fatalf("%d bytes of records are in memory", held)
		}
	}
}
