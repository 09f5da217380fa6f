package engine

import "errors"

// ErrUpgrading means that nothing was done, because the request needs a newer release on all nodes.
var ErrUpgrading = errors.New("the cluster has nodes of an earlier release, or had some a few seconds ago")

// Restored is the outcome of a restore. It counts components.
type Restored struct {
	Timestamp int64 `json:"timestamp"` // of the document afterwards
	Created   int   `json:"created"`
	Changed   int   `json:"changed"`
	Deleted   int   `json:"deleted"`
}

// Outcome returns the outcome of a restore, from the answer to its request.
func (a *Answer) Outcome() (Restored, error) {
	if a.Restored == nil {
		return Restored{}, ErrUpgrading // an earlier release does nothing with a request that it does not know
	}
	return *a.Restored, nil
}

// restore carries out an [AskRestore].
func (s *State) restore(a *Answer, r *Request, limits *Limits, now int64) {
	to, err := ParseSnapshot(r.Text)
	if err != nil {
		a.Refused, a.Detail = "bad snapshot", err.Error()
		return
	}
	patches, n := CountedDifference(s.doc.Snapshot(), to)
	if !r.DryRun {
		record := s.doc.record
		s.doc.supersede()
		s.history.as(ChangeRestore)
		if !s.edit(a, r.Client, patches, limits, now) {
			s.doc.record = record
			return
		}
	}
	n.Timestamp = s.doc.timestamp
	a.Restored = &n
}
