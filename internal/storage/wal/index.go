package wal

import "time"

// segment is the index of a stored segment: which rooms have records in it. It does not hold the records.
type segment struct {
	number        int64
	size          int64 // in bytes
	last          int64 // the highest sequence number
	rooms         map[string]span
	inherited     bool      // it is from an earlier process, and durable
	hasEdits      bool      // this process has appended entries
	unneededSince time.Time // when a trim first found no needed record; guarded by Log.trimming
}

// span is the sequence numbers of the first and the last of some records of a room.
type span struct {
	first int64
	last  int64
}

func newSegment(number int64) *segment { return &segment{number: number, rooms: map[string]span{}} }

// note adds a record to the index.
func (s *segment) note(room string, seq int64) {
	records, known := s.rooms[room]
	if !known {
		records.first = seq
	}
	records.last = seq
	s.rooms[room] = records
	s.last = seq
}

// neededRecords says which records a replay may still need. For each room with a tail, it has the sequence number at which
// the tail begins.
type neededRecords map[string]int64

func (n neededRecords) includes(room string, seq int64) bool { return n[room] != 0 && seq >= n[room] }

// share is how much of a segment is needed.
type share int

const (
	noRecord share = iota
	someRecords
	allRecords
)

func (n neededRecords) shareOf(s *segment) share {
	anyNeeded := false
	anySaved := false
	for room, records := range s.rooms {
		if n.includes(room, records.last) {
			anyNeeded = true
		}
		if !n.includes(room, records.first) {
			anySaved = true
		}
	}
	switch {
	case !anyNeeded:
		return noRecord
	case anySaved:
		return someRecords
	}
	return allRecords
}
