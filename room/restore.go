package room

import (
	"context"
	"errors"
	"fmt"
)

// Restorer is a [Host] that can put a room back to an earlier document. A [Manager] and a cluster node
// are Restorers.
type Restorer interface {
	// Restore makes the changes of [Difference] as one step in the room's order, whatever others write
	// meanwhile. It may return the errors of [Host.Write], and [ErrUpgrading].
	Restore(ctx context.Context, room string, r Restore) (Restored, error)
}

// ErrUpgrading means that nothing was done, because the request needs a newer release on all nodes.
var ErrUpgrading = errors.New("the cluster has nodes of an earlier release, or had some a few seconds ago")

// Restore says what to put a room back to.
type Restore struct {
	Document *Snapshot
	// DryRun only counts what would change.
	DryRun bool
	// Client, If, Key and Body are as in [Write].
	Client    string
	If        *int64
	Key, Body string
}

// Restored is the outcome of a restore. It counts components.
type Restored struct {
	Timestamp int64 `json:"timestamp"` // of the document afterwards
	Created   int   `json:"created"`
	Changed   int   `json:"changed"`
	Deleted   int   `json:"deleted"`
}

// NewRestore returns the request for a restore.
func NewRestore(r Restore) (*Request, error) {
	if r.Document == nil {
		return nil, fmt.Errorf("%w: there is no document", ErrBadSnapshot)
	}
	q := &Request{Kind: AskRestore, Client: r.Client, If: r.If, DryRun: r.DryRun, Text: r.Document.wrapLive(`{"timestamp":0,"state":`, "}")}
	if !r.DryRun {
		q.setKey(r.Key, r.Body)
	}
	return q, nil
}

// Outcome returns the outcome of a restore, from the answer to its request.
func (a *Answer) Outcome() (Restored, error) {
	if a.Restored == nil {
		return Restored{}, ErrUpgrading // an earlier release does nothing with a request that it does not know
	}
	return *a.Restored, nil
}

// Restore implements [Restorer].
func (m *Manager) Restore(ctx context.Context, id string, r Restore) (Restored, error) {
	q, err := NewRestore(r)
	if err != nil {
		return Restored{}, err
	}
	a, err := m.ask(ctx, id, q)
	if err != nil {
		return Restored{}, err
	}
	return a.Outcome()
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
		if !s.edit(a, r.Client, patches, limits, now) {
			s.doc.record = record
			return
		}
	}
	n.Timestamp = s.doc.timestamp
	a.Restored = &n
}
