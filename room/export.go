package room

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
)

// Exporter is a [Host] that can give a backup everything it stores. A [Manager] and a cluster node
// implement it.
type Exporter interface {
	// ExportIDs lists, like [Host.List], the id of every room for which something may be stored,
	// including rooms that were deleted or cannot be read.
	ExportIDs(ctx context.Context, o ListOptions) (ids []string, more bool, err error)
	// Export reads a room's document together with its bans and, if the room was deleted, its
	// tombstones and deletion: see [Snapshot.Bans] and [Snapshot.ClosedUntil]. It returns [ErrNoRoom]
	// if none of these exists.
	Export(ctx context.Context, room string) (*Snapshot, error)
}

// Unlister is a [Lister], or a [Host] that uses one, which can tell what its list leaves out.
type Unlister interface {
	// Unlisted names stored data that looks like a room but is not listed, such as a link.
	Unlisted(ctx context.Context) ([]string, error)
}

var _ Exporter = (*Manager)(nil)

// ExportIDs implements [Exporter].
func (m *Manager) ExportIDs(ctx context.Context, o ListOptions) (ids []string, more bool, err error) {
	limit := cmp.Or(o.Limit, 100)
	ids, _, more, err = m.candidates(ctx, o.Prefix, o.After, limit+1)
	return ids[:min(len(ids), limit)], more, err
}

// Unlisted implements [Unlister].
func (m *Manager) Unlisted(ctx context.Context) ([]string, error) {
	if storage, ok := m.config.Storage.(Unlister); ok {
		return storage.Unlisted(ctx)
	}
	return nil, nil
}

// Export implements [Exporter].
func (m *Manager) Export(ctx context.Context, id string) (*Snapshot, error) {
	return Export(ctx, m, id, m.ask)
}

// Export implements [Exporter.Export] for a host that sends requests to its rooms with ask.
//
// In a cluster that is being upgraded, the room's owner may not know [Request.Whole]. It then
// answers as to any read: with no record, or with a refusal that has no detail.
func Export(ctx context.Context, h Host, id string, ask func(context.Context, string, *Request) (*Answer, error)) (*Snapshot, error) {
	a, err := ask(ctx, id, &Request{Kind: AskRead, Whole: true})
	if errors.Is(err, ErrNoRoom) && a.Detail == "" {
		return nil, fmt.Errorf("%w, and those cannot export a deleted room", ErrUpgrading)
	}
	if err != nil {
		return nil, err
	}
	if a.Snapshot.record != nil {
		return a.Snapshot.WithBans(a.Snapshot.Bans()), nil
	}
	bans, err := h.Bans(ctx, id)
	return a.Snapshot.withRecord(Record{Created: true}).WithBans(bans), err
}

// export answers a read of the whole room. The record is never empty; see [Export].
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
