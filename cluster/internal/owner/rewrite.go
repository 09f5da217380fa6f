package owner

import (
	"slices"

	"github.com/weftsync/weft/cluster/internal/format"
)

// rewriteBatchSize is how many rooms a partition rewrites at a time.
const rewriteBatchSize = 16

// rewrite converts, a few rooms at a time, any of the partition's data that is in a later version
// than the nodes now write. A node that cannot read the later version can then join, which allows a
// downgrade. fetch loads the rooms that are not in memory.
func (s *saver) rewrite(fetch func(rooms []string)) {
	written := s.config.Written()
	s.rewriting = false
	if written == format.Newest || s.phase() == stopped || s.replica.Restoring() {
		return
	}
	s.rewriting = int(s.log.latest.Load()) > written || s.log.baseVersion > written
	for version := written + 1; version <= format.Newest; version++ {
		names, err := s.env.Control.SRandMemberN(s.ctx, s.env.Keys.Version(s.number, version), rewriteBatchSize).Result()
		if err != nil {
			s.env.Outages.Failed("cannot list the rooms to rewrite", err)
			return
		}
		names = slices.DeleteFunc(names, s.blocksRewrite)
		for _, name := range names {
			s.rewriting = true
			s.replica.Outdate(name)
		}
		fetch(names)
	}
	if s.rewriting {
		s.start(true)
	}
}

// blocksRewrite reports whether a room cannot be rewritten because it is damaged, and logs that the rollback waits for it.
func (s *saver) blocksRewrite(name string) bool {
	damaged := s.config.Damaged
	if damaged.Rooms().Count == 0 || !damaged.Has(s.ctx, name) {
		return false
	}
	s.blockedLog.Do(func() {
		s.env.Log.Error("the rollback waits for a room that is damaged in Redis: restore or erase it, as in docs/recovery.md#a-room-is-damaged", "room", name)
	})
	return true
}
