package wal

import (
	"cmp"
	"context"

	"github.com/weftsync/weft/internal/engine/document"
)

// Pending lists the rooms whose tails from the previous process are not saved yet, in byte order. l may be nil.
func (l *Log) Pending() []string {
	if l == nil {
		return nil
	}
	return l.tails.Rooms()
}

// IsPending reports whether [Log.Pending] has a room. l may be nil.
func (l *Log) IsPending(room string) bool { return l != nil && l.tails.Has(room) }

// Load replays a room's tail onto the stored room, which may be nil, and returns the writer for its further changes.
// If the result has changed, the caller must save it. files is [StorageInfo.Files]. l may be nil.
func (l *Log) Load(ctx context.Context, room string, stored *document.Snapshot, files bool) (*Writer, Replayed, error) {
	if l == nil {
		return nil, Replayed{Snapshot: stored}, nil
	}
	if err := l.Adopt(ctx); err != nil {
		return nil, Replayed{}, err
	}
	tail, hasTail := l.tails.lookup(room)
	out := Replayed{Snapshot: stored}
	if hasTail {
		var err error
		if out, err = l.tails.replay(ctx, room, stored, files); err != nil {
			return nil, out, err
		}
	}
	if out.Lost != nil {
		if err := l.trimming.Acquire(ctx); err != nil {
			return nil, out, err
		}
		defer l.trimming.Release()
		if err := l.tails.quarantine(ctx, tail, l.config.Logger, out.Lost); err != nil {
			return nil, out, err
		}
	}
	empty := new(document.Snapshot)
	loaded := cmp.Or(out.Snapshot, empty)
	w := &Writer{
		log:        l,
		room:       room,
		files:      files,
		timestamp:  loaded.Timestamp(),
		loggedKeys: document.RecordOf(loaded).Writes,
		stored:     fingerprintOf(cmp.Or(stored, empty), files),
	}
	switch {
	case out.Changed: // a log that was not whole may not know the stored state
		w.appendSaving(checkpoint{fingerprint: w.stored})
	case hasTail: // nothing of the tail applies, so it may be trimmed
		w.appendCheckpoint(checkpoint{w.Position(), w.stored})
	}
	return w, out, nil
}
