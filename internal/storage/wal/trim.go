package wal

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"golang.org/x/time/rate"

	"github.com/weftsync/weft/internal/flow"
)

// trimInterval is the minimum time between two trims, and between the saves of a room while the log fails.
const trimInterval = 2 * time.Second

// savedRetention is how long a folder keeps changes that are saved. A backup that copies a room's file just before a
// save, and the log just after, needs them.
const savedRetention = 15 * time.Second

// trimMode says how much a trim removes.
type trimMode int

const (
	trimLate trimMode = iota // the segments without a needed record, after savedRetention
	trimNow                  // the same segments at once
	trimAll                  // every record that is not needed, by rewriting segments
)

// trimLoop keeps the log small, and recovers it from failures, until ctx ends.
func (l *Log) trimLoop(ctx context.Context) {
	reports := rate.Sometimes{Interval: time.Minute}
	log := l.config.Logger
	for flow.Until(ctx, l.needsTrim) {
		l.mu.Lock()
		status := Status{Bytes: l.size, Err: l.failure}
		unmarked := !l.marked || l.folderFailsLocked()
		l.mu.Unlock()
		for _, room := range l.overdue() {
			l.config.RequestCheckpoint(room)
		}
		limited, cancel := context.WithTimeout(ctx, commitTimeout)
		err := l.trim(limited, l.trimModeFor(status))
		if l.restoreBallast() {
			log.Info("the disk has space again, and edits go on")
			l.config.Resume()
			status.Err = nil
		}
		if unmarked {
			err = errors.Join(err, l.mark(limited, markedOpen))
		}
		cancel()
		switch {
		case ctx.Err() != nil:
			return
		case status.Err != nil:
			reports.Do(func() {
				log.Error("the write-ahead log cannot be written; edits are not acknowledged until they are stored", "error", status.Err)
			})
		case err != nil:
			reports.Do(func() { log.Warn("saved changes cannot be removed from the write-ahead log", "error", err) })
		}
		if err != nil || status.Err != nil || status.Bytes > l.segmentsWorth(checkpointThreshold) {
			flow.Wake(l.needsTrim)
		}
		flow.Sleep(ctx, trimInterval, nil)
	}
}

// overdue lists the rooms whose checkpoints cannot wait. While a folder fails, that is all rooms, which frees the space.
func (l *Log) overdue() (rooms []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var upto int64 // the last record of the oldest segments, which must go
	excess := l.size - l.segmentsWorth(checkpointThreshold)
	for i := 0; excess > 0; i++ {
		upto = l.segments[i].last
		excess -= l.segments[i].size
	}
	for room, tailStart := range l.unsaved {
		if tailStart <= upto || l.folderFailsLocked() {
			rooms = append(rooms, room)
		}
	}
	return rooms
}

func (l *Log) folderFailsLocked() bool { return l.folder != nil && l.failure != nil }

// trimModeFor removes the more, the larger the log is.
func (l *Log) trimModeFor(s Status) trimMode {
	switch {
	case s.Bytes > l.segmentsWorth(2*checkpointThreshold):
		return trimAll
	case s.Bytes > l.segmentsWorth(checkpointThreshold), s.Err != nil, l.folder == nil:
		return trimNow
	}
	return trimLate
}

// trim removes the records that are saved, oldest first, so that no entry outlives the checkpoint that supersedes it.
func (l *Log) trim(ctx context.Context, mode trimMode) error {
	if err := l.trimming.Acquire(ctx); err != nil {
		return err
	}
	defer l.trimming.Release()
	l.mu.Lock()
	if mode == trimAll || len(l.unsaved) == 0 {
		l.current = nil
	}
	needed := neededRecords(maps.Clone(l.unsaved))
	sealed := slices.DeleteFunc(slices.Clone(l.segments), func(s *segment) bool { return s == l.current })
	l.mu.Unlock()
	retained := false // an older segment stays for savedRetention, so the later segments stay too
	for _, s := range sealed {
		switch needed.shareOf(s) {
		case allRecords:
			continue
		case someRecords:
			if mode != trimAll {
				return nil
			}
		case noRecord:
			if s.unneededSince.IsZero() {
				s.unneededSince = time.Now()
			}
		}
		if mode == trimLate && s.hasEdits && time.Since(s.unneededSince) < savedRetention {
			retained = true
		}
		if retained {
			flow.Wake(l.needsTrim)
			continue
		}
		if err := l.filter(ctx, s, needed); err != nil {
			return err
		}
	}
	return nil
}

// filter leaves only the needed records in a segment that gets no more appends.
func (l *Log) filter(ctx context.Context, s *segment, needed neededRecords) error {
	if !s.inherited {
		if err := l.syncUpto(ctx, s.last); err != nil {
			return err
		}
	}
	rest := newSegment(s.number)
	var kept []byte
	if needed.shareOf(s) != noRecord {
		data, err := l.config.Segments.Read(ctx, s.number)
		if err != nil {
			return err
		}
		scan(data, func(r record) {
			if needed.includes(r.room, r.seq) {
				rest.note(r.room, r.seq)
				kept = append(kept, r.raw...)
			}
		})
	}
	if err := l.config.Segments.Replace(ctx, s.number, kept); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.size += int64(len(kept)) - s.size
	s.size = int64(len(kept))
	s.last = rest.last
	s.rooms = rest.rooms
	if s.size == 0 {
		l.segments = slices.DeleteFunc(l.segments, func(other *segment) bool { return other == s })
	}
	l.advanceLocked()
	return nil
}
