package wal

import "context"

// FolderName is the name of the log's folder within a data folder or a folder archive.
const FolderName = ".weft.wal"

// BesideStorage is the name of the log's folder within the data folder of a node whose storage is elsewhere. It differs
// from [FolderName], since that data folder may still have its own rooms and log.
const BesideStorage = "wal"

// StorageInfo is the part of a storage that concerns the log.
type StorageInfo struct {
	// Segments is the storage's own place for a log, or nil if it has none.
	Segments Segments
	// ID identifies a storage whose lease or lock the caller holds. It has no space, and may be empty.
	ID string
	// Location is that storage's path or URL, which tells a copy from its original. It may be empty.
	Location string
	// Files means that people may replace the stored rooms, which therefore get checksums.
	Files bool

	// Place is where the storage's last node kept its log: [InStorage], an absolute path, or "" if it had none or did
	// not say.
	Place string
	// Unsettled means that the last node has not stopped cleanly.
	Unsettled bool
	// Bare means that a data folder had rooms, but neither a lock file nor a log.
	Bare bool
	// SetPlace records the Place for the next process. It is nil if the storage cannot.
	SetPlace func(ctx context.Context, place string) error
	// Preview returns a read-only view of an archive, of that archive's type, in which one room has its changes in the
	// log. It is nil for other storages.
	Preview func(ctx context.Context, tails *Tails, id string) (view any, err error)
}

// SegmentsOf returns the place that an archive's backend has for a log, or nil. Such a backend may accept writes only while
// the archive's lease has the token.
func SegmentsOf(backend any, token string) Segments {
	if b, ok := backend.(interface{ LogSegments(token string) Segments }); ok {
		return b.LogSegments(token)
	}
	return nil
}
