package wal

import (
	"context"
	"slices"
)

// Purge removes the earlier records of a room that has been erased and then saved.
func (l *Log) Purge(ctx context.Context, room string) error {
	if err := l.trim(ctx, trimAll); err != nil {
		return err
	}
	if err := l.trimming.Acquire(ctx); err != nil {
		return err
	}
	defer l.trimming.Release()
	// Besides the quarantined segments, a failover of a database may have brought removed segments back.
	return keepOnly(ctx, l.config.Segments, func(r record) bool { return r.room != room }, l.isUnknown)
}

// Purge removes a room from a log that is not open. in may be nil.
func Purge(ctx context.Context, in Segments, room string) error {
	if in == nil {
		return nil
	}
	return keepOnly(ctx, in, func(r record) bool { return r.room != room }, func(int64) bool { return true })
}

// keepOnly rewrites the chosen segments, oldest first. Damaged bytes go too, since they may be any room's.
func keepOnly(ctx context.Context, in Segments, keep func(record) bool, chosen func(segment int64) bool) error {
	numbers, err := in.List(ctx)
	for _, n := range slices.Sorted(slices.Values(numbers)) {
		if n == marker || !chosen(n) {
			continue
		}
		data, err := in.Read(ctx, n)
		if err != nil {
			return err
		}
		if kept := intact(data, keep); len(kept) < len(data) || len(data) == 0 {
			if err := in.Replace(ctx, n, kept); err != nil {
				return err
			}
		}
	}
	return err
}
