package wal

import (
	"context"

	"github.com/weftsync/weft/internal/engine/document"
)

// readerMemory is [Config.Memory] for a command. It is the minimum with which a replay keeps historyBytes of changes.
const readerMemory = historyBytes / 2

// Read reads a log without changing it, for [Tails.Load]. from may be nil. Beside a running node, call Read before you
// list the rooms, since the node removes changes from the log as it saves them.
func Read(ctx context.Context, from Segments) (*Tails, error) {
	return readOnly(ctx, from, readerMemory)
}

// readOnly reads a log for a process that saves no room, and so never frees the cache.
func readOnly(ctx context.Context, from Segments, memory int64) (*Tails, error) {
	t, err := readWithin(ctx, from, memory)
	if err != nil {
		return nil, err
	}
	t.cache.sliding = true
	return t, nil
}

// Load returns a stored room with all changes that the log had when it was read. If a running node has removed some of
// them since, it has saved them, so Load calls stored again. A large log is read least often if the rooms are loaded in
// byte order. files is [StorageInfo.Files].
func (t *Tails) Load(ctx context.Context, room string, files bool, stored func() (*document.Snapshot, error)) (Replayed, error) {
	var trimmedBytes int64
	for {
		s, err := stored()
		if err != nil {
			return Replayed{}, err
		}
		r, err := t.replay(ctx, room, s, files)
		if err != nil || r.trimmedBytes <= trimmedBytes {
			return r, err
		}
		trimmedBytes = r.trimmedBytes
	}
}
