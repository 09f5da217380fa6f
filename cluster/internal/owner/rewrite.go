package owner

import (
	"github.com/weftsync/weft/cluster/internal/format"
)

// rewriteAtOnce is how many rooms a partition rewrites at a time.
const rewriteAtOnce = 16

// rewrite converts, a few rooms at a time, any of the partition's data that is in a later version
// than the nodes now write. A node that cannot read the later version can then join, which allows a
// downgrade.
func (p *partition) rewrite() {
	written := p.config.Written()
	p.rewriting = false
	if written == format.Newest || p.stopped || p.restoring() {
		return
	}
	p.rewriting = int(p.latest.Load()) > written || p.baseVersion > written
	var absent []string
	for version := written + 1; version <= format.Newest; version++ {
		names, err := p.env.Control.SRandMemberN(p.ctx, p.env.Keys.Version(p.number, version), rewriteAtOnce).Result()
		if err != nil {
			p.env.Trouble.Note("cannot list the rooms to rewrite", err)
			return
		}
		for _, name := range names {
			p.rewriting = true
			if r := p.replica.Rooms[name]; r != nil {
				r.Outdated = true
			} else if p.replica.Awaited[name] == nil {
				absent = append(absent, name)
			}
		}
	}
	t := p.newFanout()
	p.bring(&t, p.replica.Fetch(absent))
	t.emit()
	if p.rewriting {
		p.save(true)
	}
}

// noteLatest records the highest version among the untrimmed entries.
func (p *partition) noteLatest() {
	latest := format.Oldest
	for _, e := range p.log.entries {
		latest = max(latest, e.version)
	}
	p.latest.Store(int32(latest))
}
