package wal

import "slices"

// tail says where the records are that the replay of one room may need. It does not hold them, and it does not change once
// the log is read.
//
// In a whole log, these are the records since the last checkpoint. Any other log may be part of a copy in which the
// room is older than that checkpoint, so its tails reach back as far as the log does.
type tail struct {
	room     string
	first    int64   // the sequence number at which the tail begins
	last     int64   // the sequence number of the room's last record
	segments []int64 // the numbers of the segments with any record of the room
	bytes    int64   // the size of all records of the room in those segments

	lastEntry    int64 // the sequence number of the last entry; 0 if there is none
	endTimestamp int64 // the room's timestamp after that entry

	states         []checkpoint // the states that the storage may hold: one for each save that has begun or ended, in order
	lastCheckpoint int          // the index in states of the last save that has ended
	savedUpto      int64        // the sequence number of the last record that this save includes
}

// add notes the room's next record, which is in a segment.
func (t *tail) add(segment int64, r record) {
	if n := len(t.segments); n == 0 || t.segments[n-1] != segment {
		t.segments = append(t.segments, segment)
	}
	t.bytes += int64(len(r.raw))
	t.first = min(t.first, r.seq)
	t.last = max(t.last, r.seq)
	if r.kind == kindEntry {
		t.endTimestamp = timestampAfter(r.body)
		t.lastEntry = r.seq
		return
	}
	state := parseCheckpoint(r.body)
	if r.kind == kindCheckpoint {
		t.lastCheckpoint = len(t.states)
		t.savedUpto = state.upto
	}
	t.states = append(t.states, state)
}

// dropSaved lets the tail begin at its last checkpoint.
func (t *tail) dropSaved() {
	t.first = max(t.first, t.savedUpto+1)
	t.states = t.states[t.lastCheckpoint:]
	t.lastCheckpoint = 0
}

// replayStart is the place in a tail at which a replay begins.
type replayStart struct {
	after    int64         // the replay applies the entries after this sequence number
	expected []fingerprint // the states that the storage may hold, from that place on
}

// startFor returns where the replay onto a stored room begins. That is the last checkpoint, unless the room is one of the
// earlier states.
func (t *tail) startFor(stored fingerprint) replayStart {
	from := t.lastCheckpoint
	start := replayStart{after: t.savedUpto}
	for i, state := range slices.Backward(t.states) {
		placeUnknown := i > t.lastCheckpoint && state.upto == 0 // an earlier replay has noted the state that it loaded
		if state.fingerprint != stored || placeUnknown {
			continue
		}
		if i < from {
			from = i
			start.after = state.upto
		}
		break
	}
	for _, state := range t.states[from:] {
		start.expected = append(start.expected, state.fingerprint)
	}
	return start
}

// accepts reports whether the tail continues a stored file. whole is [Tails.Whole].
func (s replayStart) accepts(stored fingerprint, whole bool) bool {
	contradicted := false
	for _, f := range s.expected {
		if f.timestamp != stored.timestamp {
			continue
		}
		if f.contentChecksum == stored.contentChecksum {
			return true
		}
		contradicted = true
	}
	// A log that is not whole, or has lost its checkpoint to damage, may not know of a save.
	mayLackSave := !whole || len(s.expected) == 0
	return mayLackSave && !contradicted
}

// knowsBans reports whether the log has seen a save with the stored room's bans and grants.
func (s replayStart) knowsBans(stored fingerprint) bool {
	return slices.ContainsFunc(s.expected, func(f fingerprint) bool { return f.bansChecksum == stored.bansChecksum })
}
