// Package wal is the write-ahead log of a single node. One log has the changes of all rooms that their storage lacks.
//
// # An example
//
// The storage has the room "plan" at timestamp 7. Users edit it three times, and the node saves it after the second edit.
// The log then has these records, each with a sequence number (seq) and a room:
//
//	seq  room  kind        body
//	41   plan  checkpoint  the storage has the records up to 40, and the room at timestamp 7
//	42   plan  entry       the changes from timestamp 7 to 8
//	43   plan  entry       the changes from timestamp 8 to 9
//	44   plan  saving      the records up to 43 are about to be saved
//	45   plan  entry       the changes from timestamp 9 to 10
//	46   plan  checkpoint  the storage has the records up to 43, and the room at timestamp 9
//
// An entry is the effect of one event, and a checkpoint is a save. A sequence number counts the records of all rooms, and a
// timestamp is the version of one room. The tail of "plan" is what its last checkpoint does not cover: the records from 44 on.
//
// The node is killed. The next node loads "plan" at timestamp 9, and compares its fingerprint (the timestamp and two
// checksums) with that in record 46. They match, so it replays the tail, which applies entry 45. Until that node has saved
// the room, the room is pending. If the kill had come before record 46, record 44 would explain why the storage is at 9.
// If the stored room matched no record, as after a backup was put back, the tail would be quarantined: copied to where
// only an operator reads it.
//
// # Other words
//
//   - A segment is a numbered run of records: a file in a folder, or rows in a database. A trim removes the segments whose
//     records are saved.
//   - A record is safe once it outlives the process, and clients may then be sent its change. It is synced once it outlives
//     a power cut. It is missed if a folder could not take it, so that only a save makes its change safe.
//   - A log is whole if it has every unsaved change that a client has been sent. A small segment, the marker, says so.
//   - A segment is torn if it ends in an unfinished record, which a kill explains. Any other invalid bytes are damage. A hole
//     is an entry that is missing from a tail; the entries after it cannot be replayed.
//   - A page is a client in a browser.
//   - A storage "keeps files" if each room is a file that people may replace. Only there do fingerprints cover the content.
//
// A room skips timestamps after every crash, even if the log looks whole. So a log that has silently lost its end
// never causes a timestamp to be issued twice.
//
// # Files
//
// Where a log is:
//
//	segments.go     the interface to a folder or a table
//	folder.go       segments as files
//	lock.go         one process at a time in a folder
//	marker.go       the marker that says that a log is whole; system_*.go identify a boot and a file for it
//	storageinfo.go  what a storage tells the log
//	place.go        finding the log of a storage's last node
//
// What it holds:
//
//	record.go      the bytes of a record
//	entry.go       the body of an entry
//	checkpoint.go  the body of a checkpoint, and fingerprints
//
// Reading:
//
//	scan.go        the valid records of one segment, and its damage
//	tail.go        where one room's records are
//	tails.go       the tails of a whole log
//	cache.go       the records that are in memory for a replay
//	reserve.go     the memory for a replay's result
//	replay.go      whether a tail belongs to a stored room, and what a replay returns
//	pass.go        applying a tail's entries to a document
//	repair.go      removing torn ends and damage
//	quarantine.go  keeping what cannot be replayed
//	reader.go      a command's view of a log, also beside a running node
//	drain.go       emptying a log that will not be used again
//
// Writing:
//
//	log.go       the state of an open log
//	open.go      opening and closing it
//	load.go      loading a room through it
//	writer.go    the appends of one room
//	admit.go     when a change waits for space
//	ballast.go   the space that is reserved for a full disk
//	queue.go     the records that wait for their write
//	disk.go      writes and syncs in a folder
//	database.go  commits, and a database that is rolled back
//	status.go    how slow a log is
//	index.go     which records a segment has, and which of them are needed
//	trim.go      the removal of records that are saved
//	purge.go     the removal of an erased room's records
package wal
