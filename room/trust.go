package room

import (
	"time"

	"github.com/weftsync/weft/internal/engine/resync"
	"github.com/weftsync/weft/internal/rules"
	"github.com/weftsync/weft/internal/writebehind"
)

// opened decides whether resyncs may bypass the roles of a room that has just been loaded. The room may have lost changes
// before the manager started, or when its archive went back. whole means that the write-ahead log rules out the former.
func (m *Manager) opened(s *Snapshot, whole bool) *Snapshot {
	if set := rules.Current(m.config.Rules); set == nil || set.Roles == nil {
		return s
	}
	now := Clock(time.Now())
	if a, ok := m.config.Storage.(rollbacks); ok {
		if at := a.Rollbacks(writebehind.Notify{}).Last; !at.IsZero() && now < Clock(at)+resync.TrustFor {
			return s
		}
	}
	if whole {
		return resync.OpenedWhole(s, now)
	}
	return resync.OpenedAfter(s, Clock(m.started), now)
}
