package filestore

import (
	"context"
	"fmt"
	"strconv"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"

	"github.com/weftsync/weft/internal/text/shorttext"
)

// A room's total is the sum of its reservations, whose keys sort by time. A node caches the sum of the older ones, and
// lists only the rest. That sum is too high after a removal, and too low if another node has written a reservation long
// after its time. So it expires after a while, and is not relied on near a limit.
const (
	// settleTime is how long after its time a reservation is expected to be stored, given that clocks differ.
	settleTime   = 5 * time.Second
	recountAfter = 10 * time.Minute
	// maxTotals bounds the rooms whose sums are cached.
	maxTotals = 10_000
)

// total is the sum of some uploads.
type total struct {
	bytes int64
	files int
}

// settled is the total of the uploads whose names sort before a time.
type settled struct {
	total
	before  string // in Unix seconds
	counted time.Time
}

// newTotals returns a cache of the settled totals by [Room.prefix].
func newTotals() *lru.Cache[string, settled] {
	byRoom, _ := lru.New[string, settled](maxTotals) // it fails only for a size below 1
	return byRoom
}

// checkTotal returns an error unless the room has space for the named upload, which need not be reserved yet. The name is
// empty if there is no upload yet.
func (r Room) checkTotal(ctx context.Context, l Limits, name string, size int64) error {
	if l.Room == 0 {
		return nil
	}
	known, _ := r.objects.totals.Get(r.prefix())
	if time.Since(known.counted) < recountAfter && (name == "" || name > known.before) {
		sum, err := r.count(ctx, known, name, size)
		if farFromLimits := sum.bytes <= l.Room-l.Room/20 && sum.files <= MaxFiles-MaxFiles/20; err != nil || farFromLimits {
			return err
		}
	}
	sum, err := r.count(ctx, settled{counted: time.Now()}, name, size)
	switch {
	case err != nil:
		return err
	case sum.bytes > l.Room:
		return fmt.Errorf("%w: its files are limited to %s in all", ErrRoomFull, shorttext.Bytes(l.Room))
	case sum.files > MaxFiles:
		return fmt.Errorf("%w: it is limited to %d files", ErrRoomFull, MaxFiles)
	}
	return nil
}

// count adds the later reservations and the named upload to a settled total, and remembers what has settled since.
func (r Room) count(ctx context.Context, known settled, name string, size int64) (total, error) {
	next := known
	next.before = max(known.before, strconv.FormatInt(time.Now().Add(-settleTime).Unix(), 10))
	sizes, err := r.reservedAfter(ctx, known.before)
	if err != nil {
		return total{}, err
	}
	sum := total{known.bytes + size, known.files + 1}
	for other, size := range sizes {
		if other < next.before {
			next.bytes += size
			next.files++
		}
		if other != name {
			sum.bytes += size
			sum.files++
		}
	}
	r.objects.totals.Add(r.prefix(), next)
	return sum, nil
}
