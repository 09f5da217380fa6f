package assembly

import (
	"errors"
	"reflect"
	"testing"
	"time"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/observe/journal"
	"github.com/weftsync/weft/room"
)

func TestChecksBecomeFindings(t *testing.T) {
	now := time.Now()
	for _, c := range []struct {
		lines []string
		want  []driver.Effect
		steps int
	}{
		{ArchiveLines(room.ArchiveStatus{WentBack: now}, 0), []driver.Effect{driver.WorkLost}, 3},
		{ArchiveLines(room.ArchiveStatus{Err: errors.New("403")}, 0), []driver.Effect{driver.ArchiveBehind}, 1},
		{incidentLines([]journal.Entry{{Time: now, Cause: "died", Subject: "a.1"}}, now), []driver.Effect{driver.Interrupted}, 1},
		{[]string{"pages: pages were refused as banned: ok", unknownIncidents + "EOF"}, nil, 0},
		{[]string{"wal: failing: no space left on device"}, []driver.Effect{driver.NotSaved}, 1},
		{[]string{"of a new check"}, []driver.Effect{driver.Unnoticed}, 0},
	} {
		var h Health
		h.AddCheck("any", func() []string { return c.lines })
		var effects []driver.Effect
		steps := 0
		for _, f := range h.findings() {
			effects, steps = append(effects, f.Effect), steps+len(f.Advice)
		}
		if !reflect.DeepEqual(effects, c.want) || steps != c.steps {
			t.Errorf("%q: %+v", c.lines, h.findings())
		}
	}
}
