package wal

import (
	"context"
	"log/slog"
	"strings"
)

// repair logs the state of a log that was just read, truncates torn ends, and quarantines damaged data. If that fails,
// as on a full disk, the segments still work as they are.
func (t *Tails) repair(ctx context.Context, in Segments, log *slog.Logger) {
	if len(t.rooms) > 0 {
		log.Info("the write-ahead log has changes that were not saved; they are replayed", "count", len(t.rooms))
	}
	if !t.Whole && (len(t.segments) > 0 || strings.HasPrefix(t.marker, markedOpen)) {
		log.Warn("the write-ahead log may not be whole, as after a power cut, a full disk or a copy; pages will resend the changes that it lacks")
	}
	for number, found := range t.corrupt {
		data, err := in.Read(ctx, number)
		if found.condition == segmentTorn {
			log.Warn("the write-ahead log ends in an incomplete record, which is truncated", "name", in.Name(number), "at", found.offset, "reason", found.reason)
		} else if err == nil {
			var kept string
			kept, err = quarantine(ctx, in, data)
			log.Error("the write-ahead log is damaged, and a copy is kept aside; its intact changes are replayed, and pages will resend the others; check the disk",
				"name", in.Name(number), "at", found.offset, "reason", found.reason, "copy", kept)
		}
		if err == nil {
			err = in.Replace(ctx, number, intact(data, nil))
		}
		if err != nil {
			log.Error("the write-ahead log cannot be repaired", "error", err)
		}
	}
}
