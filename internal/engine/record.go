package engine

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"
)

// Record is the state a room keeps in addition to its document. It travels with the document's
// snapshots and is immutable: a room updates it by replacing it. All times are [Clock] values.
type Record struct {
	// Created indicates that the room was created but has no document yet.
	Created bool `json:"created,omitempty"`
	// Deleted is the time until which a deleted room refuses joins. It is 0 if the room was never
	// deleted or has been recreated.
	Deleted int64 `json:"deleted,omitempty"`
	Bans    []Ban `json:"bans,omitempty"`
	// Writes lists the writes that had an idempotency key, oldest first.
	Writes []KeyedWrite `json:"writes,omitempty"`
	// Fills lists the latest answers to a resync, oldest first.
	Fills []Fill `json:"fills,omitempty"`
	// Superseded is the timestamp before which no lost change is taken back, because the room has been
	// restored or deleted since.
	Superseded int64 `json:"superseded,omitempty"`
	// Erased is the timestamp of the latest erasure, or 0.
	Erased int64 `json:"erased,omitempty"`
	// Cured is the timestamp of the latest repair. A page that was last here before it gets the whole document.
	Cured int64 `json:"cured,omitempty"`
	// Doubted has the ends of the recent [Forgotten] ranges that are no sign of a loss; see credit.go.
	// A negative first entry is where a range ended before a restricted page's claim last made it longer.
	Doubted []int64 `json:"doubted,omitempty"`
}

// Ban keeps a client out of a room.
type Ban struct {
	Client string `json:"clientId"`
	Until  int64  `json:"until"` // a [Clock]
	Reason string `json:"reason,omitempty"`
}

// KeyedWrite records a write so that a retry gets the same result.
type KeyedWrite struct {
	Key       string `json:"k"` // idempotency key; see [Write]
	Body      string `json:"b"` // distinguishes different writes with the same key
	Timestamp int64  `json:"t"` // the result
	Until     int64  `json:"u"` // when the entry expires
	// Restored is the result of a restore.
	Restored *Restored `json:"r,omitempty"`
	// Created is the result of creating the room.
	Created *Info `json:"c,omitempty"`
}

const (
	// maxBans and maxKeyed bound a room's bans and remembered writes. The oldest entry is evicted
	// first.
	maxBans, maxKeyed = 1000, 4096
	// keyedFor is how long a write is remembered, and keyedLeast is the minimum when there are
	// many. It is better to refuse a new write than to forget one that may still be retried.
	keyedFor, keyedLeast = 24 * 3600 * clockSecond, 5 * 60 * clockSecond
)

// noted returns the room's record, or the zero Record if it has none.
func (d *Document) noted() Record {
	if d.record == nil {
		return Record{}
	}
	return *d.record
}

// note replaces the record.
func (d *Document) note(r Record) { d.record = &r }

// ban returns the client's active ban, if any.
func (r *Record) ban(client string, now int64) (Ban, bool) {
	for _, b := range r.Bans {
		if b.Client == client && b.Until > now {
			return b, true
		}
	}
	return Ban{}, false
}

// banned returns the active bans, excluding the given client's.
func (r *Record) banned(but string, now int64) []Ban {
	return slices.DeleteFunc(slices.Clone(r.Bans), func(b Ban) bool { return b.Client == but || b.Until <= now })
}

// mayWrite reports whether another write with a key can be remembered.
func (r *Record) mayWrite(now int64) bool {
	return len(r.Writes) < maxKeyed || r.Writes[0].Until-keyedFor+keyedLeast <= now
}

// written records a write that had a key.
func (r *Record) written(w KeyedWrite, now int64) {
	list := r.Writes
	for len(list) > 0 && (len(list) >= maxKeyed || list[0].Until <= now) {
		list = list[1:]
	}
	r.Writes = append(slices.Clone(list), w)
}

// keptRecord is a record plus the fields that only a checkpoint stores.
type keptRecord struct {
	Record
	Noticed *NoticeMark `json:"noticed,omitempty"`
}

// Record returns the room's record and [NoticeMark] as JSON, or nil if the room never had either.
func (s *Snapshot) Record() json.RawMessage {
	var r keptRecord
	if s.record != nil {
		r.Record = *s.record
	}
	if s.noticed != (NoticeMark{}) {
		r.Noticed = &s.noticed
	} else if s.record == nil {
		return nil
	}
	b, _ := json.Marshal(r) // strings and numbers cannot fail
	return b
}

// Deleted reports whether the room was deleted and not recreated.
func (s *Snapshot) Deleted() bool { return s.record != nil && s.record.Deleted != 0 }

// ChangedAt returns the time of the last change of s as a [Clock] value, or 0 if that is not known.
func ChangedAt(s *Snapshot) int64 { return s.changed }

// WithChanged returns a copy of s with the given time of last change.
func (s *Snapshot) WithChanged(at time.Time) *Snapshot {
	t := *s
	t.changed = Clock(at)
	return &t
}

// WithRecord returns a copy of s with a record from [Snapshot.Record]. Any error wraps
// [ErrBadSnapshot].
func (s *Snapshot) WithRecord(text json.RawMessage) (*Snapshot, error) {
	t := *s
	t.record, t.noticed = nil, NoticeMark{}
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
