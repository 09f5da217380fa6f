package room

import (
	"context"
	"time"
)

// Guarder is a [Host] that can create and delete a room on a condition, and only once however often
// it is asked. A [Manager] and a cluster node are Guarders.
//
// Besides the errors of [Host.Create] and [Host.Delete], its methods may return [ErrChanged],
// [ErrKeyReused], [ErrManyKeys] and [ErrUpgrading].
type Guarder interface {
	// CreateGuarded is [Host.Create] with a guard. A repeat returns the first result.
	CreateGuarded(ctx context.Context, room string, s *Snapshot, g Guard) (Info, error)
	// DeleteGuarded is [Host.Delete] with a guard.
	DeleteGuarded(ctx context.Context, room string, closedFor time.Duration, g Guard) error
}

// Guard is checked in the same step of a room's order as the request that it guards. Its fields are
// as in [Write]. A room remembers its keys when it is deleted and created again.
type Guard struct {
	If        *int64
	Key, Body string
}

// guarded maps each guarded kind of request to what it does. They are kinds of their own because an
// earlier release would ignore the guard of a kind that it knows, and carry the request out.
var guarded = map[RequestKind]RequestKind{AskGuardedCreate: AskCreate, AskGuardedDelete: AskDelete}

// Unguarded returns the kind that has the same effect, without a [Guard].
func (k RequestKind) Unguarded() RequestKind {
	if plain, ok := guarded[k]; ok {
		return plain
	}
	return k
}

// NewGuardedCreate is [NewCreate] with a guard.
func NewGuardedCreate(s *Snapshot, g Guard) (*Request, error) {
	r, err := NewCreate(s)
	r.Kind, r.If = AskGuardedCreate, g.If
	r.setKey(g.Key, g.Body)
	return r, err
}

// NewGuardedDelete is [NewDelete] with a guard.
func NewGuardedDelete(closedFor time.Duration, g Guard) *Request {
	r := NewDelete(closedFor)
	r.Kind, r.If = AskGuardedDelete, g.If
	r.setKey(g.Key, g.Body)
	return r
}

// GuardedOutcome returns the outcome of a guarded request, from the result of asking it.
func GuardedOutcome(a *Answer, err error) (Info, error) {
	switch {
	case a != nil && a.Refused != roomFailed && !a.Guarded:
		return Info{}, ErrUpgrading
	case err != nil:
		return Info{}, err
	}
	return a.Info, nil
}

// CreateGuarded implements [Guarder].
func (m *Manager) CreateGuarded(ctx context.Context, id string, s *Snapshot, g Guard) (Info, error) {
	r, err := NewGuardedCreate(s, g)
	if err != nil {
		return Info{}, err
	}
	return GuardedOutcome(m.ask(ctx, id, r))
}

// DeleteGuarded implements [Guarder].
func (m *Manager) DeleteGuarded(ctx context.Context, id string, closedFor time.Duration, g Guard) error {
	_, err := GuardedOutcome(m.ask(ctx, id, NewGuardedDelete(closedFor, g)))
	return err
}

// repeats reports whether the room remembers a request's key. If so, it fills in the answer.
func (s *State) repeats(a *Answer, r *Request, now int64) bool {
	if r.Key == "" {
		return false
	}
	for _, w := range s.doc.noted().Writes {
		if w.Key != r.Key || w.Until <= now {
			continue
		}
		if w.Body != r.Body {
			a.Refused = "key reused"
		}
		a.Info = s.info()
		if w.Created != nil {
			a.Info = *w.Created
		}
		a.Info.Timestamp, a.Restored, a.repeated = w.Timestamp, w.Restored, true
		return true
	}
	return false
}

// guard carries out a request that is no repeat by calling do, unless its key or its condition
// stands in the way.
func (s *State) guard(a *Answer, r *Request, now int64, do func()) {
	switch record := s.doc.noted(); {
	case r.Key != "" && !record.mayWrite(now):
		a.Refused = "too many keys"
	case r.If != nil && *r.If != s.doc.timestamp && (r.Keys == nil || s.doc.changedAfter(*r.If, r.Keys)):
		a.Refused = "changed"
	default:
		if do(); a.Refused == "" {
			s.remember(a, r, now)
		}
	}
}

// remember keeps the outcome of a request that has a key.
func (s *State) remember(a *Answer, r *Request, now int64) {
	if r.Key == "" {
		return
	}
	w := KeyedWrite{Key: r.Key, Body: r.Body, Timestamp: s.doc.timestamp, Until: now + keyedFor, Restored: a.Restored}
	if r.Kind == AskGuardedCreate {
		info := s.info()
		w.Created = &info
	}
	record := s.doc.noted()
	record.written(w, now)
	s.doc.note(record)
}

// changedAfter reports whether any of keys was written after timestamp, or the document has not
// reached timestamp.
func (d *Document) changedAfter(timestamp int64, keys []string) bool {
	for _, key := range keys {
		if at, known := d.index[key]; known && d.at(at).changedAfter(timestamp) {
			return true
		}
	}
	return timestamp > d.timestamp
}
