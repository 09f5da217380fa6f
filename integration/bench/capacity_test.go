package main

import (
	"strings"
	"testing"
	"time"

	"github.com/weftsync/weft/integration/replay"
)

func TestCapacityNamesAMistakeBeforeItMeasures(t *testing.T) {
	for _, bad := range []string{"--against no/weft", "--against ./", "--chart no/c.svg", "--chart c.svg --limit 60", "--limit 1", "--limit 60 --only sizes"} {
		args := strings.Fields("capacity " + bad)
		if _, _, err := parse(args); err == nil || !strings.Contains(err.Error(), args[1]) {
			t.Errorf("%s: got %v", bad, err)
		}
	}
}

func TestLimitNeedsQuickEditsAndSmoothCursors(t *testing.T) {
	at := func(users int, edit, step time.Duration, delivered float64) point {
		return point{users: users, Result: replay.Result{Edits: []time.Duration{edit}, Steps: []time.Duration{step}, Delivered: delivered}}
	}
	const good, bad = 50 * time.Millisecond, 150 * time.Millisecond
	c := curve{points: []point{at(100, good, good, 1), at(200, good, good, 1), at(300, bad, good, 1), at(400, good, bad, 1), at(500, good, good, 0.9)}}
	if got := c.limit().users; got != 200 {
		t.Errorf("the limit is %d", got)
	}
	if got := medianCurve([]curve{c, {}, c.lightLoads()}).limit().users; got != 100 {
		t.Errorf("the median of 200, 0 and 100 is %d", got)
	}
}
