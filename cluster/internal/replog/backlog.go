package replog

import (
	"math"
	"slices"
	"time"

	"github.com/weftsync/weft/cluster/internal/format"
)

// Backlog is the part of a log that an owner has applied and not yet trimmed. Its size and age decide when to save.
type Backlog struct {
	trimmedUpto ID // the last entry that was trimmed
	entries     []entrySize
	bytes       int       // of the entries, including their large texts
	since       time.Time // approximate time of the first entry
	until       time.Time // approximate time of the last entry
	limit       int       // the bytes in the log from which Redis refuses appends
}

// entrySize is what a [Backlog] keeps of an entry.
type entrySize struct {
	id      ID
	size    int // bytes in the log
	large   int // bytes of its texts that are stored beside the log
	version int // of its format
}

// NewBacklog returns the backlog of a log that is trimmed up to begins, and that refuses appends
// once it has limit bytes.
func NewBacklog(begins ID, limit int) Backlog { return Backlog{trimmedUpto: begins, limit: limit} }

// Add appends an entry, whose content is batch.
func (b *Backlog) Add(e *Entry, batch *Batch, now time.Time) {
	b.until = now
	if len(b.entries) == 0 {
		b.since = now
	}
	x := entrySize{id: e.ID, size: len(e.Data), version: int(e.Data[0])}
	for i := range batch.Items {
		x.large += batch.Items[i].Length
	}
	b.entries = append(b.entries, x)
	b.bytes = b.bytes + x.size + x.large
}

// Trim removes the entries up to a position.
func (b *Backlog) Trim(upto ID, now time.Time) {
	for len(b.entries) > 0 && !b.entries[0].id.After(upto) {
		b.bytes -= b.entries[0].size + b.entries[0].large
		b.entries = b.entries[1:]
	}
	b.entries = slices.Concat(b.entries) // frees the old array
	b.trimmedUpto = upto
	b.since = now // really slightly earlier
}

// Bytes returns the backlog's size, including large messages.
func (b *Backlog) Bytes() int { return b.bytes }

// Logged returns the bytes that the entries up to a position take in the log itself, which are
// those that count towards its limit.
func (b *Backlog) Logged(upto ID) (n int) {
	for _, e := range b.entries {
		if !e.id.After(upto) {
			n += e.size
		}
	}
	return n
}

// HalfFull reports whether the log has passed half of its limit.
func (b *Backlog) HalfFull() bool { return b.Logged(ID{MS: math.MaxUint64}) > b.limit/2 }

// Version returns the highest format version among the entries.
func (b *Backlog) Version() int {
	version := format.Oldest
	for _, e := range b.entries {
		version = max(version, e.version)
	}
	return version
}

// quota returns how many bytes a save may write now.
func (b *Backlog) quota(now time.Time) int { return saveQuota(b.bytes, now.Sub(b.since), b.limit) }

// busy reports whether the log is short and still growing, so that a later save is worth more.
func (b *Backlog) busy(now time.Time, interval time.Duration) bool {
	return len(b.entries) >= busyEntries && b.bytes < busyLog && !b.mustTrim(now) &&
		now.Sub(b.until) < interval/4 && now.Sub(b.since).Round(interval) < busyIntervals*interval
}

// mustTrim reports whether the log is so long or old that it is trimmed regardless of cost.
func (b *Backlog) mustTrim(now time.Time) bool { return b.bytes > 0 && b.quota(now) == math.MaxInt }
