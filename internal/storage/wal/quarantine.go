package wal

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
)

// quarantine stores data where no replay reads it, and returns the name of that place.
func quarantine(ctx context.Context, in Segments, data []byte) (string, error) {
	numbers, err := in.List(ctx)
	if err != nil {
		return "", err
	}
	number := slices.Min(append(numbers, marker)) - 1 // quarantined segments count down from -1
	return in.Name(number), in.Replace(ctx, number, data)
}

// quarantine preserves a tail that could not be replayed, and logs that.
func (t *Tails) quarantine(ctx context.Context, of *tail, log *slog.Logger, why error) error {
	var (
		part   []byte // the records that are not stored yet
		name   string // of the first copy
		failed error
	)
	store := func() {
		kept, err := quarantine(ctx, t.from, part)
		name = cmp.Or(name, kept)
		failed = cmp.Or(failed, err)
		part = nil
	}
	_, err := t.each(ctx, of, func(r record) {
		if len(part) >= defaultSegmentBytes {
			store()
		}
		part = append(part, r.raw...)
	})
	if err != nil {
		return err
	}
	store()
	if failed == nil {
		log.Error("changes in the write-ahead log are not replayed, and are kept aside; pages that have them will resend them", "room", of.room, "reason", why, "copy", name)
	}
	return failed
}
