package wal

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
)

// Tails is the changes that a log has and its storage may lack. It is safe for concurrent use.
type Tails struct {
	// Whole means that the log has every change that a client has been sent and that was not saved.
	Whole bool

	// These fields are fixed once the log is read.
	from     Segments
	segments []*segment           // oldest first
	corrupt  map[int64]scanResult // the segments that are torn or damaged, by number
	seq      int64                // the highest sequence number
	marker   string               // the marker's text; empty if there is no marker

	mu    sync.Mutex
	rooms map[string]*tail // a room is removed when it has been saved
	cache cache
}

// readWithin reads a log with a bound on the bytes of records in memory. A replay reads the others again.
func readWithin(ctx context.Context, from Segments, memory int64) (*Tails, error) {
	return readChosen(ctx, from, memory, func(int64) bool { return true })
}

// readChosen is [readWithin] for some of the segments. from may be nil.
func readChosen(ctx context.Context, from Segments, memory int64, chosen func(segment int64) bool) (*Tails, error) {
	t := &Tails{from: from, rooms: map[string]*tail{}, corrupt: map[int64]scanResult{}, cache: newCache(memory)}
	if from == nil {
		return t, nil
	}
	numbers, err := from.List(ctx)
	if err != nil {
		return nil, unreadable(err)
	}
	for _, n := range slices.Sorted(slices.Values(numbers)) {
		if isQuarantined(n) || !chosen(n) {
			continue
		}
		if n == marker {
			err = t.readMarker(ctx)
		} else {
			err = t.add(ctx, n)
		}
		if err != nil {
			return nil, err
		}
	}
	_, copiable := from.(*Folder) // a database's dump has the rooms and the log as of one moment
	for room, tail := range t.rooms {
		if t.Whole || !copiable {
			tail.dropSaved()
		}
		if tail.lastEntry < tail.first { // no entry is left to replay
			t.remove(room)
		}
	}
	return t, nil
}

func unreadable(err error) error { return fmt.Errorf("the write-ahead log cannot be read: %w", err) }

func (t *Tails) readMarker(ctx context.Context) error {
	data, err := t.from.Read(ctx, marker)
	if err != nil {
		return unreadable(err)
	}
	t.marker = string(data)
	t.Whole = isValidMarker(t.marker, t.from)
	return nil
}

// add reads a segment. It refuses an unknown kind of record.
func (t *Tails) add(ctx context.Context, number int64) error {
	s := newSegment(number)
	t.segments = append(t.segments, s)
	hasUnknownKind := false
	scanned, err := scanSegment(ctx, t.from, number, func(r record) {
		if r.kind > kindCheckpoint {
			hasUnknownKind = true
		}
		if t.rooms[r.room] == nil {
			t.rooms[r.room] = &tail{room: r.room, first: r.seq}
		}
		t.rooms[r.room].add(number, r)
		t.cache.offer(r)
		s.note(r.room, r.seq)
		t.seq = max(t.seq, r.seq)
	})
	if err != nil {
		return unreadable(err)
	}
	if hasUnknownKind {
		return fmt.Errorf("%w: a later release has written %s: start that release, and stop it cleanly", ErrUnfit, t.from.Name(number))
	}
	s.size = int64(scanned.size)
	if scanned.condition != segmentIntact {
		t.corrupt[number] = scanned
	}
	if scanned.condition == segmentDamaged { // a torn end loses nothing, since no client was sent its change
		t.Whole = false
	}
	return nil
}

// Rooms lists the rooms that have a tail, in byte order.
func (t *Tails) Rooms() []string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Sorted(maps.Keys(t.rooms))
}

// Has reports whether a room has a tail.
func (t *Tails) Has(room string) bool {
	_, ok := t.lookup(room)
	return ok
}

// Damage describes the damaged segments, or is nil. A torn end is no damage.
func (t *Tails) Damage() (err error) {
	for _, number := range slices.Sorted(maps.Keys(t.corrupt)) {
		if found := t.corrupt[number]; found.condition == segmentDamaged {
			err = errors.Join(err, fmt.Errorf("the write-ahead log is damaged at byte %d of %s (%s): the next node to start keeps its intact changes",
				found.offset, t.from.Name(number), found.reason))
		}
	}
	return err
}

func (t *Tails) isEmpty() bool { return t.marker == "" && len(t.segments) == 0 }

func (t *Tails) lookup(room string) (found *tail, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	found, ok = t.rooms[room]
	return found, ok
}

func (t *Tails) put(tail *tail) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.rooms[tail.room] = tail
}

func (t *Tails) remove(room string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.rooms, room)
	t.cache.drop(room)
}
