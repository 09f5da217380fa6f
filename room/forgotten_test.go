package room

import (
	"fmt"
	"testing"
	"time"

	"github.com/weftsync/weft/internal/engine/meta"
)

func reconnectAt(last any) string {
	return fmt.Sprintf(`{"type":"reconnect","protocolVersion":2,"lastTimestamp":%v}`, last)
}

// A manager's rooms know the time.
func TestRoomResumesAfterForgottenRange(t *testing.T) {
	var patches []DocumentPatch
	config := Config{OnDocumentPatch: func(p DocumentPatch) { patches = append(patches, p) }}
	managed(t, config, func(t *testing.T, m *Manager) {
		a, as := connect(t, m, "r", "alice", ReadWrite)
		as.take()
		receive(a, reconnectAt(5))
		at := meta.Clock(time.Now())
		wantSent(t, as, `{"type":"resync","since":0}`, `{"type":"synced","timestamp":0}`)
		receive(a, put)
		r, _ := m.Existing("r")
		if s := r.Snapshot(); s.Timestamp() != at || len(s.Forgotten()) != 1 || len(patches) != 1 || patches[0].Timestamp != at {
			t.Errorf("%d %v %+v", s.Timestamp(), s.Forgotten(), patches)
		}
	})
}
