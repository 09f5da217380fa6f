package assembly

import (
	"testing"

	"github.com/weftsync/weft/internal/setting"
)

func TestEveryPartGetsTheSpelling(t *testing.T) {
	c := Config{Spelling: setting.Spelling{Terms: map[setting.Term]string{setting.MemoryLimit: "GOMEMLIMIT"}}}
	c.share()
	for part, spelling := range map[string]setting.Spelling{"rooms": c.Rooms.Spelling, "cluster": c.Cluster.Spelling, "sockets": c.Sockets.Spelling} {
		if got := spelling.Of(setting.MemoryLimit); got != "GOMEMLIMIT" {
			t.Errorf("%s: the limit is called %s", part, got)
		}
	}
}
