package engine

import "slices"

// export answers a read of the whole room. The record is never empty; see driver.Export.
func (s *State) export(a *Answer, now int64) {
	whole := s.doc.noted()
	whole.Created, whole.Bans, whole.Writes = s.exists(), whole.banned("", now), nil
	if whole.Created {
		whole.Deleted = 0
	}
	if !whole.Created && whole.Deleted == 0 && len(whole.Bans) == 0 {
		a.Refused, a.Detail = "no room", "nothing is stored for it"
		return
	}
	a.Snapshot = s.doc.Snapshot().withRecord(whole)
}

func (s *Snapshot) withRecord(r Record) *Snapshot {
	t := *s
	t.record = &r
	return &t
}

// Bans returns the bans in the snapshot's record, including any that have expired.
func (s *Snapshot) Bans() []Ban {
	if s.record == nil {
		return nil
	}
	return slices.Clone(s.record.Bans)
}

// WithBans returns a copy of s with other bans.
func (s *Snapshot) WithBans(bans []Ban) *Snapshot {
	var r Record
	if s.record != nil {
		r = *s.record
	}
	r.Bans, r.Created = bans, r.Created && s.timestamp == 0
	return s.withRecord(r)
}

// ClosedUntil returns the [Clock] time until which a deleted room refuses joins, or 0 if the room is
// not deleted.
func (s *Snapshot) ClosedUntil() int64 {
	if s.record == nil {
		return 0
	}
	return s.record.Deleted
}

// OnlyBans reports whether the snapshot is of a room that never existed, but from which clients were
// banned.
func (s *Snapshot) OnlyBans() bool {
	r := s.record
	return r != nil && len(r.Bans) > 0 && !r.Created && r.Deleted == 0 && s.timestamp == 0 && s.Len() == 0
}
