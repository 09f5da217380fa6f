package wal

import (
	"context"
	"maps"
	"math"
	"slices"

	"golang.org/x/sync/semaphore"

	"github.com/weftsync/weft/internal/flow"
)

// unbounded is the limit of a cache that keeps every record.
const unbounded = math.MaxInt64

// cache keeps the records of as many tails as fit a bound. A log may be larger than the node's memory, and reading
// all of it again for each room would take too long.
type cache struct {
	// fixed once the log is read
	limit     int64               // in bytes
	overLimit bool                // the log is larger than the limit
	sliding   bool                // no save frees the cache, so it is refilled as further rooms are requested
	reading   *flow.Semaphore     // held while segments are read
	replaying *semaphore.Weighted // counts the bytes of the replays that are under way

	// guarded by Tails.mu
	records map[string][]byte // all records of a room, one after the other
	size    int64             // the bytes in records
}

func newCache(limit int64) cache {
	return cache{limit: limit, reading: flow.NewSemaphore(1), replaying: semaphore.NewWeighted(limit), records: map[string][]byte{}}
}

// offer keeps a record during the first reading, for as long as the whole log fits.
func (c *cache) offer(r record) {
	if c.overLimit {
		return
	}
	c.records[r.room] = append(c.records[r.room], r.raw...)
	c.size += int64(len(r.raw))
	if c.size > c.limit {
		c.empty()
		c.overLimit = true
	}
}

func (c *cache) empty() {
	clear(c.records)
	c.size = 0
}

func (c *cache) drop(room string) {
	c.size -= int64(len(c.records[room]))
	delete(c.records, room)
}

// each visits the records of a tail in order. visit must copy what it keeps. trimmedBytes is how much of the room's
// records a running node has removed since the log was read.
func (t *Tails) each(ctx context.Context, of *tail, visit func(record)) (trimmedBytes int64, err error) {
	trimmedBytes = of.bytes
	err = t.scanFor(ctx, of, func(r record) {
		if r.room != of.room || r.seq > of.last {
			return
		}
		trimmedBytes -= int64(len(r.raw))
		if r.seq >= of.first {
			visit(r)
		}
	})
	return trimmedBytes, err
}

// scanFor visits the records of a tail's room, and perhaps others.
func (t *Tails) scanFor(ctx context.Context, of *tail, visit func(record)) error {
	if t.scanCached(of, visit) {
		return nil
	}
	if err := t.cache.reading.Acquire(ctx); err != nil {
		return err
	}
	defer t.cache.reading.Release()
	if t.scanCached(of, visit) { // the previous reader may have cached it
		return nil
	}
	next := t.planRead(of)
	for _, number := range next.segments {
		_, err := scanSegment(ctx, t.from, number, func(r record) {
			visit(r)
			if records, planned := next.records[r.room]; planned {
				next.records[r.room] = append(records, r.raw...)
			}
		})
		if err != nil {
			return unreadable(err)
		}
	}
	t.keep(next.records)
	return nil
}

// scanCached visits a room's records if the cache has them, and reports whether it has.
func (t *Tails) scanCached(of *tail, visit func(record)) bool {
	t.mu.Lock()
	records, cached := t.cache.records[of.room]
	t.mu.Unlock()
	scan(records, visit)
	return cached
}

// readPlan is one reading of segments, which finds a tail and fills the cache on the way.
type readPlan struct {
	segments []int64           // the segments to read, in order
	records  map[string][]byte // an empty buffer for each room to cache
}

// planRead chooses the rooms that fill the cache while a tail is read, in the order in which a node saves them.
func (t *Tails) planRead(wanted *tail) readPlan {
	t.mu.Lock()
	defer t.mu.Unlock()
	records := map[string][]byte{}
	segments := slices.Clone(wanted.segments)
	rooms := slices.Sorted(maps.Keys(t.rooms))
	if t.cache.sliding {
		t.cache.empty()
		rooms = rooms[slices.Index(rooms, wanted.room)+1:]
	}
	free := t.cache.limit - t.cache.size
	for _, room := range rooms {
		tail := t.rooms[room]
		if tail != wanted && tail.bytes <= free && t.cache.records[room] == nil {
			records[room] = make([]byte, 0, tail.bytes)
			segments = append(segments, tail.segments...)
			free -= tail.bytes
		}
	}
	slices.Sort(segments)
	return readPlan{segments: slices.Compact(segments), records: records}
}

// keep puts the records of some rooms into the cache.
func (t *Tails) keep(read map[string][]byte) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for room, records := range read {
		if t.rooms[room] != nil { // otherwise it has been saved meanwhile
			t.cache.records[room] = records
			t.cache.size += int64(len(records))
		}
	}
}
