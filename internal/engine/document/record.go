package document

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/weftsync/weft/internal/engine/meta"
)

// Record returns the room's record, or the zero Record if it has none.
func (d *Document) Record() meta.Record {
	if d.record == nil {
		return meta.Record{}
	}
	return *d.record
}

// SetRecord replaces the record.
func (d *Document) SetRecord(r meta.Record) { d.record = &r }

// Version changes whenever a room's timestamp or record changes. Versions can be compared with ==.
type Version struct {
	Timestamp int64
	record    *meta.Record
}

// VersionOf returns the current version of d.
func VersionOf(d *Document) Version { return Version{d.timestamp, d.record} }

// RecordOf returns the record of s, or the zero Record if it has none.
func RecordOf(s *Snapshot) meta.Record { return *cmp.Or(s.record, &meta.Record{}) }

// WithRecord returns a copy of s with another record.
func WithRecord(s *Snapshot, r meta.Record) *Snapshot {
	t := *s
	t.record = &r
	return &t
}

// keptRecord is a record plus the fields that only a checkpoint stores.
type keptRecord struct {
	meta.Record
	Noticed *meta.NoticeMark `json:"noticed,omitempty"`
}

// Record returns the room's record and [meta.NoticeMark] as JSON, or nil if the room never had either.
func (s *Snapshot) Record() json.RawMessage {
	var r keptRecord
	if s.record != nil {
		r.Record = *s.record
	}
	if s.noticed != (meta.NoticeMark{}) {
		r.Noticed = &s.noticed
	} else if s.record == nil {
		return nil
	}
	b, _ := json.Marshal(r) // strings and numbers cannot fail
	return b
}

// WithRecord returns a copy of s with a record from [Snapshot.Record]. Any error wraps
// [ErrBadSnapshot].
func (s *Snapshot) WithRecord(text json.RawMessage) (*Snapshot, error) {
	t := *s
	t.record, t.noticed = nil, meta.NoticeMark{}
	if text != nil {
		r := new(keptRecord)
		if err := json.Unmarshal(text, r); err != nil {
			return nil, fmt.Errorf("%w: the record is invalid", ErrBadSnapshot)
		}
		t.record = &r.Record
		if r.Noticed != nil {
			t.noticed = *r.Noticed
		}
	}
	return &t, nil
}

// SameAs reports whether two snapshots of one room have the same timestamp and record.
func (s *Snapshot) SameAs(other *Snapshot) bool {
	text := func(s *Snapshot) []byte {
		return WithRecord(s, RecordOf(s)).WithoutNotices().Record()
	}
	return s.timestamp == other.timestamp && bytes.Equal(text(s), text(other))
}

// Deleted reports whether the room was deleted and not recreated.
func (s *Snapshot) Deleted() bool { return s.record != nil && s.record.Deleted != 0 }

// ClosedUntil returns the [meta.Clock] time until which a deleted room refuses joins, or 0 if the room is
// not deleted.
func (s *Snapshot) ClosedUntil() int64 { return RecordOf(s).Deleted }

// Erased returns the timestamp of the room's latest erasure, or 0.
func (s *Snapshot) Erased() int64 { return RecordOf(s).Erased }

// Bans returns the bans in the snapshot's record, including any that have expired.
func (s *Snapshot) Bans() []meta.Ban { return slices.Clone(RecordOf(s).Bans) }

// WithBans returns a copy of s with other bans.
func (s *Snapshot) WithBans(bans []meta.Ban) *Snapshot {
	r := RecordOf(s)
	r.Bans, r.Created = bans, r.Created && s.timestamp == 0
	return WithRecord(s, r)
}

// MeasuresOf returns the measures of s, including any that have ended.
func MeasuresOf(s *Snapshot) []meta.Measure { return meta.Measures(RecordOf(s), 0) }

// OnlyBans reports whether the snapshot is of a room that never existed, but which has bans or grants.
func (s *Snapshot) OnlyBans() bool {
	r := s.record
	return r != nil && len(r.Bans)+len(r.Subjects) > 0 && !r.Created && r.Deleted == 0 && s.timestamp == 0 && s.Len() == 0
}

// ChangedAt returns the time of the last change of s as a [meta.Clock] value, or 0 if that is not known.
func ChangedAt(s *Snapshot) int64 { return s.changed }

// WithChanged returns a copy of s with the given time of last change.
func (s *Snapshot) WithChanged(at time.Time) *Snapshot {
	t := *s
	t.changed = meta.Clock(at)
	return &t
}

// Noticed returns the room's notice mark as of the snapshot. The mark is included in
// [Snapshot.Record], for checkpoints paired with a notice log, but not in the snapshot's JSON.
func (s *Snapshot) Noticed() meta.NoticeMark { return s.noticed }

// Unreported reports whether the document had changes that no notice covered.
func (s *Snapshot) Unreported() bool { return s.noticed.Last != 0 && s.noticed.Changed != s.timestamp }

// WithoutNotices returns a copy of s without its [meta.NoticeMark], which means nothing outside a checkpoint.
func (s *Snapshot) WithoutNotices() *Snapshot {
	t := *s
	t.noticed = meta.NoticeMark{}
	return &t
}

// Info describes the document. The caller fills in the room's id, owner and sessions.
func (d *Document) Info() meta.Info {
	return InfoOf(&Snapshot{timestamp: d.timestamp, size: d.size, changed: d.changed, slabs: d.slabs})
}

// InfoOf is [Document.Info] for a snapshot.
func InfoOf(s *Snapshot) meta.Info {
	info := meta.Info{Timestamp: s.timestamp, Bytes: s.size}
	for range s.slabs.Live() {
		info.Keys++
	}
	if s.changed > 0 {
		info.LastChange = new(meta.FromClock(s.changed))
	}
	return info
}

// Forgotten returns the ranges of timestamps that may have been issued and lost, in order. The
// caller must not modify the result.
func (s *Snapshot) Forgotten() []meta.Forgotten { return s.gaps }

// Follows reports whether the document has had the given timestamp, as opposed to having lost it or not
// having reached it.
func (s *Snapshot) Follows(timestamp int64) bool {
	return timestamp <= s.timestamp && !slices.ContainsFunc(s.gaps, func(f meta.Forgotten) bool { return f.After < timestamp && timestamp < f.Before })
}

// Forget returns a copy of s which records that the room may have issued later timestamps, all of
// them lower than now, a [meta.Clock] value.
func (s *Snapshot) Forget(now int64) *Snapshot {
	t := *s
	t.gaps = s.gaps.With(s.timestamp, now)
	return &t
}

// resumeMargin is how far a room skips if the clock is behind it: more changes than can have been lost.
const resumeMargin = 60 * meta.Second

// Resume is [Snapshot.Forget] for a clock that may be behind the clocks of the room's earlier owners.
func (s *Snapshot) Resume(now int64) *Snapshot {
	reached := s.timestamp
	for _, f := range s.gaps {
		reached = max(reached, f.Before)
	}
	if now <= reached+1 {
		now = reached + resumeMargin
	}
	return s.Forget(now)
}
