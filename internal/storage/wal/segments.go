package wal

import (
	"context"
	"errors"
)

// Segments stores numbered byte strings. Positive numbers are the log, 0 is the marker that says that the log is
// whole, and negative numbers are quarantined data for an operator. [Folder] implements it, and so does a table in
// Postgres. Only one node at a time, which holds a lease on the database, can write to that table. A write to it whose
// outcome is unknown can safely be repeated.
type Segments interface {
	// Prepare creates the folder or table if it is missing. It does not disturb a process that uses the log.
	Prepare(ctx context.Context) error
	// List returns the numbers in any order, and none if the folder or table is missing.
	List(ctx context.Context) ([]int64, error)
	// Read returns nil for a segment that does not exist.
	Read(ctx context.Context, segment int64) ([]byte, error)
	// Append adds data to a segment whose length is offset. Only a Folder needs a sync afterwards.
	Append(ctx context.Context, segment, offset int64, data []byte) error
	// Replace is atomic and durable. Empty data removes the segment.
	Replace(ctx context.Context, segment int64, data []byte) error
	// Name tells an operator where a segment is.
	Name(segment int64) string
}

// isQuarantined reports whether a segment holds data that no replay reads.
func isQuarantined(segment int64) bool { return segment < 0 }

// ErrUnfit is wrapped by errors that a retry cannot fix. The message says what to do.
var ErrUnfit = errors.New("the write-ahead log cannot be used")

// Errors of a database's [Segments].
var (
	// ErrLost comes from an Append that has succeeded: the database lacks earlier records, and perhaps saves.
	ErrLost = errors.New("the database has lost commits, as in a failover or a restore, or was damaged")
	// ErrRestarted comes from an Append that has succeeded: the database has all earlier records, but may lack the
	// rooms that were saved to it after the last of them.
	ErrRestarted = errors.New("the database has restarted or failed over")
	// ErrUnreadable means damage to the table's own storage in Postgres, which only the node that writes the log can remove.
	ErrUnreadable = errors.New("the table of the write-ahead log has a damaged page")
)
