package engine

import (
	"errors"
	"time"
)

// ErrUpgrading means that nothing was done, because the request needs a newer release on all nodes.
var ErrUpgrading = errors.New("the cluster has nodes of an earlier release, or had some a few seconds ago")

// ErrErased means that nothing was done, because the room has been erased since the request's [Past].
var ErrErased = errors.New("the room has been erased")

// ErrDamaged means that an object of the archive is not what was written.
var ErrDamaged = errors.New("the room is damaged in the archive")

// Restored is the outcome of a restore. It counts components.
type Restored struct {
	Timestamp int64 `json:"timestamp"` // of the document afterwards
	Created   int   `json:"created"`
	Changed   int   `json:"changed"`
	Deleted   int   `json:"deleted"`
	// Entities counts shapes. One is created with its first component, and deleted with its last.
	Entities Counts `json:"entities,omitzero"`
	// Revived means that the room had been deleted.
	Revived bool `json:"revived,omitempty"`
	// From and FromTime are the timestamp and the time of the state that was taken from the history.
	From     int64     `json:"from,omitempty"`
	FromTime time.Time `json:"fromTime,omitzero"`
}

// Outcome returns the outcome of a restore, from the answer to its request.
func (a *Answer) Outcome() (Restored, error) {
	if a.Restored == nil {
		return Restored{}, ErrUpgrading // an earlier release does nothing with a request that it does not know
	}
	return *a.Restored, nil
}

// Past says where in a room's history the content of a request comes from.
type Past struct {
	// From is the earliest timestamp that it comes from. After a later erasure, the request is refused.
	From int64 `json:"from"`
	// Time is when the state that a restore goes back to came about, as a [Clock] value.
	Time int64 `json:"time,omitempty"`
	// Upto is the last timestamp that a revert has taken into account.
	Upto int64 `json:"upto,omitempty"`
	// Undoes is for the history, which records what a revert has undone.
	Undoes Selection `json:"undoes,omitzero"`
	// Revives lets the request bring back a deleted room.
	Revives bool `json:"revives,omitempty"`
}

// fromPast carries out a request that has a [Past].
func (s *State) fromPast(a *Answer, r *Request, limits *Limits, now int64) {
	record, do, revives := s.doc.noted(), s.restore, r.Past.Revives
	if r.Kind == AskRevert { // it undoes only the deletion that it knows of
		do, revives = s.revert, revives && s.doc.timestamp <= r.Past.Upto
	}
	s.history.cite(r.Past)
	switch gone := !s.exists() || record.Deleted > now; {
	case r.Past.From < record.Erased:
		a.Refused = "erased"
	case gone && (record.Deleted == 0 || !revives):
		a.Refused = "no room"
	default:
		s.guard(a, r, now, func() {
			if do(a, r, limits, now); a.Restored == nil {
				return
			}
			if a.Restored.Revived = gone; r.Past.Time != 0 {
				a.Restored.From, a.Restored.FromTime = r.Past.From, FromClock(r.Past.Time)
			}
		})
	}
}

// restore carries out an [AskRestore].
func (s *State) restore(a *Answer, r *Request, limits *Limits, now int64) {
	to, err := ParseSnapshot(r.Text)
	if err != nil {
		a.Refused, a.Detail = "bad snapshot", err.Error()
		return
	}
	keys := r.Keys
	if limits.has(edition3) {
		keys = withComponents(keys, s.doc.Snapshot())
	}
	from, record := s.doc.only(keys), s.doc.record
	if r.OnlyDeleted {
		from, to = new(Snapshot), s.doc.lacking(to)
	} else if r.Keys == nil && !r.DryRun {
		s.doc.supersede()
	}
	if r.OnlyDeleted || r.Keys != nil {
		s.doc.completeEntities(from, to)
	}
	if s.replace(a, r, ChangeRestore, from, to, limits, now); a.Refused != "" {
		s.doc.record = record
	}
}

// lacking returns the components of s that d does not have.
func (d *Document) lacking(s *Snapshot) *Snapshot {
	lacked := new(Snapshot)
	for _, c := range s.components() {
		if d.liveComponent([]byte(c.key)) == nil {
			lacked.add(c)
		}
	}
	return lacked
}

// replace turns from, which is a part of the document, into to, as one change.
func (s *State) replace(a *Answer, r *Request, kind ChangeKind, from, to *Snapshot, limits *Limits, now int64) {
	patches, n := CountedDifference(from, to)
	revives := r.Past != nil && r.Past.Revives && s.doc.noted().Deleted != 0
	if revives && n == (Restored{}) {
		patches = []byte("[{}]") // any change brings a room back
	}
	s.history.as(kind)
	w := &write{limits: limits, now: now, client: r.Client, restores: true, dryRun: r.DryRun}
	w.authors, _ = s.doc.authorsIn(to, false)
	if !s.edit(a, w, patches) {
		return
	}
	if w.unborn > 0 {
		n.Created, n.Entities.Created = n.Created-len(keySet(&w.Correct)), n.Entities.Created-w.unborn
	}
	s.ending = s.ending && (!revives || r.DryRun) // a deletion that has yet to be reported is no longer true
	n.Timestamp = s.doc.timestamp
	a.Restored = &n
}
