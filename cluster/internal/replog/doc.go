// Package replog holds the cluster's replication logic, free of I/O and clocks. A [Sender] numbers
// the batches that an edge appends to a partition's log, a [Replica] computes the partition's rooms
// from checkpoints and that log, and a [Receiver] deduplicates the owners' outputs. A [Batch] is a
// log entry, and a [Bundle] is a group of outputs from an owner to one edge. A [Cursor] plans an
// owner's reads, and a [SaveSchedule] its saves.
//
// The tests run them in a simulator in which Redis, nodes and clients fail in every way.
package replog
