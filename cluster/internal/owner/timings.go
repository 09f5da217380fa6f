package owner

import "github.com/weftsync/weft/cluster/internal/nodeenv"

// noteLag measures how late entries were applied.
func (p *partition) noteLag(entries []logEntry) {
	if lag := p.config.Counts.Lag; lag != nil && p.loaded {
		for n := range entries {
			nodeenv.Observe(lag, p.env.Lease.Age(entries[n].ID))
		}
	}
}

// noteChange updates p.oldest if the room has an older change that is not in its checkpoint.
func (p *partition) noteChange(name string) {
	r, oldest := p.replica.Rooms[name], p.oldest.Load()
	if r != nil && r.Oldest != 0 && (oldest == 0 || r.Oldest < oldest) {
		p.oldest.Store(r.Oldest)
	}
}

// noteOldest recomputes p.oldest from all rooms.
func (p *partition) noteOldest() {
	oldest := uint64(0)
	for _, r := range p.replica.Rooms {
		if r.Oldest != 0 && (oldest == 0 || r.Oldest < oldest) {
			oldest = r.Oldest
		}
	}
	p.oldest.Store(oldest)
}

// Oldest returns the time of the oldest change to this node's rooms that is not in a checkpoint, in
// log milliseconds, or 0 if there is none.
func (o *Ownership) Oldest() (oldest uint64) {
	for _, p := range o.list() {
		if ms := p.oldest.Load(); ms != 0 && (oldest == 0 || ms < oldest) {
			oldest = ms
		}
	}
	return oldest
}
