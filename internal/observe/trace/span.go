package trace

import (
	"crypto/sha256"
	"encoding/binary"
	"time"
)

// This file reports where individual edits spend their time, on one node or across several, so
// that a program can export it, for example to OpenTelemetry. It is the only tracing API that rooms
// and cluster nodes depend on.

// Recorder receives finished spans, in any order, from everything that handles an edit. It decides
// which edits to sample. It must be safe for concurrent use. It is called with rooms locked, so it
// must return at once.
type Recorder interface{ Record(Span) }

// Name identifies the stage that a span measures.
type Name string

// The spans of an edit. All others are children of the first.
const (
	Edit      Name = "edit"      // from the socket read until the ack is handed to that socket
	Append    Name = "append"    // cluster only: from the read until the edit is in the log
	Apply     Name = "apply"     // from the append (single node: the read) until the room has applied it
	Broadcast Name = "broadcast" // from the append (single node: the apply) until a node has handed it to the other sockets
)

// Span is a part of the time that an edit took.
type Span struct {
	Trace        ID
	Name         Name
	Began, Ended time.Time
	Room         string
	Session      string // the session that made the edit
}

// ID identifies an edit. It is effectively random, and all nodes derive the same value without
// coordination.
type ID [16]byte

// IDOf returns the trace of the edit that brought room to timestamp. A room that was rolled back
// reuses timestamps, so when distinguishes such edits by their time.
func IDOf(room string, timestamp int64, when uint64) ID {
	b := binary.BigEndian.AppendUint64([]byte(room), uint64(timestamp))
	sum := sha256.Sum256(binary.BigEndian.AppendUint64(b, when))
	return ID(sum[:])
}
